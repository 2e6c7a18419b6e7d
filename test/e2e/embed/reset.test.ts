// Tests `reset()` on an embedded cluster. Whatever a previous test did, `reset()` must restore the state of a
// freshly started cluster.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { type ClusterMember, type EmbeddedCluster, startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { ask, Client, must } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const LIBRARY = "#!lua name=l\nredis.register_function('f', function() return 1 end)";

async function connect({ port }: ClusterMember): Promise<Client> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  return client;
}

const untilBlocked = ({ port }: ClusterMember): Promise<unknown> =>
  eventually(async () => (await info(port, "clients"))["blocked_clients"] === "1");

async function describeNode(node: ClusterMember): Promise<unknown> {
  const { db0 } = await info(node.port, "keyspace");
  const view = String(await ask(node, "CLUSTER", "NODES")).trim();
  return {
    ...node,
    db0,
    functions: await ask(node, "FUNCTION", "LIST"),
    config: await ask(node, "CONFIG", "GET", "*"),
    knownNodes: view.split("\n").length,
  };
}

const describeAll = ({ nodes }: EmbeddedCluster): Promise<unknown> => Promise.all(nodes.map(describeNode));

describe("a master with a replica", () => {
  let cluster: EmbeddedCluster;
  let master: ClusterMember;
  let replica: ClusterMember;
  let fresh: unknown;

  beforeAll(async () => {
    const config = { maxmemory: "1gb", "busy-reply-threshold": 10, "enable-debug-command": true };
    cluster = await startCluster({ masters: 1, config });
    [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
    fresh = await describeAll(cluster);
  });

  afterAll(() => cluster.stop());

  async function expectFreshAfterReset(): Promise<void> {
    await cluster.reset();
    expect(await describeAll(cluster)).toEqual(fresh);
    expect(await ask(master, "SET", "key", "value")).toBe("OK");
    await cluster.until("ok");
    expect(await ask(replica, "DBSIZE")).toBe(1);
  }

  test.each([
    [["FUNCTION", "LOAD", LIBRARY]],
    [["CONFIG", "SET", "maxmemory", "1", "notify-keyspace-events", "KEA", "save", "1 1"]],
    [["CONFIG", "SET", "min-replicas-to-write", "3"]],
    [["CONFIG", "SET", "requirepass", "secret", "masterauth", "other"]],
    [["CONFIG", "SET", "maxclients", "1"]],
    [["CONFIG", "SET", "appendonly", "yes", "cluster-write-acks", "1"]],
    [["CLIENT", "PAUSE", "3600000"]],
  ])("%j is undone, and idle clients stay connected", async (request) => {
    const clients = await Promise.all(cluster.nodes.map(connect));
    expect(await clients[0]!.ask("SET", "key", "value")).toBe("OK");
    const [reply] = await Promise.all(clients.map((client) => client.ask(...request)));
    expect(String(reply)).not.toStartWith("-");
    await expectFreshAfterReset();
    for (const client of clients) expect(await client.ask("PING")).toBe("PONG");
  });

  test.each([
    [["SUBSCRIBE", "channel"]],
    [["PSUBSCRIBE", "*"]],
    [["SSUBSCRIBE", "channel"]],
    [["MULTI"]],
    [["WATCH", "key"]],
    [["MONITOR"]],
    [["CLIENT", "TRACKING", "ON"]],
    [["PSYNC", "?", "-1"]],
  ])("a client in %j is disconnected", async (request) => {
    const client = await connect(master);
    client.write(`${request.join(" ")}\r\n`);
    await eventually(() => client.received.length > 0);
    await expectFreshAfterReset();
    await client.closed;
  });

  test("hot key tracking is stopped and discarded", async () => {
    expect(await ask(master, "HOTKEYS", "START", "METRICS", "1", "CPU")).toBe("OK");
    await cluster.reset();
    expect([await ask(master, "HOTKEYS", "STOP"), await ask(master, "HOTKEYS", "GET")]).toEqual([null, null]);
  });

  test("the slow log, statistics and DEBUG switches are reset", async () => {
    await must(master, "CONFIG", "SET", "slowlog-log-slower-than", "0", "latency-monitor-threshold", "1");
    await must(master, "DEBUG", "SLEEP", "0.005");
    await must(master, "DEBUG", "SET-ACTIVE-EXPIRE", "0");
    expect(await ask(master, "LPUSH", "key")).toStartWith("-ERR wrong number");
    await cluster.reset();
    expect(await info(master.port, "commandstats")).not.toHaveProperty("cmdstat_debug");
    expect(await info(master.port, "errorstats")).toEqual({});
    expect(JSON.stringify(await ask(master, "SLOWLOG", "GET"))).not.toContain("DEBUG");
    expect(await ask(master, "LATENCY", "LATEST")).toEqual([]);
    await must(master, "SET", "key", "value", "PX", "1");
    await eventually(async () => (await ask(master, "DBSIZE")) === 0);
  });

  // A reset makes blocked commands time out. Closing their connections would not be enough, because client
  // libraries reconnect and send the command again.
  test.each([false, true])("blocked commands time out (nodes restart: %p)", async (isRestarted) => {
    const client = await connect(master);
    await client.must("DEL", "jobs");
    client.write("BLPOP jobs 0\r\nBLPOP jobs 0\r\n");
    await untilBlocked(master);
    if (isRestarted) await replica.kill();
    await cluster.reset();
    for (const _ of [1, 2]) expect((await client.read()).raw.toString()).toBe("*-1\r\n");
    await must(master, "RPUSH", "jobs", "job");
    expect(await ask(master, "LLEN", "jobs")).toBe(1);
  });

  test("a script that has written and never ends is stopped, and its client gets an error", async () => {
    const client = await connect(master);
    const reply = client.ask("EVAL", "redis.call('SET', 'key', 1) while true do end", 0);
    await eventually(async () => String(await ask(master, "PING")).startsWith("-BUSY"));
    await expectFreshAfterReset();
    expect(await reply).toBe("-ERR the cluster was reset");
  });

  test("an RDB file saved before the reset does not restore keys at a later restart", async () => {
    await must(master, "SAVE");
    await cluster.reset();
    await master.restart();
    expect(await ask(master, "DBSIZE")).toBe(0);
    await cluster.until("ok");
  });

  test.each<[string, () => unknown]>([
    ["CLUSTER FORGET", () => ask(master, "CLUSTER", "FORGET", replica.id)],
    ["CLUSTER RESET HARD", () => ask(replica, "CLUSTER", "RESET", "HARD")],
    ["CLUSTER DELSLOTS on a replica", () => ask(replica, "CLUSTER", "DELSLOTS", "0")],
    ["a change of port", async () => ask(master, "CONFIG", "SET", "port", String(await freePortRun(1)))],
    ["a partition and a pause", () => [cluster.partition([master], ["clients"]), replica.pause()]],
    ["a corrupt RDB file", () => master.kill().then(() => writeFileSync(`${master.dir}/dump.rdb`, "x"))],
    ["a restart in progress", () => void master.restart().catch(() => {})],
    ["addNode in progress", () => void cluster.addNode().catch(() => {})],
  ])("a reset succeeds after %s", async (_, change) => {
    await change();
    await expectFreshAfterReset();
  });
});

test.each([{ "min-replicas-to-write": 3 }, { "rename-command": ["FLUSHALL", ""] }])(
  "keys are deleted although %j refuses FLUSHALL",
  async (config) => {
    const options = { masters: 1, dir: tempDir(scope), port: await freePortRun(2) };
    {
      await using first = await startCluster(options);
      await first.fill(10);
    }
    await using cluster = await startCluster({ ...options, config });
    expect(await ask(cluster.nodes[0]!, "DBSIZE")).toBe(10);
    await cluster.reset();
    for (const node of cluster.nodes) expect(await ask(node, "DBSIZE")).toBe(0);
  },
);

test("a blocked command gets its reply during a reset that restarts nodes, even with appendfsync always", async () => {
  await using cluster = await startCluster({
    masters: 1,
    config: { appendonly: true, appendfsync: "always" },
  });
  const [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
  const popped = (await connect(master)).ask("BLPOP", "jobs", 0);
  await untilBlocked(master);
  await replica.kill();
  await cluster.reset();
  expect(await popped).toBeNull();
});

test("a reset removes the data and the added nodes from a persistent dir", async () => {
  const dir = tempDir(scope);
  const options = { masters: 1, replicas: 0, dir, config: { appendonly: true } };
  for (const isRestarted of [false, true]) {
    await using cluster = await startCluster(options);
    const [node] = cluster.nodes as [ClusterMember];
    await must(node, "FUNCTION", "LOAD", LIBRARY);
    await cluster.fill(10);
    const added = isRestarted ? await cluster.addNode() : undefined;
    await cluster.reset();
    await node.restart();
    expect([await ask(node, "DBSIZE"), await ask(node, "FUNCTION", "LIST")]).toEqual([0, []]);
    if (added !== undefined) await expect(added.restart()).rejects.toThrow("has been stopped permanently");
  }
  expect(readdirSync(dir)).toEqual(["node-1"]);
});
