// Tests fault injection for embedded nodes (`kill`, `stop`, `restart`, `pause`, `failOn`, `slowOn`), as
// observed by clients and by the other nodes.
import { afterEach, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync } from "node:fs";
import { setImmediate } from "node:timers/promises";
import { Cluster, Redis } from "ioredis";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import type { NodeHandle, ClusterMember, EmbeddedCluster } from "../../../src/embed/index.ts";
import { testUnderOtherRuntimes } from "../../support/embed/other-runtimes.ts";
import { ask, Client, must } from "../../support/client.ts";
import { clusterInfo, untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { IS_LONG_RUN, longTest, repetitions } from "../../support/repetitions.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const HOUR_MS = 3_600_000;
const running: { stop(): unknown }[] = [];

afterEach(async () => {
  for (const each of running.splice(0).toReversed()) await each.stop();
});

async function started<T extends { stop(): unknown }>(starting: Promise<T>): Promise<T> {
  const each = await starting;
  running.push(each);
  return each;
}

function clientOf({ host, ports }: EmbeddedCluster): Cluster {
  const nodes = ports.map((port) => ({ host, port }));
  const redisOptions = { maxRetriesPerRequest: null };
  const client = new Cluster(nodes, { redisOptions, maxRedirections: 1000 }); // enough retries to outlast a failover
  client.on("error", () => {}); // connection errors are expected when nodes stop
  running.push({ stop: () => client.disconnect() });
  return client;
}

/** Waits until a node other than `lost` owns the key, and returns that node. */
async function untilNewOwner(
  cluster: EmbeddedCluster,
  key: string,
  lost: ClusterMember,
): Promise<ClusterMember> {
  const owner = (): ClusterMember | undefined => {
    try {
      return cluster.ownerOf(key);
    } catch {
      return undefined;
    }
  };
  const isReplaced = (): boolean => ![undefined, lost].includes(owner());
  await eventually(isReplaced, `the master on port ${lost.port} is replaced`);
  return cluster.ownerOf(key);
}

/** Waits until CLIENT LIST shows a client whose last command is `command`. */
async function untilReceived(node: NodeHandle, command: string): Promise<void> {
  const isReceived = async (): Promise<boolean> =>
    String(await ask(node, "CLIENT", "LIST")).includes(`cmd=${command}`);
  await eventually(isReceived, `the node has received ${command}`);
}

test("a master that is killed right after the start is failed over", async () => {
  const cluster = await started(startCluster());
  const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
  await master.kill();
  expect(await untilNewOwner(cluster, "key", master)).toBe(replica);
});

test("a killed master is failed over, clients continue, and it rejoins as a replica", async () => {
  const cluster = await started(startCluster({ config: { "cluster-fast-fail": true } }));
  const client = clientOf(cluster);
  await client.set("key", "before");
  const master = cluster.ownerOf("key");
  const watcher = await Client.open(master.port);
  const replica = cluster.replicaOf("key")!;
  await eventually(async () => (await ask(replica, "DBSIZE")) === 1, "the replica has the key");
  const { id } = master;
  await master.kill();
  await watcher.untilClosed();
  expect(await client.get("key")).toBe("before"); // waits for the failover
  await client.set("key", "after");
  expect(await untilNewOwner(cluster, "key", master)).toBe(replica);
  await master.restart();
  await eventually(
    () => master.masterPort === replica.port,
    "the former master replicates from the promoted replica",
  );
  expect(master.id).toBe(id);
  await untilAgreed([...cluster.ports]);
  expect(await client.get("key")).toBe("after");
});

test("without an AOF, a killed node keeps only its saved data, and a stopped node keeps all writes", async () => {
  const cluster = await started(
    startCluster({ masters: 1, replicas: 0, config: { save: [3600, 1], appendonly: false } }),
  );
  const [node] = cluster.nodes;
  const { id, slots } = node!;
  const isUp = async (): Promise<boolean> => (await clusterInfo(node!.port))["cluster_state"] === "ok";
  await must(node!, "SET", "key", "saved");
  await must(node!, "SAVE");
  await must(node!, "SET", "key", "not saved");
  await node!.kill();
  await node!.restart();
  expect([node!.id, node!.slots]).toEqual([id, slots]);
  await eventually(isUp, "the cluster is up");
  expect(await ask(node!, "GET", "key")).toBe("saved");
  await must(node!, "SET", "key", "saved on shutdown");
  await node!.restart(); // a restart first shuts the node down cleanly, which saves the data
  await eventually(isUp, "the cluster is up");
  expect(await ask(node!, "GET", "key")).toBe("saved on shutdown");
});

test("a killed server with appendonly keeps every acknowledged write", async () => {
  const server = await started(startServer({ config: { appendonly: true } }));
  for (let count = 1; count <= repetitions(3, 10); count++) {
    expect(await ask(server, "INCR", "count")).toBe(count);
    await server.kill();
    await server.restart();
  }
});

test("a paused master is failed over, and becomes a replica when it resumes", async () => {
  const cluster = await started(startCluster());
  const client = clientOf(cluster);
  await client.set("key", "before");
  const master = cluster.ownerOf("key");
  const replica = cluster.replicaOf("key")!;
  await eventually(async () => (await ask(replica, "DBSIZE")) === 1, "the replica has the key");
  const late = await Client.open(master.port);
  master.pause();
  const answer = late.ask("SET", "key", "lost");
  await cluster.clock.advance(30_000); // a short node timeout would also fail over healthy masters on a busy machine
  expect(await untilNewOwner(cluster, "key", master)).toBe(replica);
  expect(master.role).toBe("master"); // the paused master has not learned about the failover yet
  await eventually(() => must(replica, "SET", "key", "after")); // a stall can take the cluster down briefly
  master.resume();
  await eventually(
    () => master.masterPort === replica.port,
    "the former master replicates from the promoted replica",
  );
  await answer;
  late.close();
  await untilAgreed([...cluster.ports]);
  expect(cluster.nodes.filter(({ role }) => role === "master").length).toBe(3);
  expect(await client.get("key")).toBe("after");
});

describe("a server", () => {
  test("that resumes replies in order to all requests sent during the pause", async () => {
    const server = await started(startServer());
    const before = await Client.open(server.port);
    await before.ok("SET", "soon gone", "1", "PX", "50");
    server.pause();
    server.pause();
    const pending = Array.from({ length: 1000 }, () => before.ask("INCR", "count"));
    const during = await Client.open(server.port); // the kernel still accepts connections
    const other = during.ask("PING");
    const isAnswered = Promise.race([...pending, other]).then(() => true);
    expect(await Promise.race([isAnswered, Bun.sleep(100)])).toBeUndefined();
    server.resume();
    server.resume();
    expect(await Promise.all(pending)).toEqual(Array.from({ length: 1000 }, (_, i) => i + 1));
    expect(await other).toBe("PONG");
    expect(await before.ask("EXISTS", "soon gone")).toBe(0);
    before.close();
    during.close();
  });

  test("that cannot save its data still stops, and restart() rejects", async () => {
    const server = await started(startServer({ config: { save: [3600, 1] } }));
    mkdirSync(`${server.dir}/dump.rdb`);
    await must(server, "SET", "key", "value");
    await expect(server.restart()).rejects.toThrow(`the data in ${server.dir} could not be saved`);
    await expect(Client.open(server.port)).rejects.toThrow();
  });

  test("whose port is taken fails to restart, and restarts once the port is free", async () => {
    const server = await started(startServer());
    await server.kill();
    const other = await started(startServer({ port: server.port }));
    await expect(server.restart()).rejects.toThrow(/Address already in use/);
    await other.stop();
    await server.restart();
    expect(await ask(server, "PING")).toBe("PONG");
  });

  test("accepts kill, pause, resume, stop and restart in any order, and repeatedly", async () => {
    const server = await startServer({ config: { save: [3600, 1] } });
    const { dir, port } = server;
    server.pause();
    await server.kill();
    await server.kill();
    expect(() => server.pause()).toThrow(`the node on port ${port} is not running`);
    server.resume();
    await Promise.all([server.restart(), server.restart()]);
    expect(await ask(server, "PING")).toBe("PONG");
    server.pause();
    await Promise.all([server.stop(), server.stop(), server.restart()]);
    expect(await ask(server, "PING")).toBe("PONG");
    await server.stop();
    await server.stop();
    expect(existsSync(dir)).toBe(false);
  });
});

describe("failOn and slowOn", () => {
  test("failOn fails only requests that match the command and key, up to `times`", async () => {
    const server = await started(startServer());
    const client = await Client.open(server.port);
    await client.ok("MSET", "user:1", "a", "other", "b");
    const error = "TRYAGAIN Multiple keys request during rehashing of slot";
    server.failOn({ command: "get", key: /^user:/, error, times: 2 });
    server.failOn({ command: "DEL", error });
    expect(await client.ask("GET", "other")).toBe("b");
    expect(await client.ask("STRLEN", "user:1")).toBe(1);
    expect(await client.ask("GET", "user:1")).toBe(`-${error}`);
    expect(await client.ask("GET", "user:1")).toBe(`-${error}`);
    expect(await client.ask("GET", "user:1")).toBe("a");
    for (const key of ["user:1", "other"]) expect(await client.ask("DEL", key)).toBe(`-${error}`);
    expect(() => server.failOn({ command: "gte", error })).toThrow("unknown command 'gte'");
    expect(() => server.failOn({ command: "get", error, times: 0 })).toThrow("not 0");
    expect(() => server.slowOn({ command: "get", ms: -1 })).toThrow("not -1");
    server.failOn({ command: "config", error });
    expect(await client.ask("CONFIG", "GET", "save")).toBe(`-${error}`);
    await server.restart();
    expect(await ask(server, "DEL", "other")).toBe(1);
    client.close();
  });

  test("slowOn delays the client's later requests too, but not other clients", async () => {
    const server = await started(startServer());
    const [slow, other] = await Promise.all([Client.open(server.port), Client.open(server.port)]);
    server.slowOn({ command: "incr", key: "count", ms: 200, times: 2 });
    const startedAtMs = performance.now();
    const replies = Promise.all([1, 2, 3].map(() => slow.ask("INCR", "count")));
    expect(await Promise.race([replies, other.ask("INCR", "another")])).toBe(1);
    await other.ok("CLIENT", "PAUSE", "1", "ALL"); // the end of this pause must not release the delayed request
    expect(await replies).toEqual([1, 2, 3]);
    expect(performance.now() - startedAtMs).toBeGreaterThanOrEqual(398);
    expect(await slow.ask("INCR", "count")).toBe(4);
    slow.close();
    other.close();
  });

  test("a delayed request is not delayed again after CLIENT PAUSE has postponed it", async () => {
    const server = await started(startServer());
    const [slow, other] = await Promise.all([Client.open(server.port), Client.open(server.port)]);
    server.slowOn({ command: "incr", ms: HOUR_MS });
    const reply = slow.ask("INCR", "count");
    await untilReceived(server, "incr");
    await other.ok("CLIENT", "PAUSE", String(3 * HOUR_MS), "WRITE");
    await server.clock.advance(2 * HOUR_MS);
    await other.ok("CLIENT", "UNPAUSE");
    expect(await reply).toBe(1);
    slow.close();
    other.close();
  });

  test("reset() removes all injected faults and releases delayed requests", async () => {
    const cluster = await started(startCluster({ masters: 1, replicas: 0 }));
    const [node] = cluster.nodes;
    node!.failOn({ command: "get", error: "ERR no" });
    expect(await ask(node!, "GET", "key")).toBe("-ERR no");
    node!.slowOn({ command: "set", ms: HOUR_MS });
    const client = await Client.open(node!.port);
    const late = client.ask("SET", "key", "value");
    await untilReceived(node!, "set");
    expect(await ask(node!, "CLIENT", "PAUSE", String(HOUR_MS))).toBe("OK");
    await cluster.reset();
    expect(await late).toBe("OK");
    client.close();
    expect(await ask(node!, "GET", "key")).toBeNull();
  });
});

test("failover() and fill() reject immediately on a paused node", async () => {
  const cluster = await started(startCluster({ masters: 1 }));
  const [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
  replica.pause();
  await expect(cluster.failover(replica)).rejects.toThrow(`port ${replica.port} is paused: resume it first`);
  master.pause();
  await expect(cluster.fill(1)).rejects.toThrow(`port ${master.port} is paused: resume it first`);
});

test("a server that is killed at any point during startup can be restarted", async () => {
  const server = await started(startServer());
  for (let iterations = 0, hasStarted = false; !hasStarted; iterations++) {
    // A kill while the node loads its data rejects the restart before `kill` resolves.
    const start = Promise.allSettled([server.restart().then(() => (hasStarted = true))]);
    for (let iteration = 0; iteration < iterations; iteration++) await setImmediate();
    const startedBeforeKill: boolean = hasStarted;
    await server.kill();
    await start;
    hasStarted = startedBeforeKill;
  }
  await expect(Client.open(server.port)).rejects.toThrow();
  await server.restart();
  expect(await ask(server, "PING")).toBe("PONG");
});

longTest(
  "sentinels fail over a killed master while one sentinel is down, and both rejoin after a restart",
  async () => {
    const set = await started(startSentinels({ downAfterMs: DETECTION_MS }));
    const [master] = set.masters;
    const [sentinel] = set.sentinels;
    const [replica] = master!.replicas;
    const client = new Redis({
      sentinels: [...set.sentinels],
      name: master!.name,
      maxRetriesPerRequest: null,
    });
    client.on("error", () => {});
    running.push({ stop: () => client.disconnect() });
    await client.set("key", "before");
    await Promise.all([sentinel!.kill(), master!.kill()]);
    await client.set("key", "after"); // waits for the failover
    expect(await ask(replica!, "GET", "key")).toBe("after");
    await Promise.all([sentinel!.restart(), master!.restart()]);
    const hasNewData = async (): Promise<boolean> => (await ask(master!, "GET", "key")) === "after";
    await eventually(hasNewData, "the former master has the promoted replica's data");
    const address = ["127.0.0.1", String(replica!.port)];
    const knowsNewMaster = async (): Promise<boolean> =>
      Bun.deepEquals(await ask(sentinel!, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", master!.name), address);
    await eventually(knowsNewMaster, "the restarted sentinel knows the new master");
  },
  60_000,
);

test("nodes cannot be restarted after their cluster is disposed", async () => {
  let nodes: readonly ClusterMember[];
  {
    await using cluster = await startCluster({ masters: 2, replicas: 0 });
    nodes = cluster.nodes;
    nodes[0]!.pause();
    await nodes[1]!.kill();
    void nodes[1]!.restart().catch(() => {});
  }
  for (const node of nodes) {
    await node.stop();
    await node.kill();
    node.resume();
    await expect(node.restart()).rejects.toThrow(
      `the node on port ${node.port} has been stopped permanently`,
    );
    await expect(Client.open(node.port)).rejects.toThrow();
    expect(existsSync(node.dir)).toBe(false);
  }
});

if (IS_LONG_RUN) testUnderOtherRuntimes("node faults can be injected", "broken-nodes.mjs");
