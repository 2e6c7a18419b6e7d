// Consistency checks for values that a fuzzer has loaded. All the commands that read a value must agree with
// each other, both initially and after random commands have modified the value.
import { EXPIRED_ALIVE } from "../../../assembly/abi.ts";
import type { InProcess } from "../engine/inprocess.ts";
import type { Random } from "../random.ts";
import { type Argument, plain, type Plain, type Value } from "../resp.ts";

/** Maximum number of elements to look up individually in one value. */
const MAX_LOOKUPS = 12;

class Probe {
  constructor(
    private readonly executor: InProcess,
    readonly key: Argument,
  ) {}

  ask(name: string, ...rest: readonly Argument[]): Value {
    return this.executor.run(name, this.key, ...rest).reply.value;
  }

  text(name: string, ...rest: readonly Argument[]): string | undefined {
    const value = this.ask(name, ...rest);
    if (value.kind === "bulk") return value.bytes.toString("latin1");
    return "text" in value ? value.text : undefined;
  }

  list(name: string, ...rest: readonly Argument[]): Buffer[] {
    const value = this.ask(name, ...rest);
    if (value.kind !== "array") throw new Error(`${name}: ${JSON.stringify(value)}`);
    return value.items.map((item) => (item.kind === "bulk" ? item.bytes : Buffer.from("?")));
  }

  same(what: string, one: unknown, other: unknown): void {
    if (String(one) !== String(other))
      throw new Error(`${what}: got ${String(one)}, expected ${String(other)}`);
  }
}

const latin = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
const isDistinct = (all: readonly Uint8Array[]): boolean => new Set(all.map(latin)).size === all.length;

function checkList(probe: Probe): void {
  const all = probe.list("LRANGE", 0, -1);
  probe.same("LLEN", probe.text("LLEN"), all.length);
  for (let i = 0; i < Math.min(all.length, MAX_LOOKUPS); i++) {
    probe.same("LINDEX", probe.text("LINDEX", i), latin(all[i]!));
    probe.same("LINDEX", probe.text("LINDEX", -1 - i), latin(all[all.length - 1 - i]!));
  }
}

function checkSet(probe: Probe): void {
  const all = probe.list("SMEMBERS");
  probe.same("SCARD", probe.text("SCARD"), all.length);
  probe.same("members are distinct", isDistinct(all), true);
  for (const member of all.slice(0, MAX_LOOKUPS))
    probe.same("SISMEMBER", probe.text("SISMEMBER", member), "1");
}

function checkHash(probe: Probe): void {
  const all = probe.list("HGETALL");
  probe.same("HLEN", Number(probe.text("HLEN")) * 2, all.length);
  const fields = all.filter((_, i) => i % 2 === 0);
  probe.same("fields are distinct", isDistinct(fields), true);
  for (let i = 0; i < Math.min(all.length, MAX_LOOKUPS); i += 2)
    probe.same("HGET", probe.text("HGET", all[i]!), latin(all[i + 1]!));
}

function checkScored(probe: Probe): void {
  const all = probe.list("ZRANGE", 0, -1, "WITHSCORES");
  probe.same("ZCARD", Number(probe.text("ZCARD")) * 2, all.length);
  const members = all.filter((_, i) => i % 2 === 0);
  const scores = all
    .filter((_, i) => i % 2 === 1)
    .map((score) => Number(latin(score).replace("inf", "Infinity")));
  probe.same("members are distinct", isDistinct(members), true);
  for (let i = 0; i < members.length; i++) {
    probe.same("a score is a number", Number.isNaN(scores[i]), false);
    if (i === 0) continue;
    const isSorted =
      scores[i - 1]! < scores[i]! ||
      (scores[i - 1] === scores[i] && Buffer.compare(members[i - 1]!, members[i]!) < 0);
    probe.same("members are in order", isSorted, true);
  }
  for (let i = 0; i < Math.min(members.length, MAX_LOOKUPS); i++) {
    probe.same("ZSCORE", probe.text("ZSCORE", members[i]!), latin(all[i * 2 + 1]!));
    probe.same("ZRANK", probe.text("ZRANK", members[i]!), i);
  }
  const byScore = probe.list("ZRANGEBYSCORE", "-inf", "+inf");
  probe.same("ZRANGEBYSCORE", byScore.map(latin), members.map(latin));
  const back = probe.list("ZREVRANGE", 0, -1).toReversed();
  probe.same("ZREVRANGE", back.map(latin), members.map(latin));
}

/** Returns each stream entry, with its ID and fields, as one string. */
const entriesOf = (value: Value): string[] => (plain(value) as Plain[]).map((entry) => JSON.stringify(entry));

function checkStream(probe: Probe): void {
  const all = entriesOf(probe.ask("XRANGE", "-", "+"));
  probe.same("XLEN", probe.text("XLEN"), all.length);
  probe.same("XREVRANGE", entriesOf(probe.ask("XREVRANGE", "+", "-")).toReversed(), all);
}

function checkDocument(probe: Probe): void {
  const value: unknown = JSON.parse(probe.text("JSON.GET") ?? "");
  if (Array.isArray(value)) probe.same("JSON.ARRLEN", probe.text("JSON.ARRLEN"), value.length);
  else if (typeof value === "string") probe.same("JSON.TYPE", probe.text("JSON.TYPE"), "string");
  else if (value instanceof Object)
    probe.same("JSON.OBJLEN", probe.text("JSON.OBJLEN"), Object.keys(value).length);
}

/**
 * Reads a value with several commands, which must agree. Also checks that DUMP and RESTORE produce an equal
 * copy.
 */
export function checkValue(executor: InProcess, key: Argument): void {
  const probe = new Probe(executor, key);
  const type = probe.text("TYPE");
  if (type === "list") checkList(probe);
  else if (type === "set") checkSet(probe);
  // HLEN counts the fields that have expired but are not deleted yet.
  else if (type === "hash") executor.memory.withExpired(EXPIRED_ALIVE, () => checkHash(probe));
  else if (type === "zset") checkScored(probe);
  else if (type === "stream") checkStream(probe);
  else if (type === "ReJSON-RL") checkDocument(probe);
  else if (type === "string") probe.same("STRLEN", probe.text("STRLEN"), probe.text("GET")?.length);
  if (type === "none") return;
  const dumped = probe.ask("DUMP");
  if (dumped.kind !== "bulk") throw new Error("DUMP returned no payload");
  const restored = executor.run("RESTORE", "k3", 0, dumped.bytes, "REPLACE").reply.value;
  if (restored.kind !== "simple") throw new Error("RESTORE rejected the output of DUMP");
  probe.same("a copy", contents(executor, "k3", type), contents(executor, key, type));
}

function contents(executor: InProcess, key: Argument, type: string | undefined): string {
  const probe = new Probe(executor, key);
  if (type === "string") return probe.text("GET") ?? "";
  if (type === "ReJSON-RL") return probe.text("JSON.GET") ?? "";
  if (type === "MBbloom--") return probe.text("DUMP") ?? "";
  if (type === "list") return probe.list("LRANGE", 0, -1).map(latin).join(",");
  if (type === "stream") return entriesOf(probe.ask("XRANGE", "-", "+")).join(",");
  if (type === "zset") return scored(probe.list("ZRANGE", 0, -1, "WITHSCORES").map(latin)).join(",");
  const all = probe.list(type === "set" ? "SMEMBERS" : "HGETALL").map(latin);
  return all.toSorted().join(",");
}

/** Normalizes a score of -0 to 0. As in redis-server, loading a sorted set into a listpack drops the sign. */
function scored(cells: readonly string[]): string[] {
  return cells.map((text, i) => (i % 2 === 1 && text === "-0" ? "0" : text));
}

type Use = (random: Random, known: Argument, text: Argument) => readonly Argument[];
const some = (random: Random): number => random.between(-6, 6);
const many = (random: Random): number => random.pick([1, 2, 3, 10, 100]);
const somePath = (random: Random): string =>
  random.pick(["$", "$.*", "$..*", "$[0]", "$..[-1]", "$.k1", ".k69", "$..k0", "$..[?(@ > 1)]"]);

const USES: Readonly<Record<string, readonly Use[]>> = {
  string: [
    (_r, _k, text) => ["APPEND", "k", text],
    (r, _k, text) => ["SETRANGE", "k", r.below(50), text],
    () => ["INCR", "k"],
    (r) => ["GETRANGE", "k", some(r), some(r)],
    () => ["GETDEL", "k"],
  ],
  list: [
    (r) => ["LRANGE", "k", some(r), some(r)],
    (r) => ["LINDEX", "k", r.between(-200, 200)],
    (r, known, text) => ["LINSERT", "k", r.pick(["BEFORE", "AFTER"]), known, text],
    (r, known) => ["LREM", "k", some(r), known],
    (r) => ["LPOP", "k", many(r)],
    (r) => ["RPOP", "k", many(r)],
    (r, _k, text) => ["LPUSH", "k", text, r.below(1000)],
    (_r, _k, text) => ["RPUSH", "k", text, text],
    (r, _k, text) => ["LSET", "k", some(r), text],
    (r) => ["LTRIM", "k", r.below(4), some(r)],
    (r, known) => ["LPOS", "k", known, "RANK", r.pick([1, -1, 2]), "COUNT", 0],
    (r) => ["LMOVE", "k", r.pick(["k", "k2"]), r.pick(["LEFT", "RIGHT"]), r.pick(["LEFT", "RIGHT"])],
    (r) => ["LMOVEM", "k", r.pick(["k", "k2"]), r.pick(["LEFT", "RIGHT"]), "LEFT", "COUNT", many(r), "OBO"],
    () => ["SORT", "k", "ALPHA"],
  ],
  hash: [
    () => ["HGETALL", "k"],
    (_r, known, text) => ["HSET", "k", known, text],
    (_r, _k, text) => ["HSET", "k", text, text, `${String(text)}2`, 7],
    (_r, known) => ["HDEL", "k", known],
    (_r, known) => ["HINCRBY", "k", known, 1],
    (_r, known) => ["HSTRLEN", "k", known],
    (r) => ["HRANDFIELD", "k", some(r), "WITHVALUES"],
    (r) => ["HSCAN", "k", 0, "COUNT", many(r)],
    (r, known) => ["HEXPIRE", "k", r.pick([0, 1000, 9000]), "FIELDS", 1, known],
    (_r, known) => ["HPERSIST", "k", "FIELDS", 1, known],
    (_r, known, text) => ["HSETEX", "k", "EX", 5000, "FIELDS", 2, known, text, text, 1],
    () => ["HKEYS", "k"],
    () => ["HVALS", "k"],
  ],
  set: [
    (_r, _k, text) => ["SADD", "k", text, 5, -7],
    (_r, known) => ["SREM", "k", known],
    (r) => ["SPOP", "k", many(r)],
    (r) => ["SRANDMEMBER", "k", some(r)],
    (r) => ["SSCAN", "k", 0, "COUNT", many(r)],
    (_r, known) => ["SMOVE", "k", "k2", known],
    () => ["SUNIONSTORE", "k2", "k", "k2"],
    () => ["SINTER", "k", "k2"],
    (r) => [r.pick(["SUNIONCARD", "SDIFFCARD"]), 2, "k", "k2"],
    () => ["SORT", "k", "ALPHA", "DESC"],
  ],
  zset: [
    (r, known) => ["ZADD", "k", r.pick([1, "-inf", 2.5, 1e300]), known],
    (r, known, text) => ["ZADD", "k", r.below(100), text, r.below(100), known],
    (r, known) => ["ZINCRBY", "k", r.pick([1, -3.5, 1e10]), known],
    (_r, known) => ["ZREM", "k", known],
    (r) => ["ZPOPMIN", "k", many(r)],
    (r) => ["ZPOPMAX", "k", many(r)],
    (r) => ["ZREMRANGEBYRANK", "k", r.below(3), some(r)],
    (r) => ["ZREMRANGEBYSCORE", "k", r.below(3), r.pick(["(5", "+inf"])],
    () => ["ZRANGEBYLEX", "k", "-", "+"],
    (r) => ["ZRANDMEMBER", "k", some(r), "WITHSCORES"],
    (r) => ["ZSCAN", "k", 0, "COUNT", many(r)],
    (r) => ["ZCOUNT", "k", r.pick(["-inf", "(1"]), "+inf"],
    () => ["ZUNIONSTORE", "k2", 2, "k", "k2"],
    () => ["ZRANGESTORE", "k2", "k", 0, -1],
    () => ["SORT", "k", "ALPHA"],
  ],
  stream: [
    (r, _k, text) => ["XADD", "k", `${r.below(100)}-*`, "f", text],
    (r, known, text) => ["XADD", "k", "MAXLEN", many(r), "*", known, text, "f", text],
    (r) => ["XDEL", "k", r.below(40), `${r.below(40)}-1`],
    (r) => ["XTRIM", "k", "MINID", r.pick(["~", "="]), r.below(40)],
    (r) => ["XTRIM", "k", "MAXLEN", r.pick(["~", "="]), r.below(10)],
    (r) => ["XREVRANGE", "k", "+", r.below(40), "COUNT", many(r)],
    (r) => [
      "XREADGROUP",
      "GROUP",
      r.pick(["g", "a"]),
      "ann",
      "COUNT",
      many(r),
      "STREAMS",
      "k",
      r.pick([">", "0"]),
    ],
    (r) => ["XREADGROUP", "GROUP", r.pick(["h", "b"]), "new", "NOACK", "STREAMS", "k", ">"],
    (r) => ["XACK", "k", r.pick(["g", "a"]), r.below(40), `${r.below(40)}-1`],
    (r) => ["XCLAIM", "k", r.pick(["g", "a"]), "bob", 0, r.below(40), `${r.below(40)}-1`, "FORCE"],
    (r) => ["XAUTOCLAIM", "k", r.pick(["g", "a"]), "eve", 0, r.below(40), "COUNT", many(r)],
    (r) => ["XNACK", "k", r.pick(["g", "a"]), "FAIL", "IDS", 2, r.below(40), `${r.below(40)}-1`],
    (r) => ["XADD", "k", "IDMP", r.pick(["p", "q"]), r.below(4), "*", "f", "v"],
    (r) => ["XPENDING", "k", r.pick(["g", "a"]), "-", "+", 10],
    (r) => ["XGROUP", "DELCONSUMER", "k", r.pick(["g", "a"]), r.pick(["ann", "bob"])],
    (r) => ["XGROUP", "DESTROY", "k", r.pick(["g", "b"])],
    () => ["XINFO", "STREAM", "k", "FULL"],
    () => ["XINFO", "GROUPS", "k"],
  ],
  // The values are short, because a path can have hundreds of matches.
  "ReJSON-RL": [
    (r) => ["JSON.GET", "k", "INDENT", " ", somePath(r), somePath(r)],
    (r) => ["JSON.SET", "k", somePath(r), '{"k1":["text"]}'],
    (r) => ["JSON.MERGE", "k", somePath(r), '{"k0":null,"k1":2}'],
    (r) => [r.pick(["JSON.DEL", "JSON.CLEAR", "JSON.TOGGLE", "JSON.ARRPOP", "JSON.RESP"]), "k", somePath(r)],
    (r) => [r.pick(["JSON.NUMINCRBY", "JSON.NUMMULTBY"]), "k", somePath(r), r.pick([1, -2.5, 1e300])],
    (r) => [r.pick(["JSON.STRAPPEND", "JSON.ARRAPPEND"]), "k", somePath(r), '"a\\n"'],
    (r) => ["JSON.ARRINSERT", "k", somePath(r), some(r), 1, "[]"],
    (r) => ["JSON.ARRTRIM", "k", somePath(r), some(r), some(r)],
  ],
  "MBbloom--": [
    (_r, _k, text) => ["BF.ADD", "k", text],
    (r) => ["BF.MADD", "k", ...Array.from({ length: many(r) }, (_, i) => i)],
    (_r, _k, text) => ["BF.MEXISTS", "k", text, 1],
    (r) => [r.pick(["BF.INFO", "BF.CARD", "BF.DEBUG"]), "k"],
    (r) => ["BF.SCANDUMP", "k", r.below(40)],
  ],
  MBbloomCF: [
    (r, _k, text) => [r.pick(["CF.ADD", "CF.ADDNX", "CF.COUNT", "CF.DEL"]), "k", text],
    (r) => ["CF.INSERT", "k", "ITEMS", ...Array.from({ length: many(r) }, (_, i) => i)],
    (r) => [r.pick(["CF.INFO", "CF.COMPACT", "CF.DEBUG"]), "k"],
    (r) => ["CF.SCANDUMP", "k", r.below(40)],
  ],
  "CMSk-TYPE": [
    (r, _k, text) => ["CMS.INCRBY", "k", text, some(r)],
    (_r, _k, text) => ["CMS.QUERY", "k", text],
    (r) => ["CMS.MERGE", "k", 1, "k", "WEIGHTS", some(r)],
  ],
  "TSDB-TYPE": [
    (r) => ["TS.MADD", "k", r.below(5000), some(r), "k", r.below(50), some(r)],
    (r) => ["TS.DEL", "k", r.below(2000), r.below(5000)],
    (r) => [r.pick(["TS.GET", "TS.INFO"]), "k"],
  ],
  trietype0: [
    (r, _k, text) => ["FT.SUGADD", "k", text, some(r), "INCR", "PAYLOAD", text],
    (r, _k, text) => [r.pick(["FT.SUGDEL", "FT.SUGGET"]), "k", text],
    (r) => ["FT.SUGGET", "k", r.pick(["", "ee", "écl"]), "FUZZY", "WITHSCORES", "WITHPAYLOADS", "TRIM"],
  ],
  "TopK-TYPE": [
    (r, _k, text) => ["TOPK.INCRBY", "k", text, some(r)],
    (r, _k, text) => [r.pick(["TOPK.ADD", "TOPK.COUNT", "TOPK.QUERY"]), "k", text],
    () => ["TOPK.LIST", "k", "WITHCOUNT"],
  ],
  "TDIS-TYPE": [
    (r) => [r.pick(["TDIGEST.ADD", "TDIGEST.CDF", "TDIGEST.RANK", "TDIGEST.BYRANK"]), "k", some(r)],
    () => ["TDIGEST.MERGE", "k", 1, "k"],
  ],
};

const GENERAL: readonly Use[] = [
  () => ["COPY", "k", "k2", "REPLACE"],
  () => ["OBJECT", "ENCODING", "k"],
  () => ["DUMP", "k"],
  () => ["RENAME", "k", "k"],
  () => ["MEMORY", "USAGE", "k", "SAMPLES", 0],
  () => ["EXPIRE", "k", 100],
  () => ["PERSIST", "k"],
  () => ["SCAN", 0],
];

/** Returns an element of the value at key `k`, or "none". */
function somethingIn(executor: InProcess, type: string): Buffer {
  const probe = new Probe(executor, "k");
  const all =
    type === "list"
      ? probe.list("LRANGE", 0, 20)
      : type === "zset"
        ? probe.list("ZRANGE", 0, 20)
        : type === "set"
          ? probe.list("SRANDMEMBER", 5)
          : type === "hash"
            ? probe.list("HRANDFIELD", 5)
            : [];
  return all[Math.floor(all.length / 2)] ?? Buffer.from("none");
}

/**
 * Runs random commands that suit the value's type. Checks the value after some of the commands and at the
 * end.
 */
export function useValue(executor: InProcess, key: string, random: Random): void {
  const count = random.between(3, 10);
  for (let i = 0; i < count; i++) {
    const type = new Probe(executor, key).text("TYPE") ?? "none";
    const uses = USES[type];
    if (uses === undefined) return;
    const text = random.weighted<Argument>([
      [3, () => String(random.between(-500, 500))],
      [3, () => `t${random.below(100)}`],
      [1, () => "q".repeat(random.pick([63, 64, 65, 200, 1100, 5000]))],
    ]);
    const use = random.pick(random.chance(0.85) ? uses : GENERAL);
    void executor.run(...use(random, somethingIn(executor, type), text));
    if (random.chance(0.15)) checkValue(executor, key);
  }
  checkValue(executor, key);
}
