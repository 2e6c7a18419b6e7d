// The forms of the JSON, Bloom filter, sketch, time series, vector set and search commands.
import { consumes, type Form, reads, ten, writes } from "./form.ts";

const DOCUMENT =
  'JSON.SET doc:# $ {"name":"Ann","age":30,"active":true,"tags":[1,2,3],"home":{"city":"Oslo"}}';
const FILTER = "BF.MADD filter:# a b c";
const CUCKOO = "CF.INSERT cuckoo:# CAPACITY 64 ITEMS a b c";
const COUNT_MIN = "CMS.INITBYDIM counts:# 20 4";
const TOP_K = "TOPK.RESERVE top:# 3; TOPK.ADD top:# a b c";
const SUGGESTIONS = "FT.SUGADD words:# hello 2; FT.SUGADD words:# help 1";
const T_DIGEST = "TDIGEST.CREATE digest:# COMPRESSION 10; TDIGEST.ADD digest:# 1 2 3 4 5";
const VECTORS = ten((i) => `VADD vectors:# VALUES 3 ${i} 1 -2 e${i} SETATTR {"n":${i}}`, "; ");
const SERIES =
  "TS.CREATE series:# LABELS sensor s# unit celsius; " +
  `TS.MADD ${ten((i) => `series:# ${(i + 1) * 1000} 2${i}.5`)}`;
const SERIES_PAIR = `${SERIES}; TS.CREATE mean:#`;
const RULE = "TS.CREATERULE series:# mean:# AGGREGATION avg 5000";
const PRODUCT = "HSET item:# title `red shoe model#` kind shoe price # vector aaaabbbb";
const INDEXED = {
  keys: 256,
  setUp:
    "FT.CREATE items PREFIX 1 item: SCHEMA title TEXT kind TAG price NUMERIC " +
    "vector VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
  tearDown: "FT.DROPINDEX items",
};

export const MODULE_FORMS: readonly Form[] = [
  ...reads(DOCUMENT, [
    "JSON.GET doc:#",
    "JSON.GET doc:# $.name",
    "JSON.MGET doc:# doc:0 $.name",
    "JSON.TYPE doc:# $.age",
    "JSON.ARRINDEX doc:# $.tags 2",
    "JSON.ARRLEN doc:# $.tags",
    "JSON.OBJKEYS doc:# $",
    "JSON.OBJLEN doc:# $",
    "JSON.STRLEN doc:# $.name",
    "JSON.RESP doc:#",
    "JSON.DEBUG MEMORY doc:#",
  ]),
  ...writes(DOCUMENT, [
    "JSON.SET doc:# $.age 31",
    "JSON.MSET doc:# $.age 31 doc:0 $.age 32",
    'JSON.MERGE doc:# $ {"age":31}',
    "JSON.NUMINCRBY doc:# $.age 1",
    "JSON.TOGGLE doc:# $.active",
  ]),
  ...consumes(DOCUMENT, [
    "JSON.ARRAPPEND doc:# $.tags 4",
    "JSON.ARRINSERT doc:# $.tags 1 4",
    "JSON.ARRPOP doc:# $.tags",
    "JSON.ARRTRIM doc:# $.tags 0 1",
    "JSON.CLEAR doc:# $.tags",
    "JSON.DEL doc:# $.home",
    "JSON.FORGET doc:# $.home",
    "JSON.NUMMULTBY doc:# $.age 2",
    "JSON.NUMPOWBY doc:# $.age 2",
    'JSON.STRAPPEND doc:# $.name "a"',
  ]),
  ...reads(FILTER, [
    "BF.EXISTS filter:# a",
    "BF.MEXISTS filter:# a b z",
    "BF.CARD filter:#",
    "BF.INFO filter:#",
    "BF.DEBUG filter:#",
    "BF.SCANDUMP filter:# 0",
  ]),
  ...consumes(FILTER, [
    "BF.ADD filter:# x",
    "BF.MADD filter:# x y z",
    "BF.INSERT filter:# ITEMS x y",
    { requests: "BF.RESERVE new:# 0.01 100", misses: true },
    { requests: "BF.LOADCHUNK new:# 1 ?", capture: "BF.SCANDUMP filter:0 0", misses: true },
  ]),
  ...reads(CUCKOO, [
    "CF.EXISTS cuckoo:# a",
    "CF.MEXISTS cuckoo:# a b z",
    "CF.COUNT cuckoo:# a",
    "CF.INFO cuckoo:#",
    "CF.DEBUG cuckoo:#",
    "CF.SCANDUMP cuckoo:# 0",
  ]),
  ...consumes(CUCKOO, [
    "CF.ADD cuckoo:# x",
    "CF.ADDNX cuckoo:# x",
    "CF.INSERT cuckoo:# ITEMS x y",
    "CF.INSERTNX cuckoo:# ITEMS x y",
    "CF.DEL cuckoo:# a",
    "CF.COMPACT cuckoo:#",
    { requests: "CF.RESERVE new:# 64", misses: true },
    { requests: "CF.LOADCHUNK new:# 1 ?", capture: "CF.SCANDUMP cuckoo:0 0", misses: true },
  ]),
  ...reads(COUNT_MIN, ["CMS.QUERY counts:# a b", "CMS.INFO counts:#"]),
  ...consumes(COUNT_MIN, [
    "CMS.INCRBY counts:# a 1",
    "CMS.MERGE counts:# 1 counts:#",
    { requests: "CMS.INITBYDIM new:# 20 4", misses: true },
    { requests: "CMS.INITBYPROB new:# 0.1 0.1", misses: true },
  ]),
  ...reads(SUGGESTIONS, ["FT.SUGGET words:# he", "FT.SUGGET words:# hal FUZZY", "FT.SUGLEN words:#"]),
  ...consumes(SUGGESTIONS, ["FT.SUGADD words:# helm 1", "FT.SUGDEL words:# help"]),
  ...reads(TOP_K, ["TOPK.QUERY top:# a z", "TOPK.COUNT top:# a z", "TOPK.LIST top:#", "TOPK.INFO top:#"]),
  ...consumes(TOP_K, [
    "TOPK.ADD top:# x",
    "TOPK.INCRBY top:# x 5",
    { requests: "TOPK.RESERVE new:# 3", misses: true },
  ]),
  ...reads(T_DIGEST, [
    "TDIGEST.QUANTILE digest:# 0.5",
    "TDIGEST.CDF digest:# 2",
    "TDIGEST.RANK digest:# 2",
    "TDIGEST.REVRANK digest:# 2",
    "TDIGEST.BYRANK digest:# 2",
    "TDIGEST.BYREVRANK digest:# 2",
    "TDIGEST.TRIMMED_MEAN digest:# 0.1 0.9",
    "TDIGEST.MIN digest:#",
    "TDIGEST.MAX digest:#",
    "TDIGEST.INFO digest:#",
  ]),
  ...consumes(T_DIGEST, [
    "TDIGEST.ADD digest:# 6",
    "TDIGEST.MERGE digest:# 1 digest:#",
    "TDIGEST.RESET digest:#",
    { requests: "TDIGEST.CREATE new:# COMPRESSION 10", misses: true },
  ]),
  ...reads(VECTORS, [
    "VSIM vectors:# VALUES 3 1 2 3 COUNT 3",
    "VSIM vectors:# ELE e1 FILTER .n>5",
    "VCARD vectors:#",
    "VDIM vectors:#",
    "VEMB vectors:# e1",
    "VGETATTR vectors:# e1",
    "VINFO vectors:#",
    "VISMEMBER vectors:# e1",
    "VLINKS vectors:# e1",
    "VRANDMEMBER vectors:#",
    "VRANGE vectors:# - + 3",
  ]),
  ...consumes(VECTORS, [
    "VADD vectors:# VALUES 3 1 2 3 new",
    "VSETATTR vectors:# e1 {}",
    "VREM vectors:# e1",
  ]),
  ...reads(SERIES, [
    "TS.GET series:#",
    "TS.INFO series:#",
    "TS.RANGE series:# - +",
    "TS.RANGE series:# - + AGGREGATION avg 5000",
    "TS.REVRANGE series:# - + COUNT 3",
    "TS.NRANGE 2 series:# series:0 - +",
    "TS.NREVRANGE 2 series:# series:0 - + COUNT 3",
    "TS.READ series:# 8000",
    "TS.MGET FILTER sensor=s#",
    "TS.MRANGE - + FILTER sensor=s#",
    "TS.MREVRANGE - + COUNT 3 FILTER sensor=s#",
    "TS.QUERYINDEX sensor=s#",
    "TS.QUERYLABELS LABELS FILTER sensor=s#",
  ]),
  ...consumes(SERIES, [
    "TS.ADD series:# 11000 21.5",
    "TS.MADD series:# 11000 21.5 series:# 12000 22",
    "TS.INCRBY series:# 1",
    "TS.DECRBY series:# 1",
    "TS.DEL series:# 2000 4000",
    "TS.ALTER series:# RETENTION 60000",
    { requests: "TS.CREATE new:# LABELS sensor s#", misses: true },
  ]),
  ...consumes(SERIES_PAIR, [RULE]),
  ...consumes(`${SERIES_PAIR}; ${RULE}`, ["TS.DELETERULE series:# mean:#"]),
  ...reads(PRODUCT, [
    { requests: "FT.SEARCH items model#", ...INDEXED },
    { requests: "FT.AGGREGATE items * GROUPBY 1 @kind REDUCE COUNT 0", ...INDEXED },
    {
      requests: "FT.HYBRID items SEARCH model# VSIM @vector $v PARAMS 2 v aaaacccc",
      name: "FT.HYBRID",
      ...INDEXED,
    },
    { requests: "FT.INFO items", ...INDEXED },
    { requests: "SET other value; FT.DEL items other", name: "SET, FT.DEL", ...INDEXED },
    { requests: "FT._LIST", ...INDEXED },
    { requests: "FT.TAGVALS items kind", ...INDEXED },
    { requests: "FT.EXPLAIN items model#", ...INDEXED },
    { requests: "FT.EXPLAINCLI items model#", ...INDEXED },
    { requests: "FT.PROFILE items SEARCH QUERY model#", ...INDEXED },
    { requests: "FT.SYNUPDATE items shoes shoe boot; FT.SYNDUMP items", ...INDEXED },
    {
      requests: "FT.ALIASADD live items; FT.ALIASUPDATE live items; FT.ALIASLIST items; FT.ALIASDEL live",
      name: "FT.ALIASADD; FT.ALIASUPDATE; FT.ALIASLIST; FT.ALIASDEL",
      ...INDEXED,
    },
  ]),
  ...reads("", [
    "FT.CONFIG GET TIMEOUT",
    {
      requests: "FT.CREATE new:# SCHEMA title TEXT; FT.ALTER new:# SCHEMA ADD kind TAG; FT.DROPINDEX new:#",
      name: "FT.CREATE; FT.ALTER; FT.DROPINDEX",
      keys: 16,
    },
  ]),
];
