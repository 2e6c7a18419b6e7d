// The changes that must stay hidden until they are committed, each with the requests that would reveal it.
// A reply that arrives before the change is synced must equal the reply from before the change. The checks read the
// simulated disks, and never the reply barrier's state. Add a case for each command that reads or changes a key that
// its arguments do not name.
//
// `@` stands for a key prefix that no other case uses, and `%` for a name of the same kind.
import type { Argument } from "../../../support/resp.ts";
import { payload, text } from "../../../support/rdb/rdbforms.ts";
import { creationOf, nameOf, on, SAMPLES } from "../../contract/samples.ts";
import { luaSpin } from "../steps.ts";
import { type Observer, OBSERVERS } from "./observers.ts";
import type { Testbed } from "./testbed.ts";

/** A string is split at spaces. In a read, a semicolon separates the requests of a pipeline. */
export type Request = string | readonly Argument[];

export interface Case {
  readonly name: string;
  /** Committed before the change. */
  readonly setup?: readonly Request[];
  /** Makes the node change data by itself, or when the requests of `change` read it. */
  readonly cause?: (bed: Testbed, prefix: string) => Promise<void> | void;
  /** Requests on one connection. */
  readonly change?: readonly Request[];
  /** Each of these must have different replies before and after the change. */
  readonly reads: readonly Request[];
  /** Requests that are sent only after the change, and whose replies depend on it. Most would write before it. */
  readonly dependents?: readonly Request[];
  /** A client sends `before` ahead of the change, and `after` behind it. The last reply depends on the change. */
  readonly waiter?: {
    readonly before: Request;
    readonly after?: readonly Request[];
    /** A replica's client can send these requests too. */
    readonly isRead?: boolean;
  };
  /** Observers that always join. The seed chooses the others. */
  readonly observers?: readonly Observer[];
  /** MONITOR shows the request before it has changed anything, because it first asks other nodes. */
  readonly runsLater?: boolean;
  /** The change cannot be put into a transaction or a script. */
  readonly isUnwrapped?: boolean;
  /** The change affects the keys of other cases, so no change follows it in a round. */
  readonly isLast?: boolean;
  readonly needsDatabases?: boolean;
}

export function pipelineOf(requests: readonly Request[], prefix: string): Argument[][] {
  return requests
    .flatMap((request): Request[] => (typeof request === "string" ? request.split("; ") : [request]))
    .map((request) => argumentsOf(request, prefix));
}

function argumentsOf(request: Request, prefix: string): Argument[] {
  const words = typeof request === "string" ? request.split(" ") : request;
  const name = prefix.replaceAll(/\W/g, "");
  return words.map((word) =>
    typeof word === "string" ? word.replaceAll("@", prefix).replaceAll("%", name) : word,
  );
}

/** Longer than every buffer that replies or log records share. */
const LARGE = "x".repeat(1_200_000);
const FAR_FUTURE = 4_000_000_000;
/** Longer than a round. */
const TTL_S = 10;
/** Active expiry runs at least this often. */
const EXPIRY_CYCLE_MS = 120;

const library = (result: string): Request => [
  "FUNCTION",
  "LOAD",
  "REPLACE",
  `#!lua name=%\nredis.register_function{function_name='%', callback=function() return '${result}' end, flags={'no-writes'}}`,
];

/** A checked replica keeps its time. It would hide the key by its own clock, which reveals no write. */
function passTtl({ sim, master, reader, inSync }: Testbed): void {
  for (const { host } of reader === master ? inSync : [master]) sim.stepClock(host, TTL_S * 1000);
}

async function expireActively(bed: Testbed): Promise<void> {
  passTtl(bed);
  void bed.master.connect().call("DEBUG", "SET-ACTIVE-EXPIRE", 1);
  await bed.sim.sleep(EXPIRY_CYCLE_MS);
}

/** Lowers the limit by less than the size of the key with the shortest TTL. */
function evict({ master }: Testbed): void {
  const limit = master.node!.memory.usedBytes - LARGE.length / 2;
  void master.connect().call("CONFIG", "SET", "maxmemory-policy", "volatile-ttl", "maxmemory", limit);
}

/** No reply waits for this write. */
function writeSilently({ master }: Testbed, prefix: string): void {
  void master.connect().pipeline([
    ["CLIENT", "REPLY", "OFF"],
    ["SET", `${prefix}a`, 1],
  ]);
}

/** While the script is suspended, the node refuses to kill it. Those replies leave before its write is logged. */
async function runLongScript({ sim, master }: Testbed, prefix: string): Promise<void> {
  const script = `redis.call('SET', KEYS[1], 1) redis.call('PUBLISH', KEYS[1], 1) ${luaSpin(150)}`;
  void master.connect().call("EVAL", script, 1, `${prefix}a`);
  for (let waitedMs = 0; waitedMs < 150; waitedMs += 10) {
    await sim.sleep(10);
    void master.connect().call("SCRIPT", "KILL");
  }
}

const INDEX = "FT.CREATE %index PREFIX 1 @ SCHEMA color TAG";
const RULE = ["TS.CREATE @source", "TS.CREATE @sums", "TS.CREATERULE @source @sums AGGREGATION sum 10"];
const SORTED = ["RPUSH @list 1 2", "MSET @weight1 1 @weight2 2 @name1 a @name2 b"];
const FIELDS = ["HSET @hash a 1 b 2", `HEXPIRE @hash ${TTL_S} FIELDS 1 a`];

export const CASES: readonly Case[] = [
  {
    name: "an overwritten string",
    setup: ["MSET @a old @b old"],
    change: ["SET @a newer"],
    reads: ["GET @a", "MGET @b @b @a", "STRLEN @a", "GETRANGE @a 0 1", "DUMP @a", "LCS @b @a"],
    dependents: ["SET @a other NX GET", "SET @a other IFEQ old", "GETEX @a"],
  },
  {
    name: "a new key",
    change: ["SET @a text"],
    reads: [
      "EXISTS @b @a",
      "TYPE @a",
      "LLEN @a",
      "OBJECT ENCODING @a",
      "MEMORY USAGE @a",
      "TOUCH @a",
      "KEYS @*",
    ],
    dependents: ["SETNX @a 1", "MSETNX @b 1 @a 1", "LPUSH @a 1", "INCR @a", "RENAMENX @a @a"],
  },
  {
    name: "a new key in a scan",
    change: ["SET @a 1"],
    reads: ["SCAN 0 MATCH @* COUNT 1000", "SCAN 0 MATCH @* COUNT 1000 TYPE string"],
  },
  {
    name: "a deleted key",
    setup: ["SET @a 1"],
    change: ["DEL @b @a"],
    reads: ["GET @a", "EXISTS @a", "TTL @a", "HGET @a field", "SCAN 0 MATCH @* COUNT 1000"],
    dependents: [
      "DEL @a",
      "UNLINK @a",
      "GETDEL @a",
      "SET @a 1 XX",
      "EXPIRE @a 9",
      "RENAME @a @b",
      "COPY @a @b",
    ],
  },
  { name: "the last key of MSET", change: ["MSET @a 1 @b 2 @c 3"], reads: ["GET @c", "GET @b"] },
  {
    name: "a pipeline of writes",
    change: ["INCR @a", "INCR @b", "INCR @b", "HSET @c field 1"],
    reads: ["GET @a", "GET @b", "HGETALL @c"],
  },
  {
    name: "a large value",
    change: [["SET", "@a", LARGE]],
    reads: ["STRLEN @a", "GETRANGE @a 0 20000"],
    dependents: ["GET @a"],
  },
  {
    name: "a change to a large value",
    setup: [["SET", "@a", LARGE]],
    change: ["SETRANGE @a 0 y"],
    reads: ["GETRANGE @a 0 0"],
    dependents: ["GET @a", "MGET @b @a"],
  },
  {
    name: "a value that RESTORE decodes in steps",
    change: [["RESTORE", "@a", 0, payload([0, ...text(LARGE.slice(0, 300_000))])]],
    reads: ["STRLEN @a"],
  },
  { name: "a write without a reply", cause: writeSilently, reads: ["GET @a"] },
  {
    name: "a new TTL",
    setup: ["SET @a 1"],
    change: [`EXPIREAT @a ${FAR_FUTURE}`],
    reads: ["EXPIRETIME @a"],
    dependents: ["EXPIRE @a 9 NX"],
  },
  {
    name: "a TTL that GETEX removes",
    setup: [`SET @a 1 EXAT ${FAR_FUTURE}`],
    change: ["GETEX @a PERSIST"],
    reads: ["EXPIRETIME @a"],
    dependents: ["PERSIST @a"],
  },
  {
    name: "a hash field",
    setup: ["HSET @a field old"],
    change: ["HSET @a field new other new"],
    reads: ["HGET @a field", "HLEN @a", "HSCAN @a 0"],
    dependents: ["HSETNX @a other 1"],
  },
  {
    name: "a popped element",
    setup: ["RPUSH @a 1"],
    change: ["LMPOP 2 @b @a LEFT"],
    reads: ["LRANGE @a 0 -1"],
    dependents: ["LPOP @a", "RPUSHX @a 1", "BLPOP @a 0.001"],
  },
  {
    name: "a moved member",
    setup: ["SADD @a 1 2", "SADD @c 1"],
    change: ["SMOVE @a @b 1"],
    reads: ["SISMEMBER @a 1", "SMEMBERS @b", "SINTERCARD 2 @c @b", "SDIFF @c @a"],
    dependents: ["SADD @b 1", "SREM @a 1", "SINTERSTORE @d @c @a"],
  },
  {
    name: "a stored union",
    setup: ["ZADD @a 1 one"],
    change: ["ZUNIONSTORE @b 1 @a"],
    reads: ["ZRANGE @b 0 -1", "ZINTER 2 @a @b"],
    dependents: ["ZADD @b 1 one"],
  },
  { name: "a stored sort", setup: ["RPUSH @a 2 1"], change: ["SORT @a STORE @b"], reads: ["LRANGE @b 0 -1"] },
  {
    name: "a weight of SORT BY",
    setup: SORTED,
    change: ["SET @weight1 3"],
    reads: ["SORT_RO @list BY @weight*"],
    dependents: ["SORT @list BY @weight*"],
  },
  {
    name: "a value of SORT GET",
    setup: SORTED,
    change: ["SET @name1 c"],
    reads: ["SORT_RO @list GET @name*"],
  },
  {
    name: "a renamed key",
    setup: ["SET @a 1"],
    change: ["RENAME @a @b"],
    reads: ["GET @a", "GET @b"],
  },
  {
    name: "a copied key",
    setup: ["SET @a 1"],
    change: ["COPY @a @b"],
    reads: ["GET @b"],
    dependents: ["COPY @a @b"],
  },
  {
    name: "a HyperLogLog",
    setup: ["PFADD @a 1", "PFADD @b 2"],
    change: ["PFMERGE @b @a"],
    reads: ["PFCOUNT @c @b"],
    dependents: ["PFADD @b 1"],
  },
  {
    name: "a stream entry",
    change: ["XADD @a 1-1 field 1"],
    reads: ["XLEN @a", "XREAD STREAMS @b @a 0 0"],
    dependents: ["XADD @a 1-1 field 1"],
    waiter: { before: "XREAD BLOCK 0 STREAMS @a $", isRead: true },
  },
  {
    name: "a delivery to a consumer group",
    setup: ["XADD @a 1-1 field 1", "XGROUP CREATE @a group 0", "XGROUP CREATECONSUMER @a group consumer"],
    change: ["XREADGROUP GROUP group consumer STREAMS @a >"],
    reads: ["XPENDING @a group", "XINFO GROUPS @a"],
    dependents: ["XREADGROUP GROUP group consumer STREAMS @a >"],
  },
  {
    name: "an element for a blocked client",
    change: ["RPUSH @a 1 2"],
    reads: ["LLEN @a"],
    waiter: { before: "BLPOP @b @a 0" },
  },
  {
    name: "an element that a blocked client moves",
    change: ["RPUSH @a 1"],
    reads: ["LLEN @b"],
    waiter: { before: "BLMOVE @a @b LEFT LEFT 0" },
  },
  {
    name: "a watched key",
    change: ["SET @a 1"],
    reads: ["GET @a"],
    waiter: { before: "WATCH @a", after: ["MULTI", "PING", "EXEC"], isRead: true },
  },
  {
    name: "a transaction that publishes",
    observers: ["a subscriber"],
    change: ["MULTI", "PUBLISH @channel before", "SET @a 1", "PUBLISH @channel after", "SET @b 1", "EXEC"],
    reads: ["GET @a", "GET @b"],
    isUnwrapped: true,
  },
  {
    name: "a script that publishes",
    observers: ["a subscriber"],
    change: [
      ["EVAL", "redis.call('PUBLISH', ARGV[1], 1) redis.call('SET', KEYS[1], 1)", "1", "@a", "@channel"],
    ],
    reads: ["GET @a"],
    isUnwrapped: true,
  },
  {
    name: "a script with undeclared keys",
    change: [["EVAL", "for i = 1, 50 do redis.call('INCR', ARGV[1] .. i) end", "1", "@a", "@b"]],
    reads: ["GET @b1", "GET @b50"],
    isUnwrapped: true,
  },
  {
    name: "a script that fails after a write",
    change: [["EVAL", "redis.call('SET', KEYS[1], 1) return redis.pcall('LLEN', KEYS[1]).err", "1", "@a"]],
    reads: ["GET @a"],
    isUnwrapped: true,
  },
  {
    name: "a script that is suspended after a write",
    setup: ["CONFIG SET busy-reply-threshold 20"],
    cause: runLongScript,
    observers: OBSERVERS,
    reads: ["GET @a"],
  },
  {
    name: "a replaced function",
    setup: [library("old")],
    change: [library("new")],
    reads: ["FCALL % 0", "FCALL_RO % 1 @a", "FUNCTION LIST LIBRARYNAME % WITHCODE", "FUNCTION DUMP"],
    isUnwrapped: true,
  },
  {
    name: "a deleted function",
    setup: [library("old")],
    change: ["FUNCTION DELETE %"],
    reads: ["FCALL % 1 @a"],
    dependents: ["FUNCTION DELETE %"],
    isUnwrapped: true,
  },
  {
    name: "a JSON document",
    setup: ["JSON.SET @a $ [1]"],
    change: ["JSON.ARRAPPEND @a $ 2"],
    reads: ["JSON.GET @a", "JSON.MGET @b @a $"],
  },
  { name: "a Bloom filter", change: ["BF.ADD @a 1"], reads: ["BF.EXISTS @a 1"], dependents: ["BF.ADD @a 1"] },
  { name: "a vector set", change: ["VADD @a VALUES 2 1 0 one"], reads: ["VSIM @a VALUES 2 1 0"] },
  {
    name: "the destination of a compaction rule",
    setup: [...RULE, "TS.ADD @source 1 5"],
    change: ["TS.ADD @source 11 1"],
    reads: ["TS.RANGE @sums - +", "TS.GET @sums"],
  },
  {
    name: "the open bucket of a compaction rule",
    setup: [...RULE, "TS.ADD @source 1 5"],
    change: ["TS.ADD @source 2 1"],
    reads: ["TS.GET @sums LATEST", "TS.RANGE @sums - + LATEST"],
  },
  {
    name: "the source of a deleted destination",
    setup: RULE,
    change: ["DEL @sums"],
    reads: ["TS.INFO @source"],
  },
  {
    name: "the destination of a renamed source",
    setup: RULE,
    change: ["RENAME @source @other"],
    reads: ["TS.INFO @sums"],
  },
  {
    name: "a series that a filter selects",
    change: ["TS.ADD @a 1 1 LABELS case %"],
    reads: ["TS.MRANGE - + FILTER case=%", "TS.MGET FILTER case=%", "TS.QUERYINDEX case=%"],
  },
  {
    name: "a document that enters a search",
    setup: [INDEX],
    change: ["HSET @a color red"],
    reads: ["FT.SEARCH %index *", "FT.AGGREGATE %index * LOAD 1 color", "FT.TAGVALS %index color"],
  },
  {
    name: "a document that leaves a search",
    setup: [INDEX, "HSET @a color red"],
    change: ["DEL @a"],
    reads: ["FT.SEARCH %index * LIMIT 0 0"],
  },
  {
    name: "a document that is dropped with its index",
    setup: [INDEX, "HSET @a color red"],
    change: ["FT.DROPINDEX %index DD"],
    reads: ["HGET @a color", "FT.SEARCH %index *"],
    isUnwrapped: true,
    runsLater: true,
  },
  { name: "a suggestion", change: ["FT.SUGADD @a word 1"], reads: ["FT.SUGGET @a wo"] },
  {
    name: "lazy expiry",
    setup: [`SET @a 1 EX ${TTL_S}`],
    cause: passTtl,
    change: ["GET @a"],
    reads: ["GET @a", "EXISTS @a"],
    isLast: true,
  },
  {
    name: "active expiry",
    setup: [`SET @a 1 EX ${TTL_S}`],
    cause: expireActively,
    reads: ["GET @a", "EXISTS @a"],
    isLast: true,
  },
  {
    name: "lazy expiry of a field",
    setup: FIELDS,
    cause: passTtl,
    change: ["HGET @hash a"],
    reads: ["HGET @hash a"],
    isLast: true,
  },
  {
    name: "active expiry of a field",
    setup: FIELDS,
    cause: expireActively,
    reads: ["HGET @hash a", "HLEN @hash"],
    isLast: true,
  },
  {
    name: "eviction",
    setup: [["SET", "@a", LARGE, "EX", `${TTL_S}`]],
    cause: evict,
    reads: ["STRLEN @a"],
    isLast: true,
  },
  ...["FLUSHDB", "FLUSHALL ASYNC"].map((flush) => ({
    name: flush,
    setup: ["SET @a 1"],
    change: [flush],
    reads: ["GET @a", "DBSIZE"],
    dependents: ["DEL @a"],
    isLast: true,
  })),
  {
    name: "a random key",
    setup: ["SELECT 2", "SET @a 1"],
    change: ["SELECT 2", "RENAME @a @b"],
    reads: ["SELECT 2; RANDOMKEY", "SELECT 2; GET @b"],
    isUnwrapped: true,
    needsDatabases: true,
  },
  {
    name: "a key that moves to another database",
    setup: ["SET @a 1"],
    change: ["MOVE @a 1"],
    reads: ["GET @a", "SELECT 1; GET @a"],
    needsDatabases: true,
  },
  {
    name: "a key that is copied to another database",
    setup: ["SET @a 1"],
    change: ["COPY @a @b DB 1"],
    reads: ["SELECT 1; GET @b"],
    needsDatabases: true,
  },
  {
    name: "SWAPDB",
    setup: ["SET @a 1"],
    change: ["SWAPDB 0 1"],
    reads: ["GET @a", "SELECT 1; GET @a"],
    isLast: true,
    needsDatabases: true,
  },
];

/** A change to each way in which the engine stores a value. Many of these values are large, so a run takes only a few. */
export const STORAGE_CASES: readonly Case[] = SAMPLES.map((sample) => ({
  name: `a change to ${nameOf(sample)}`,
  setup: creationOf(sample, "@a"),
  change: [on("@a", sample.change)],
  reads: ["DUMP @a"],
}));

/** Reads over the whole keyspace, which run with every case. INFO waits for replicas only after a key was used. */
export const KEYSPACE_READS: readonly Request[] = [
  "DBSIZE",
  "KEYS *",
  "SCAN 0 COUNT 1000",
  "EXISTS @; INFO keyspace",
];
