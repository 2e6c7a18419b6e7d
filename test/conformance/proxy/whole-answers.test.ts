// Checks that the proxy never answers for one shard in place of all: a request gets the whole answer or an error.
import { beforeAll, describe, expect, onTestFinished, spyOn, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import { ShardLink } from "../../../src/proxy/upstream/link.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { slotOf } from "../../support/load/slots.ts";
import { freePorts } from "../../support/ports.ts";
import { type InProcessProxy, serverLines, startInProcessProxy } from "../../support/proxy/proxy.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
const KEYS = Array.from({ length: 20 }, (_, i) => `${i}:key`);
let shards: Server[];
let proxy: InProcessProxy;
let client: Client;

beforeAll(async () => {
  shards = await Promise.all([0, 1, 2].map(() => startRedis(scope)));
  proxy = await startInProcessProxy(scope, {
    hash: "md5",
    hash_tag: "{}",
    servers: serverLines(shards),
  });
  client = await proxy.connect();
});

/** The commands without keys that may go to a single shard. Add a command only if that answer is complete. */
const ONE_SHARD = [
  /^(time|command(\|.*)?|.*\|help)$/, // every shard has the same answer
  /^publish$/, // the proxy subscribes on the channel's shard
  /^scan$/, // the cursor continues with the other shards
];
/** One node of a cluster answers for all. */
const ONE_NODE = /^(ft\.|ts\.(m|query))/;
/** Inside MULTI, the transaction's shard runs these commands, which the proxy otherwise answers itself. */
const QUEUED = /^(ping|echo|unwatch)$/;

/** Records the requests that any proxy in this process sends to a shard, until the test ends. */
function recordRequests(): { readonly link: ShardLink; readonly text: string }[] {
  const sent: ReturnType<typeof recordRequests> = [];
  const { send } = ShardLink.prototype;
  const spy = spyOn(ShardLink.prototype, "send").mockImplementation(function (
    this: ShardLink,
    receiver,
    bytes,
    from,
    to,
  ) {
    const text = Buffer.from(bytes.subarray(from, to))
      .toString()
      .replaceAll(/[*$]\d+\r\n/g, "");
    // The proxy also polls the slot map.
    if (text !== "CLUSTER\r\nSLOTS\r\n")
      sent.push({ link: this, text: text.replaceAll("\r\n", " ").toLowerCase() });
    send.call(this, receiver, bytes, from, to);
  });
  onTestFinished(() => spy.mockRestore());
  return sent;
}

describe.each(["independent masters", "a cluster"])("in front of %s", (kind) => {
  let backend: Parameters<typeof startInProcessProxy>[1];
  beforeAll(async () => {
    if (kind !== "a cluster") {
      backend = { servers: serverLines(shards) };
      return;
    }
    const cluster = await startCluster({ masters: 3, replicas: 0 });
    scope.defer(() => cluster.stop());
    backend = { cluster: [`127.0.0.1:${cluster.ports[0]}`] };
  });

  test.each([true, false])(
    "no command without keys goes to one shard by default, fan_out: %p",
    async (fansOut) => {
      const own = await startInProcessProxy(scope, { ...backend, fan_out: fansOut });
      const pool = own.proxy.pools[0]!;
      const sent = recordRequests();
      const [single, queued] = [[] as string[], [] as string[]];
      for (const { fullName, command, subcommands } of pool.commands.table.rows) {
        const words = fullName.split("|");
        if ((command.keys ?? []).length > 0 || (subcommands.length > 0 && command.arity !== -1)) continue;
        const request = [...words, ...Array<string>(Math.abs(command.arity) - words.length).fill("0")];
        const [plain, inMulti] = await Promise.all([own.connect(), own.connect()]);
        sent.length = 0;
        void (await plain.reply(...request));
        // RANDOMKEY chooses a shard by the sizes of all.
        const start = fullName === "randomkey" ? "dbsize" : words.join(" ");
        const links = new Set(sent.filter(({ text }) => text.startsWith(start)).map(({ link }) => link));
        if (links.size > 0 && links.size < 3) single.push(fullName);
        await inMulti.ok("MULTI");
        if ((await inMulti.ask(...request)) === "QUEUED") queued.push(fullName);
        for (const each of [plain, inMulti]) each.close();
      }
      const isAllowed = (name: string): boolean => ONE_SHARD.some((pattern) => pattern.test(name));
      expect(single).toContain("time");
      expect(
        single.filter((name) => !isAllowed(name) && !(kind === "a cluster" && ONE_NODE.test(name))),
      ).toEqual([]);
      expect(queued).toContain("publish");
      expect(queued.filter((name) => name === "scan" || !(isAllowed(name) || QUEUED.test(name)))).toEqual([]);
    },
  );
});

test("in front of Redis, the proxy refuses a script without keys that covers the keyspace", async () => {
  const own = await (await startInProcessProxy(scope, { servers: serverLines(shards) })).connect();
  const refusal =
    /^-ERR a script without keys runs on one shard, so its (KEYS|DBSIZE|SCAN|FLUSHALL|RANDOMKEY) /;
  for (const call of ["'keys', '*'", '"DBSIZE"', " 'scan', 0", "'flushall'", "'randomkey'"]) {
    const script = `return redis.call(${call})`;
    expect(await own.ask("EVAL", script, 0)).toMatch(refusal);
    expect(await own.ask("EVALSHA", await own.text("SCRIPT", "LOAD", script), 0)).toMatch(refusal);
    await own.ok("MULTI");
    expect(await own.ask("EVAL_RO", script, 0)).toMatch(refusal);
    expect(await own.ask("EXEC")).toStartWith("-EXECABORT");
  }
  expect(await own.ask("EVAL", "return redis.call('keys', '{a}*')", 1, "{a}")).toEqual([]);
  const harmless = `-- redis.call('keys')\nlocal text = "redis.call('keys')" return #redis.call('time')`;
  expect(await own.ask("EVAL", harmless, 0)).toBe(2);
});

test("in front of Redis, the proxy refuses a script whose source names a key of another shard", async () => {
  const own = await (await startInProcessProxy(scope, { servers: serverLines(shards) })).connect();
  await own.ok("MSET", ...KEYS.flatMap((key) => [key, key]));
  for (const scriptFor of [
    (key: string) => `return redis.call('get', '${key}')`,
    () => `return redis.pcall("GET", ARGV[1])`,
    (key: string) => `return redis.call('get', ARGV[2] .. "${key.slice(1)}")`,
  ]) {
    const outcomes = new Set<unknown>();
    for (const key of KEYS) {
      const [script, args] = [scriptFor(key), [1, KEYS[0]!, key, key[0]!]];
      const reply = await own.ask("EVAL", script, ...args);
      expect(await own.ask("EVALSHA", await own.text("SCRIPT", "LOAD", script), ...args)).toBe(reply);
      outcomes.add(reply === key ? "found" : String(reply).slice(0, 32));
    }
    expect(outcomes).toEqual(new Set(["found", "-ERR a script runs on one shard,"]));
  }
  for (const key of KEYS)
    expect(await own.ask("EVAL", "return redis.call('echo', ARGV[1])", 1, KEYS[0]!, key)).toBe(key);
  const withOptionalKey =
    "if ARGV[1] ~= '' then redis.call('del', ARGV[1]) end return redis.call('get', KEYS[1])";
  for (const key of KEYS) expect(await own.ask("EVAL", withOptionalKey, 1, key, "")).toBe(key);
});

test("in front of Redis, no number of other scripts lets EVALSHA escape the check", async () => {
  const own = await (await startInProcessProxy(scope, { servers: serverLines(shards) })).connect();
  const scripts = Array.from({ length: 10_002 }, (_, i) => `return redis.call('dbsize') + ${i}`);
  const digests = await Promise.all(scripts.map((script) => own.text("SCRIPT", "LOAD", script)));
  expect(await own.ask("EVALSHA", digests.at(-1)!, 0)).toStartWith("-ERR a script without keys");
  expect(await own.ask("EVALSHA", digests[0]!, 0)).toStartWith("-NOSCRIPT");
  expect(await own.ask("EVALSHA", await own.text("SCRIPT", "LOAD", "return 7"), 0)).toBe(7);
});

test("in front of Redis, generated scripts displace no loaded script, and SCRIPT EXISTS agrees with EVALSHA", async () => {
  const own = await (await startInProcessProxy(scope, { servers: serverLines(shards) })).connect();
  const loaded = await own.text("SCRIPT", "LOAD", "return 8");
  const foreign = await client.text("SCRIPT", "LOAD", "return 9");
  await Promise.all(
    Array.from({ length: 10_002 }, (_, i) => own.ask("EVAL", `return redis.call('get', 'k${i}')`, 0)),
  );
  expect(await own.ask("EVALSHA", loaded, 0)).toBe(8);
  expect(await own.ask("EVALSHA", foreign, 0)).toStartWith("-NOSCRIPT");
  expect(await own.ask("SCRIPT", "EXISTS", foreign, loaded.toUpperCase())).toEqual([0, 1]);
});

test("a script that the proxy would refuse gets the error of an unreachable shard", async () => {
  const servers = (await freePorts(2)).map((port) => `127.0.0.1:${port}:1`);
  const own = await (await startInProcessProxy(scope, { servers })).connect();
  expect(await own.ask("EVAL", "return redis.call('dbsize')", 0)).toStartWith("-ERR shard ");
});

test("a script without keys runs unchecked on a single shard", async () => {
  const single = await startInProcessProxy(scope, { servers: serverLines(shards.slice(0, 1)) });
  expect(await (await single.connect()).ask("EVAL", "return redis.call('dbsize')", 0)).toBeNumber();
});

test("SORT is refused if a pattern may name a key on another shard", async () => {
  const refusal = /^-CROSSSLOT the key of SORT and the keys of its patterns belong to different shards/;
  await client.must("RPUSH", "{s}list", ...KEYS);
  await client.ok("MSET", ...KEYS.flatMap((key, i) => [key, -i, `{s}${key}`, -i]));
  expect(await client.ask("SORT", "{s}list", "BY", "*")).toMatch(refusal);
  expect(await client.ask("SORT_RO", "{s}list", "ALPHA", "GET", "#", "GET", "*->field")).toMatch(refusal);
  expect(await client.ask("SORT", "{s}list", "BY", "{s}*")).toEqual(KEYS.toReversed());
  expect(await client.ask("SORT", "{s}list", "BY", "nosort", "GET", "#")).toEqual(KEYS);
  await client.mustAll([["MULTI"], ["SORT", "{s}list", "BY", "{s}*"]]);
  expect(await client.ask("SORT", "{s}list", "BY", "*")).toMatch(refusal);
  await client.ok("DISCARD");
});

test("CROSSSLOT names shards or slots, and suggests a hash tag", async () => {
  const cluster = await startCluster({ masters: 3, replicas: 0 });
  scope.defer(() => cluster.stop());
  const errorOf = async (settings: Parameters<typeof startInProcessProxy>[1], ...request: string[]) =>
    (await (await startInProcessProxy(scope, settings)).connect()).ask(...request);
  expect(cluster.ownerOf("b")).toBe(cluster.ownerOf("f"));
  expect(await errorOf({ cluster: [`127.0.0.1:${cluster.ports[0]}`] }, "RENAME", "b", "f")).toBe(
    "-CROSSSLOT the keys 'b' and 'f' belong to different slots: give them the same {hash tag}, or use a pinned database: set cluster-pinned-databases yes on slotmesh nodes, and end the URL with /1",
  );
  const settings = { hash: "md5", servers: serverLines(shards) };
  expect(await errorOf({ ...settings, hash_tag: "<>" }, "SUNION", ...KEYS)).toEndWith(
    "different shards: give them the same <hash tag>",
  );
  expect(await errorOf(settings, "SUNION", ...KEYS)).toContain("different shards: set 'hash_tag'");
});

test("a command for all shards includes a master that has just received its first slot", async () => {
  const cluster = await startCluster({ masters: 2, replicas: 0 });
  scope.defer(() => cluster.stop());
  const settings = { cluster: [`127.0.0.1:${cluster.ports[0]}`], fan_out: true };
  const target = await cluster.addNode();
  const clients = await Promise.all(
    [0, 1, 2, 3].map(async () => (await startInProcessProxy(scope, settings)).connect()),
  );
  await clients[0]!.ok("SET", "k", 1);
  await cluster.reshard({ slots: [{ start: slotOf("k"), end: slotOf("k") }], to: target });
  expect(await clients[0]!.ask("KEYS", "*")).toEqual(["k"]);
  expect(await clients[1]!.ask("RANDOMKEY")).toBe("k");
  const sha = await clients[2]!.text("SCRIPT", "LOAD", "return 1");
  expect(await clients[2]!.ask("EVALSHA", sha, 1, "k")).toBe(1);
  await clients[3]!.ok("FLUSHALL");
  expect(await target.command("DBSIZE")).toBe(0);
});
