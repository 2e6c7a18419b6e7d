// Tests a script's direct calls of the engine against the route through the host.
import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { replaceTime } from "../../../../src/io/time/real-time.ts";
import { CommandRunner } from "../../../../src/server/execution/command-runner.ts";
import { DirectCalls } from "../../../../src/server/execution/scripting/direct-calls.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, logOf, Peer } from "../../../support/node.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import type { Argument } from "../../../support/resp.ts";

const scope = fileScope();

type Request = readonly Argument[];

interface Setting {
  readonly directives?: Readonly<Record<string, string>>;
  /** Requests of the client that runs the scripts. */
  readonly setUp?: readonly Request[];
  /** Requests of further clients, one list for each. Their output is compared too. */
  readonly others?: readonly (readonly Request[])[];
}

// Stream IDs and expiry times must not differ between the two nodes.
let realTime: ReturnType<typeof replaceTime>;
beforeAll(() => void (realTime = replaceTime({ wallMs: () => 1_800_000_000_000, elapsedMs: () => 1000 })));
afterAll(() => void replaceTime(realTime));

/** Returns everything that both routes must have in common, and the number of commands that the host has started. */
function runOnNewNode(requests: readonly Request[], { directives, setUp = [], others = [] }: Setting) {
  const node = bareNode(scope, directives);
  const peer = new Peer(node);
  const logged = logOf(node);
  for (const request of setUp) peer.must(...request);
  const observers = others.map((list) => {
    const other = new Peer(node);
    for (const request of list) other.submit(...request);
    return other;
  });
  using run = spyOn(CommandRunner.prototype, "prepareRequest");
  const replies = requests.map((request) => peer.ask(...request));
  const { stats } = node.layers.base;
  const outcome = {
    replies,
    log: logged(),
    events: observers.map((other) => (other.takeOutput() + other.ask("EXEC")).replace(/\.1:\d+/g, "")),
    changes: node.layers.writes.changes.sinceSave,
    counts: [stats.calls, stats.failed, stats.rejected].map((counts) => counts.slice()),
    commands: [...node.clients.all()].map(({ traffic }) => traffic.commands),
    info: peer.ask("INFO", "keyspace", "errorstats") + peer.ask("INFO", "stats").match(/keyspace_\w+:\d+/g),
  };
  node.stop();
  return { outcome, hostCalls: run.mock.calls.length };
}

/** Runs the requests through both routes, compares the outcomes, and returns the number of direct calls. */
function compare(requests: readonly Request[], setting: Setting = {}): number {
  const direct = runOnNewNode(requests, setting);
  using open = spyOn(DirectCalls.prototype, "open");
  open.mockReturnValue();
  const throughHost = runOnNewNode(requests, setting);
  expect(direct.outcome).toEqual(throughHost.outcome);
  return throughHost.hostCalls - direct.hostCalls;
}

const KEYS = ["{a}1", "{a}2", "{a}3", "{a} a key that has more than thirty-two bytes", "{a}denied", "b", ""];

/** Each command's arguments: K is a key, V a value, N a number, and a|b a choice. */
const FORMS = `
  GET K; get K; SET K V; SET K V NX|XX|GET|KEEPTTL; SET K V PX|EX|PXAT N; SETEX K N V; APPEND K V; INCR K; incrby K N
  INCRBYFLOAT K N; GETRANGE K N N; STRLEN K; GETDEL K; MGET K K K; MSET K V K V; MSET K V K; SETBIT K N 1
  DEL K; DEL K K; UNLINK K; EXISTS K K; TYPE K; PEXPIRE K N; PEXPIREAT K N; PERSIST K; PTTL K; RENAME K K; COPY K K
  HSET K V V V V; HMSET K V V; HGET K V; HMGET K V V; HGETALL K; HDEL K V; HINCRBY K V N; HEXPIRE K N FIELDS 2 V V
  LPUSH K V V; RPUSH K V; LPOP K; RPOP K N; LRANGE K 0 -1; LREM K N V; RPOPLPUSH K K; LMOVE K K LEFT RIGHT; LLEN K
  SADD K V V; SREM K V; SISMEMBER K V; SCARD K; SMOVE K K V; BLPOP K 0; SORT K ALPHA; PFADD K V; PFCOUNT K
  ZADD K N V; ZINCRBY K N V; ZRANGE K 0 -1 WITHSCORES; ZRANGEBYSCORE K N N LIMIT 0 N; ZPOPMIN K; ZREMRANGEBYSCORE K N N
  ZSCORE K V; ZUNIONSTORE K 1 K; GEOADD K 13 38 V; GEOPOS K V V; BF.ADD K V; JSON.SET K $ N
  XADD K * V V; XADD K MAXLEN|MINID ~|= N * V V; XADD K ACKED|DELREF MAXLEN 1 * V V; XTRIM K MAXLEN N; XRANGE K - +
  LMOVEM K K LEFT|RIGHT LEFT COUNT|EXACTLY N OBO|BULK; SUNIONCARD 2 K K; SDIFFCARD 2 K K LIMIT N
  XADD K IDMP V V * V V; XADD K IDMPAUTO V MAXLEN N * V V; XCFGSET K IDMP-MAXSIZE N
  GET; GET K K; NONE K; PING; PUBLISH channel V; SELECT 0|0|1; DBSIZE`
  .trim()
  .split(/\s*[;\n]\s*/)
  .map((form) => form.split(" "));

const NUMBERS = "0 1 2 -1 7 100000 0.5 -0 1e15 2^53 -2^63 1/3 1/0 0/0 '3'".split(" ");
const LENGTHS = [0, 1, 15, 16, 17, 31, 32, 33, 64, 65, 500, 2040, 2050, 9000, 16_300, 20_000, 70_000];
const STATEMENTS = [
  ...["REPL_NONE", "REPL_ALL", "REPL_ALL"].map((targets) => `redis.set_repl(redis.${targets})`),
  ...[2, 2, 3].map((protocol) => `redis.setresp(${protocol})`),
  "collectgarbage()",
  "for i = 1, 100000 do end", // runs the hook
  "redis.acl_check_cmd('GET', 'other')",
];

function randomScript(random: Random): Request {
  const keys = random.below(4) === 0 ? KEYS : KEYS.slice(0, 4);
  const value = (): string => {
    if (random.below(6) === 0) return `string.rep('\\0\\r\\nv', 20000):sub(1, ${random.pick(LENGTHS)})`;
    return random.below(60) === 0 ? random.pick(["{}", "true"]) : random.pick(["'f'", "'g'", ...NUMBERS]);
  };
  const argument = (word: string): string => {
    if (word === "K") return `'${random.pick(keys)}'`;
    if (word === "N") return random.pick(NUMBERS.slice(0, random.pick([6, NUMBERS.length])));
    return word === "V" ? value() : `'${random.pick(word.split("|"))}'`;
  };
  const statement = (): string => {
    if (random.below(25) === 0) return random.pick(STATEMENTS);
    const args = random.pick(FORMS).map(argument).join(", ");
    if (random.below(40) === 0) return `for i = 1, 140 do add(redis.pcall(${args})) end`;
    if (random.below(40) === 0) return `add(redis.call(${args}))`;
    return random.below(8) === 0 ? `add(pcall(redis.call, ${args}))` : `add(redis.pcall(${args}))`;
  };
  const code = [
    random.pick([
      "",
      "",
      "",
      "#!lua",
      "#!lua flags=no-writes",
      "#!lua flags=allow-oom,allow-cross-slot-keys",
    ]),
    "local results = {} local function add(...) results[#results + 1] = redis.sha1hex(cmsgpack.pack({...})) end",
    ...Array.from({ length: 1 + random.below(25) }, statement),
    "return results",
  ].join("\n");
  return [
    random.below(10) === 0 ? "EVAL_RO" : "EVAL",
    code,
    ...(random.below(5) === 0 ? [0] : [1, KEYS[0]!]),
  ];
}

const CLUSTER = { "cluster-enabled": "yes", "cluster-require-full-coverage": "no" };
const PINNED = { ...CLUSTER, "cluster-pinned-databases": "yes" };
const slotsFrom = (first: number): Request => ["CLUSTER", "ADDSLOTSRANGE", first, 16_383];
const restrict = (...rules: string[]): Request => ["ACL", "SETUSER", "default", ...rules];

const SETTINGS: Readonly<Record<string, Setting>> = {
  "a standalone node": {},
  "a lone cluster node": { directives: CLUSTER },
  "a cluster": { directives: CLUSTER, setUp: [slotsFrom(0)] },
  "a cluster with unserved slots": { directives: CLUSTER, setUp: [slotsFrom(4000)] },
  "a pinned database": { directives: PINNED, setUp: [slotsFrom(0), ["SELECT", 1]] },
  "denied commands": { setUp: [restrict("-hset", "-@set")] },
  "denied keys": { setUp: [restrict("resetkeys", "~{a}[^3d]*", "%R~{a}3", "(~b +get)")] },
  "full memory": { setUp: [["CONFIG", "SET", "maxmemory", 1]] },
  "too few replicas": { setUp: [["CONFIG", "SET", "min-replicas-to-write", 1]] },
  "a log of large replies": { directives: { "commandlog-reply-larger-than": "20" } },
  "keyspace notifications": {
    directives: { "notify-keyspace-events": "KEAnm" },
    others: [[["PSUBSCRIBE", "*"]]],
  },
  "watching, blocked and tracking clients": {
    others: [
      ...KEYS.map((key) => [["WATCH", key], ["MULTI"]]),
      ...KEYS.map((key) => [[key.endsWith("1") ? "BZPOPMIN" : "BLPOP", key, 0]]),
      [
        ["HELLO", 3],
        ["CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "{a}2"],
      ],
    ],
  },
};

for (const [name, setting] of Object.entries(SETTINGS))
  test.each(pickSeeds(1))(`random scripts with ${name} (seed %d)`, (seed) => {
    const random = new Random(seed);
    const requests = Array.from({ length: 60 }, (): Request[] => {
      if (random.below(10) === 0) return [["MULTI"], ["INCR", KEYS[1]!], randomScript(random), ["EXEC"]];
      return random.below(15) === 0 ? [["FLUSHALL"]] : [randomScript(random)];
    });
    expect(compare(requests.flat(), setting)).toBeGreaterThan(0);
  });

const repeated = (call: string, count = 10): Request => [
  "EVAL",
  `for i = 1, ${count} do redis.pcall(${call}) end`,
  1,
  "{a}1",
];

test("only the first call of a command goes through the host", () => {
  const script = repeated("'SET', KEYS[1], i, 'PX', 1000");
  expect(compare([script, script])).toBe(19);
  expect(compare([repeated("'XADD', KEYS[1], 'MAXLEN', '~', 5, '*', 'f', i")])).toBe(9);
});

test("the host takes the journal when its entries or its bytes run out", () => {
  expect(compare([repeated("'INCR', KEYS[1]", 1 + 128 + 1 + 128)])).toBe(256);
  expect(compare([repeated("'APPEND', KEYS[1], string.rep('v', 5000)", 8)])).toBe(6);
});

test("a script may spell more names than the engine stores", () => {
  const spelling =
    "('zrangebyscore'):gsub('()(.)', function(at, c) return bit.band(i, 2^at) > 0 and c:upper() end)";
  expect(compare([repeated(`(${spelling}), KEYS[1], 0, 1`, 1000)])).toBe(499);
});

test("a change of the user's rules applies to the next script", () => {
  const script = repeated("'INCR', KEYS[1]");
  expect(compare([script, restrict("-incr"), script])).toBe(9);
  expect(
    compare([restrict("resetkeys", "~{a}*"), script, restrict("resetkeys", "~{a}1", "-incr"), script]),
  ).toBe(9);
});

test("a key that matches only a pattern beyond the engine's room goes through the host", () => {
  const patterns = Array.from({ length: 40 }, (_, i) => `~{a}${i}${i === 0 ? "*" : ":pattern"}`);
  const setUp = [restrict("resetkeys", "~{a}1", ...patterns)];
  expect(compare([repeated("'INCR', '{a}0'"), repeated("'INCR', '{a}39:pattern'")], { setUp })).toBe(9);
});

test.each<[string, Setting]>([
  ["a monitor", { others: [[["MONITOR"]]] }],
  ["a low slow log threshold", { directives: { "slowlog-log-slower-than": "0" } }],
  ["client tracking", { setUp: [["CLIENT", "TRACKING", "ON"]] }],
])("every call goes through the host with %s", (_, setting) => {
  expect(compare([repeated("'INCR', KEYS[1]")], setting)).toBe(0);
});

test("lua-write-limit allows direct calls, and logs a call that the engine has run but not completed", () => {
  const directives = { "lua-write-limit": "20kb", "notify-keyspace-events": "KA" };
  expect(compare([repeated("'INCR', KEYS[1]")], { directives })).toBe(9);
  const requests = [
    ["EVAL", "while true do redis.call('INCR', 'k') end", 1, "k"],
    ["GET", "k"],
  ];
  const { replies, log } = runOnNewNode(requests, { directives, others: [[["PSUBSCRIBE", "*"]]] }).outcome;
  expect(replies[0]).toContain("exceed lua-write-limit");
  expect(replies[1]).toEndWith(`\n${log.match(/INCR/g)!.length}\r\n`);
});

test("a function calls the engine directly, but a library that is being loaded cannot", () => {
  const code =
    "redis.register_function('f', function(keys) for i = 1, 10 do redis.call('INCR', keys[1]) end end)";
  const requests = [
    ["FUNCTION", "LOAD", `#!lua name=counter\n${code}`],
    ["FCALL", "f", 1, "k"],
    ["FUNCTION", "LOAD", "#!lua name=eager\nredis.call('INCR', 'k')"],
    ["GET", "k"],
  ];
  expect(compare(requests)).toBe(9);
});

test("the writes before a failure of the interpreter are logged", () => {
  const code = "for i = 1, 10 do redis.call('INCR', KEYS[1]) end return string.rep('v', 2^30)";
  expect(compare([["EVAL", code, 1, "k"]], { directives: { "lua-memory-limit": "32mb" } })).toBe(9);
});

test("a failure of the engine in a direct call is not taken for a failure of the interpreter", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  using indexOf = spyOn(CommandRunner.prototype, "functionIndexOf");
  peer.must(...repeated("'INCR', KEYS[1]"));
  node.memory.wasm.table.set(indexOf.mock.results[0]!.value as number, null);
  expect(() => peer.ask(...repeated("'INCR', KEYS[1]"))).toThrow();
});

test.each([
  ["a quick command", "'STRLEN', 'short'", true],
  ["a command that may be slow", "'LPOS', 'list', 'e'", false],
])("the slow log names a call on a large value only if no other can be slow: %s", (_, earlier, isBlamed) => {
  const peer = new Peer(bareNode(scope));
  const script = ["EVAL", `redis.call(${earlier}) redis.call('GETRANGE', KEYS[1], 0, 0)`, 1, "large"];
  peer.must("SETRANGE", "large", 100_000, "x");
  peer.must(...script);
  let nowMs = 1000;
  const frozenTime = replaceTime({ elapsedMs: () => (nowMs += 30) });
  try {
    peer.must(...script);
  } finally {
    replaceTime(frozenTime);
  }
  expect(peer.must("SLOWLOG", "GET").includes("\r\nGETRANGE\r\n")).toBe(isBlamed);
});
