// Tests that a node refuses a script that would see only its own shard, whichever way the script has come.
import { beforeAll, describe, expect, test } from "bun:test";
import { type EmbeddedCluster, startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { loopback, startRest } from "../../support/rest-client.ts";

type Word = string | number;
/** Resolves with the reply, or with the text of the error. */
type Ask = (name: string, ...args: Word[]) => Promise<unknown>;

const scope = fileScope();
const KEYS = Array.from({ length: 300 }, (_, i) => `key:${i}`);
const REFUSAL = /ERR a script runs on one shard, so its \w+ would miss the others: /;
/** No search of its source can find the command. */
const CALL = "return redis.call(unpack(ARGV))";
const COUNT = "return #redis.call('KEYS', '*')";
const LIBRARY = `#!lua name=own\nredis.register_function('count', function() ${COUNT} end)`;
let cluster: EmbeddedCluster;

async function connect(port: number): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

beforeAll(async () => {
  const users = { narrow: "on >secret ~* +eval +keys" };
  cluster = await startCluster({
    masters: 3,
    replicas: 0,
    users,
    config: { "cluster-pinned-databases": "yes" },
  });
  scope.defer(() => cluster.stop());
  await cluster.command("MSET", ...[...KEYS, "{a}1"].flatMap((key) => [key, 1]));
  await cluster.command("FUNCTION", "LOAD", LIBRARY);
});

const ENTRANCES: Record<string, () => Promise<Ask>> = {
  "command()":
    async () =>
    (name, ...args) =>
      cluster.command(name, ...args).catch(String),
  "the proxy": async () => {
    const client = await connect((await cluster.proxy()).port);
    return (...request) => client.ask(...request);
  },
  "the HTTP API": async () => {
    const rest = await startRest(scope, loopback(cluster.ports[0]!));
    return (...request) => rest.must(...request).catch(String);
  },
};

describe.each(Object.keys(ENTRANCES))("through %s", (name) => {
  let ask: Ask;
  beforeAll(async () => void (ask = await ENTRANCES[name]!()));

  test("a script or function that covers the keyspace is refused, and changes nothing", async () => {
    for (const call of ["KEYS *", "SCAN 0", "SCAN 0 MATCH k*", "DBSIZE", "RANDOMKEY", "FLUSHDB", "FLUSHALL"])
      for (const keys of [[0], [1, "a"]])
        expect(await ask("EVAL", CALL, ...keys, ...call.split(" "))).toMatch(REFUSAL);
    expect(await ask("EVAL", CALL, 0, "INFO", "keyspace")).toMatch(REFUSAL);
    expect(await ask("EVAL", CALL, 0, "INFO", "server")).toContain("redis_version");
    expect(await ask("FCALL", "count", 0)).toMatch(REFUSAL);
    const deletion = "for _, key in ipairs(redis.call('KEYS', 'key:*')) do redis.call('DEL', key) end";
    expect(await ask("EVAL", deletion, 0)).toMatch(REFUSAL);
    expect(await ask("DBSIZE")).toBe(KEYS.length + 1);
  });

  test("a script cannot catch the refusal", async () => {
    for (const script of [
      "return #redis.pcall('KEYS', '*')",
      "pcall(redis.call, 'DBSIZE') redis.pcall('DEL', KEYS[1]) return 0",
      "repeat until redis.pcall('SCAN', 0)[1] == '0'",
    ])
      expect(await ask("EVAL", script, 1, "{a}1")).toMatch(REFUSAL);
    expect(await ask("GET", "{a}1")).toBe("1");
  });

  test("a script with a whole answer runs", async () => {
    expect(await ask("EVAL", `if ARGV[1] then ${COUNT} end return 7`, 0)).toBe(7);
    expect(await ask("EVAL", CALL, 1, "a", "KEYS", "{a}*")).toEqual(["{a}1"]);
    expect(await ask("EVAL", CALL, 1, "a", "SCAN", 0, "MATCH", "{a}*", "COUNT", 999)).toEqual([
      "0",
      ["{a}1"],
    ]);
    expect(await ask("EVAL", CALL, 1, "b", "KEYS", "{a}*")).toMatch(REFUSAL);
  });
});

test("a script is refused inside MULTI, with and without WATCH", async () => {
  const client = await connect((await cluster.proxy()).port);
  for (const first of [["PING"], ["WATCH", "a"]]) {
    await client.mustAll([first, ["MULTI"], ["EVAL", COUNT, 1, "a"], ["GET", "{a}1"]]);
    expect(await client.ask("EXEC")).toEqual([expect.stringMatching(REFUSAL), "1"]);
  }
});

test("a script on a pinned database is refused only if it needs the other shards", async () => {
  const client = await connect((await cluster.proxy()).port);
  await client.mustAll([
    ["SELECT", 1],
    ["SET", "own", 1],
  ]);
  const pinned: Ask = (name, ...args) => cluster.commandIn(1, name, ...args).catch(String);
  for (const ask of [pinned, client.ask.bind(client)]) {
    expect(await ask("EVAL", CALL, 0, "FLUSHALL")).toMatch(REFUSAL);
    expect(await ask("EVAL", `redis.call('SELECT', 0) ${COUNT}`, 0)).toMatch(REFUSAL);
    expect(await ask("EVAL", CALL, 0, "SWAPDB", 1, 1)).toBe("OK");
    expect(await ask("EVAL", COUNT, 0)).toBe(1);
  }
  await client.ok("MULTI");
  expect(await client.ask("SELECT", 0)).toMatch(/ERR/);
});

test("command() counts each key once while a slot changes its owner", async () => {
  await using pair = await startCluster({ masters: 2, replicas: 0 });
  await pair.command("SET", "b", 1);
  const [first, second] = pair.nodes;
  pair.delay(second!, first!, 50);
  const counts = new Set<unknown>();
  // The source shows the keys for one more event-loop iteration, which a single move rarely reveals.
  for (let round = 0; round < 30; round++) {
    const move = { isDone: false };
    const moved = pair
      .reshard({ slots: [{ start: 3300, end: 3300 }], to: round % 2 === 0 ? second! : first! })
      .finally(() => (move.isDone = true));
    while (!move.isDone) {
      counts.add(await pair.command("DBSIZE"));
      await new Promise(setImmediate);
    }
    await moved;
  }
  expect([...counts]).toEqual([1]);
});

test("the node checks the scripts of a user that may not run CLIENT", async () => {
  const settings = { cluster: [`127.0.0.1:${cluster.ports[0]}`] };
  await cluster.command("ACL", "SETUSER", "narrow", "+cluster|slots");
  const proxy = await startInProcessProxy(scope, { ...settings, redis_user: "narrow", redis_auth: "secret" });
  const client = await proxy.connect();
  await client.ok("AUTH", "secret");
  expect(await client.ask("EVAL", CALL, 0, "KEYS", "*")).toMatch(REFUSAL);
});

test("a node's own clients see its keys", async () => {
  expect(await (await connect(cluster.ports[0]!)).ask("EVAL", COUNT, 0)).toBeNumber();
  expect(await cluster.nodes[0]!.command("EVAL", COUNT, 0)).toBeNumber();
});

test("a cluster with one shard has the whole answer, until it grows", async () => {
  await using single = await startCluster({ masters: 1, replicas: 1 });
  const client = await connect((await single.proxy()).port);
  await client.ok("MSET", "a", 1, "b", 1);
  const target = await single.addNode();
  expect([await client.ask("EVAL", COUNT, 0), await single.command("EVAL", COUNT, 0)]).toEqual([2, 2]);
  await single.reshard({ slots: [{ start: 3300, end: 3300 }], to: target });
  expect(await client.ask("EVAL", COUNT, 0)).toMatch(REFUSAL);
});

test("independent shards refuse what the pool's hash tag does not confine", async () => {
  await using first = await startServer();
  await using second = await startServer();
  const servers = [first, second].map(({ port }) => `127.0.0.1:${port}:1`);
  const open = async (settings: object): Promise<Client> =>
    (await startInProcessProxy(scope, { servers, ...settings })).connect();
  const [tagged, untagged] = [await open({ hash_tag: "{}" }), await open({})];
  await tagged.mustAll([
    ["RPUSH", "{a}", 1],
    ["SET", "{a}1", "value"],
  ]);
  const run = (client: Client, call: string): Promise<unknown> =>
    client.ask("EVAL", CALL, 1, "{a}", ...call.split(" "));
  expect(await run(tagged, "KEYS {a}1*")).toEqual(["{a}1"]);
  expect(await run(tagged, "SORT {a} GET # GET {a}*")).toEqual(["1", "value"]);
  for (const call of ["KEYS {b}*", "SORT {a} BY *", "SORT {a} GET {b}*", "SWAPDB 0 1"])
    expect(await run(tagged, call)).toMatch(REFUSAL);
  expect(await run(untagged, "KEYS {a}*")).toMatch(REFUSAL);
  expect(await run(await open({ servers: servers.slice(1) }), "DBSIZE")).toBeNumber();
});

test("independent shards refuse an undeclared key that may belong to another shard", async () => {
  await using first = await startServer();
  await using second = await startServer();
  const servers = [first, second].map(({ port }) => `127.0.0.1:${port}:1`);
  // The second call of a command takes another path than the first.
  const script = "redis.call('SET', KEYS[1], 1) return redis.call('SET', ARGV[1], 1)";
  const isRefused = async (settings: object, keys: readonly string[]): Promise<boolean[]> => {
    const client = await (await startInProcessProxy(scope, { servers, ...settings })).connect();
    const replies = await Promise.all(keys.map((key) => client.ask("EVAL", script, 1, "{a}", key)));
    return replies.map((reply) => String(reply).includes("this key may belong to another"));
  };
  const keys = ["{a}", "{a}1", "{b}"];
  expect(await isRefused({ hash_tag: "{}" }, keys)).toEqual([false, false, true]);
  expect(await isRefused({}, keys)).toEqual([false, true, true]);
  for (const server of [first, second]) expect(await server.command("EXISTS", "{b}")).toBe(0);
  expect(await isRefused({ servers: servers.slice(1) }, keys)).toEqual([false, false, false]);
});
