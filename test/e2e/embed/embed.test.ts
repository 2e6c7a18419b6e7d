// Tests `startServer` and `startCluster`, which run nodes in the caller's process. The nodes must be ready
// when the promise resolves, and must leave nothing behind when they stop.
import { afterEach, describe, expect, test } from "bun:test";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { startCluster, startServer, StartError, type EmbeddedCluster } from "../../../src/embed/index.ts";
import { newNodesConfs } from "../../../src/local-cluster/new-cluster.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { clusterInfo, info, nodesOf } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort, freePortRun } from "../../support/ports.ts";
import { redisCli, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const running: { stop(): Promise<void> }[] = [];

afterEach(async () => {
  for (const each of running.splice(0)) await each.stop();
});

async function started<T extends { stop(): Promise<void> }>(starting: Promise<T>): Promise<T> {
  const each = await starting;
  running.push(each);
  return each;
}

async function isReachable(port: number): Promise<boolean> {
  try {
    (await Client.open(port)).close();
    return true;
  } catch {
    return false;
  }
}

describe("startServer", () => {
  test("serves all keys on a free port, and releases its ports and directory on stop()", async () => {
    const server = await started(startServer());
    expect(await redisCli(["-c", "-p", server.port, "set", "key", "value"])).toBe("OK\n");
    expect(await redisCli(["-c", "-p", server.port, "get", "key"])).toBe("value\n");
    expect(server.ports).toEqual([server.port]);
    expect(existsSync(server.dir)).toBe(true);
    await server.stop();
    expect(existsSync(server.dir)).toBe(false);
    expect(await isReachable(server.port)).toBe(false);
    expect(await isReachable(server.port + 10_000)).toBe(false);
  });

  test("accepts a port, a directory that is kept, and string, boolean and numeric directives", async () => {
    const port = await freePort();
    const dir = tempDir(scope);
    const config = { maxmemory: "1gb", requirepass: "secret", "cluster-enabled": false, databases: 16 };
    const server = await started(startServer({ port, dir, config }));
    expect(server.port).toBe(port);
    const client = await Client.open(port, { password: "secret" });
    expect(await client.ask("CLUSTER", "MYID")).toBe("-ERR This instance has cluster support disabled");
    client.close();
    await server.stop();
    expect(existsSync(dir)).toBe(true);
  });

  test("stop() succeeds after a client has sent SHUTDOWN", async () => {
    const server = await startServer();
    const client = await Client.open(server.port);
    client.write("SHUTDOWN NOSAVE\r\n");
    await client.untilClosed();
    await server.stop();
    await server.stop();
  });

  test("several servers run side by side, each with its own keys", async () => {
    const servers = await Promise.all([1, 2, 3].map(() => started(startServer())));
    expect(new Set(servers.map(({ port }) => port)).size).toBe(3);
    for (const { port } of servers) await redisCli(["-p", port, "set", "port", port]);
    for (const { port } of servers) expect(await redisCli(["-p", port, "get", "port"])).toBe(`${port}\n`);
  });

  test("rejects a port in use and invalid configuration with the reason", async () => {
    const taken = await startRedis(scope);
    await expect(startServer({ port: taken.port })).rejects.toThrow(StartError);
    await expect(startServer({ port: taken.port })).rejects.toThrow(/Address already in use/);
    await expect(startServer({ config: { maxmemori: "1gb" } })).rejects.toThrow(/did you mean 'maxmemory'/);
    await expect(startServer({ config: { maxmemory: "much" } })).rejects.toThrow(StartError);
    await expect(startServer({ port: 60_000 })).rejects.toThrow(/port number too high: the cluster bus port/);
  });
});

/**
 * Asserts the guarantees that hold as soon as `startCluster` resolves. This function must not wait or retry.
 */
async function expectReady(cluster: EmbeddedCluster, masters: number, replicas: number): Promise<void> {
  expect(cluster.ports.length).toBe(masters * (1 + replicas));
  expect(cluster.nodes.map(({ port }) => port)).toEqual([...cluster.ports]);
  const tables = await Promise.all(cluster.ports.map((port) => nodesOf(port)));
  const topologyOf = (nodes: (typeof tables)[number]): string[] =>
    nodes.map(({ id, slots, flags }) => `${id} ${flags.includes("master")} ${slots.join()}`).toSorted();
  for (const nodes of tables) expect(topologyOf(nodes)).toEqual(topologyOf(tables[0]!));
  for (const port of cluster.ports) {
    expect(await clusterInfo(port)).toMatchObject({
      cluster_state: "ok",
      cluster_slots_ok: "16384",
      cluster_known_nodes: String(cluster.ports.length),
      cluster_size: String(masters),
    });
  }
  for (const { port, role, masterPort } of cluster.nodes) {
    if (role === "master") continue;
    expect(cluster.nodes.find((node) => node.port === masterPort)?.role).toBe("master");
    expect((await info(port, "replication"))["master_link_status"]).toBe("up");
  }
  expect(cluster.nodes.filter(({ role }) => role === "master").length).toBe(masters);
}

describe("startCluster", () => {
  test("a cluster without replicas assigns and serves all slots", async () => {
    const cluster = await started(startCluster({ masters: 3, replicas: 0 }));
    await expectReady(cluster, 3, 0);
    const [first] = cluster.ports;
    expect(await redisCli(["-c", "-p", first!, "set", "key", "value"])).toBe("OK\n");
    expect(await redisCli(["--cluster", "check", `127.0.0.1:${first}`])).toContain("All 16384 slots covered");
    const dirs = cluster.nodes.map(({ dir }) => dir);
    await cluster.stop();
    for (const dir of dirs) expect(existsSync(dir)).toBe(false);
    for (const port of cluster.ports) expect(await isReachable(port)).toBe(false);
  });

  test("a cluster of three masters with one replica each replicates writes", async () => {
    const cluster = await started(startCluster({ masters: 3, replicas: 1 }));
    await expectReady(cluster, 3, 1);
    // Even before the first write, every node must list every replica as available.
    for (const port of cluster.ports) {
      const slots = await redisCli(["-p", port, "cluster", "slots"]);
      for (const { id } of cluster.nodes) expect(slots).toContain(id);
      expect(await redisCli(["-p", port, "cluster", "shards"])).not.toContain("loading");
    }
    const [first] = cluster.ports;
    for (let i = 0; i < 20; i++) {
      expect(await redisCli(["-c", "-p", first!, "set", `key:${i}`, i])).toBe("OK\n");
    }
    const sizes = async (role: string): Promise<number> => {
      const found = cluster.nodes.filter((node) => node.role === role);
      const counts = await Promise.all(found.map(({ port }) => redisCli(["-p", port, "dbsize"])));
      return counts.reduce((sum, count) => sum + Number(count), 0);
    };
    expect(await sizes("master")).toBe(20);
    await eventually(async () => (await sizes("replica")) === 20, "the replicas have all keys");
  });

  test("a directory preserves node IDs and slots across starts, even on other ports", async () => {
    const dir = tempDir(scope);
    const first = await startCluster({ masters: 3, replicas: 0, dir });
    const identity = ({ id, slots }: (typeof first.nodes)[number]): unknown => ({ id, slots });
    const before = first.nodes.map(identity);
    await first.stop();
    const second = await started(startCluster({ masters: 3, replicas: 0, dir }));
    await expectReady(second, 3, 0);
    expect(second.nodes.map(identity)).toEqual(before);
    await expect(startCluster({ masters: 5, replicas: 0, dir })).rejects.toThrow(
      /contains a cluster of 3 nodes, but 5 were requested/,
    );
  });

  test("requirepass applies to clients, and the replica authenticates to its master", async () => {
    const cluster = await started(
      startCluster({ masters: 1, replicas: 1, config: { requirepass: "secret" } }),
    );
    const client = await Client.open(cluster.ports[0]!);
    expect(await client.ask("GET", "key")).toBe("-NOAUTH Authentication required.");
    client.close();
    expect(cluster.nodes.map(({ role }) => role)).toEqual(["master", "replica"]);
  });

  test("invalid counts are rejected, and a port in use leaves no node running", async () => {
    await expect(startCluster({ masters: 0 })).rejects.toThrow(/masters must be a whole number from 1/);
    await expect(startCluster({ replicas: 1.5 })).rejects.toThrow(/replicas must be/);
    const port = await freePortRun(2);
    await startRedis(scope, {}, { port: port + 1 });
    await expect(startCluster({ masters: 2, replicas: 0, port })).rejects.toThrow(/Address already in use/);
    expect(await isReachable(port)).toBe(false);
  });

  test("a failed start does not constrain the next cluster in the same directory", async () => {
    const dir = tempDir(scope);
    const port = await freePortRun(4);
    const other = await startRedis(scope, {}, { port: port + 3 });
    await expect(startCluster({ masters: 4, replicas: 0, port, dir })).rejects.toThrow(/already in use/);
    await other.child.stop();
    await expectReady(await started(startCluster({ masters: 2, replicas: 1, dir })), 2, 1);
  });

  test("a start that was interrupted before every nodes.conf was written starts over", async () => {
    const dir = tempDir(scope);
    const addresses = [1, 2, 3].map((port) => ({ ip: "127.0.0.1", port, otherPort: 0, busPort: port }));
    const [first] = newNodesConfs(addresses, 3, Math.random);
    mkdirSync(`${dir}/node-1`);
    writeFileSync(`${dir}/node-1/nodes.conf`, first!);
    mkdirSync(`${dir}/node-2`);
    writeFileSync(`${dir}/node-2/nodes.conf.tmp-1`, "");
    mkdirSync(`${dir}/node-3`);
    await expectReady(await started(startCluster({ masters: 3, replicas: 0, dir })), 3, 0);
  });

  test("an error reply during the start rejects with the reply itself", async () => {
    const options = { masters: 1, replicas: 0, dir: tempDir(scope) };
    await (await startCluster(options)).stop();
    const config = { "rename-command": ["CLUSTER", "HIDDEN"] };
    await expect(startCluster({ ...options, config })).rejects.toMatchObject({
      name: "ReplyError",
      message: expect.stringMatching(/^ERR unknown command 'CLUSTER'/),
    });
  });

  test("one cluster-port for all nodes fails immediately", async () => {
    const config = { "cluster-port": await freePort() };
    await expect(startCluster({ config })).rejects.toThrow(/Address already in use/);
  }, 20_000); // shorter than the 30 seconds that startCluster waits for the cluster to become ready

  test("a node with cluster-config-file outside its directory keeps its ID across starts", async () => {
    const config = { "cluster-config-file": `${tempDir(scope)}/nodes.conf` };
    const options = { masters: 1, replicas: 0, config };
    const first = await startCluster(options);
    await first.stop();
    const second = await started(startCluster(options));
    expect(second.nodes[0]!.id).toBe(first.nodes[0]!.id);
  });
});
