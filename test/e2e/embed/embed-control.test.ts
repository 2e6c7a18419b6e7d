// Tests the methods that inspect and control an embedded (in-process) cluster: ownerOf, replicaOf, until,
// fill, failover, reshard, addNode, reset and events.
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { dirname } from "node:path";
import {
  type ClusterEvent,
  type ClusterMember,
  type EmbeddedCluster,
  type SlotRange,
  startCluster,
} from "../../../src/embed/index.ts";
import * as readiness from "../../../src/embed/nodes/readiness.ts";
import { IndexMaintenance } from "../../../src/server/search/maintenance.ts";
import { testUnderOtherRuntimes } from "../../support/embed/other-runtimes.ts";
import { IS_LONG_RUN, repetitions } from "../../support/repetitions.ts";
import { redisCli } from "../../support/servers.ts";

describe("a cluster of three masters with a replica each", () => {
  let cluster: EmbeddedCluster;

  beforeAll(async () => {
    cluster = await startCluster();
  });

  afterAll(() => cluster.stop());

  test("ownerOf and replicaOf return the nodes that serve a key", async () => {
    for (const key of ["foo", "user:{42}:name", "{}", "ключ", ""]) {
      const owner = cluster.ownerOf(key);
      const replica = cluster.replicaOf(key)!;
      expect(await redisCli(["-p", owner.port, "set", key, key])).toBe("OK\n");
      expect(replica.masterPort).toBe(owner.port);
      expect(cluster.ownerOf(new TextEncoder().encode(key))).toBe(owner);
    }
    expect(cluster.ownerOf("{42}")).toBe(cluster.ownerOf("user:{42}:name"));
  });

  test("until('ok') waits for lagging replicas", async () => {
    const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
    cluster.delay(master, replica, 500);
    await redisCli(["-p", master.port, "set", "key", "value"]);
    await cluster.until("ok");
    const commands = "readonly\nget key\n";
    expect(await redisCli(["-p", replica.port], { stdin: commands })).toBe("OK\nvalue\n");
    cluster.heal();
  });

  test("until('resharded') waits for migrating slots", async () => {
    const [source, target] = cluster.nodes as [ClusterMember, ClusterMember];
    await redisCli(["-p", source.port, "cluster", "setslot", 0, "migrating", target.id]);
    await expect(cluster.until("resharded", 20)).rejects.toThrow("is still importing or exporting slots");
    await redisCli(["-p", source.port, "cluster", "setslot", 0, "stable"]);
    await cluster.until("resharded");
  });

  test("fill writes keys to every master and returns them, and reset deletes them on all nodes", async () => {
    await cluster.reset();
    const count = repetitions(3000, 20_000);
    const keys = await cluster.fill(count);
    expect(new Set(keys).size).toBe(count);
    const owner = cluster.ownerOf(keys[2345]!);
    expect(await redisCli(["-p", owner.port, "get", keys[2345]!])).toBe("value:2345\n");
    await cluster.until("ok");
    const sizes = async (): Promise<number[]> =>
      (await Promise.all(cluster.ports.map((port) => redisCli(["-p", port, "dbsize"])))).map(Number);
    const filled = await sizes();
    expect(Math.min(...filled)).toBeGreaterThan(0.3 * count);
    expect(filled.reduce((sum, size) => sum + size, 0)).toBe(2 * keys.length);
    await cluster.reset();
    expect(await sizes()).toEqual([0, 0, 0, 0, 0, 0]);
  });

  test("failover promotes a replica without data loss and emits role and slot events", async () => {
    const key = "key:7";
    const master = cluster.ownerOf(key);
    const replica = cluster.replicaOf(key)!;
    const { slots } = master;
    await cluster.fill(1000);
    const events = cluster.events();
    await cluster.failover(replica);
    expect(cluster.ownerOf(key)).toBe(replica);
    expect(cluster.replicaOf(key)).toBe(master);
    expect(await redisCli(["-p", replica.port, "get", key])).toBe("value:7\n");
    await expect(cluster.failover(replica)).rejects.toThrow("You should send CLUSTER FAILOVER to a replica");
    // `until("failed over")` resolves only for a failover that has not been awaited yet, and `failover()` has
    // already awaited this failover.
    await expect(cluster.until("failed over", 20)).rejects.toThrow("no replica has been promoted");
    const received: ClusterEvent[] = [];
    for await (const event of events) {
      received.push(event);
      if (received.length === 3) break;
    }
    expect(received).toContainEqual({ type: "role", node: replica, role: "master", masterPort: undefined });
    expect(received).toContainEqual({
      type: "role",
      node: master,
      role: "replica",
      masterPort: replica.port,
    });
    expect(received).toContainEqual({ type: "slots", slots, from: master, to: replica });
  });

  test("reshard moves slots with their keys, and rejects if the target already owns them", async () => {
    await cluster.fill(1000);
    const from = cluster.ownerOf("key:0");
    const to = cluster.nodes.find(({ role, port }) => role === "master" && port !== from.port)!;
    const before = from.slots;
    const [{ start, end }] = before as [SlotRange];
    const slots = [{ start, end: end - 1 }]; // keep one slot, or the master would become a replica of the target
    await cluster.reshard({ slots, to });
    expect(from.slots).toEqual([{ start: end, end }]);
    expect(cluster.ownerOf("key:0")).toBe(to);
    expect(await redisCli(["-p", to.port, "get", "key:0"])).toBe("value:0\n");
    await expect(cluster.reshard({ slots, to })).rejects.toThrow(/ERR/);
    await cluster.reshard({ slots, to: from });
    expect(from.slots).toEqual(before);
  });

  test("a timeout of until names the unmet condition", async () => {
    await expect(cluster.until("failed over", 20)).rejects.toThrow(
      'timed out after 20 ms waiting for "failed over": no replica has been promoted',
    );
    await expect(cluster.until(({ nodes }) => nodes.length === 7, 20)).rejects.toThrow(
      /timed out after 20 ms: .*nodes\.length === 7 is not met/,
    );
    const failing = (): boolean => {
      throw new Error("the predicate failed");
    };
    await expect(cluster.until(failing, 20)).rejects.toThrow(/is not met: the predicate failed/);
    const silent = (): Promise<boolean> => new Promise(() => {});
    await expect(cluster.until(silent, 20)).rejects.toThrow(/the first check did not finish/);
  });
});

test("the time limit of reshard starts again while the target indexes the keys", async () => {
  await using cluster = await startCluster({ masters: 2, replicas: 0 });
  await cluster.command("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  for (let n = 0; n < 200; n++) await cluster.command("HSET", `{b}${n}`, "n", n);
  const [from, to] = cluster.nodes as [ClusterMember, ClusterMember];
  using step = spyOn(IndexMaintenance.prototype, "step").mockReturnValue(false);
  using work = spyOn(IndexMaintenance.prototype, "countImportWork");
  using wait = spyOn(readiness, "untilMet").mockImplementationOnce(async () => {
    while (!work.mock.results.some(({ value }) => Number(value) >= 200)) await Bun.sleep(1);
    setImmediate(() => step.mockRestore());
    throw new Error("the time limit has passed");
  });
  await cluster.reshard({ slots: from.slots.map(({ start, end }) => ({ start, end: end - 1 })), to });
  expect(wait).toHaveBeenCalledTimes(2);
  expect(cluster.ownerOf("b")).toBe(to);
});

test("replicaOf returns undefined without replicas, and ownerOf throws after the owner shuts down", async () => {
  const cluster = await startCluster({ masters: 2, replicas: 0 });
  try {
    expect(cluster.replicaOf("foo")).toBeUndefined();
    await redisCli(["-p", cluster.ownerOf("foo").port, "shutdown", "nosave"]).catch(() => {});
    expect(() => cluster.ownerOf("foo")).toThrow("no node serves slot 12182");
  } finally {
    await cluster.stop();
  }
});

test("reset restores the original topology after resharding, failovers, kills and pauses", async () => {
  await using cluster = await startCluster();
  const describeNode = ({ id, port, role, masterPort, slots }: ClusterMember): unknown => [
    id,
    port,
    role,
    masterPort,
    slots,
  ];
  const first = cluster.nodes.map(describeNode);
  const [a, b, c] = cluster.nodes as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.fill(100);
  await cluster.reshard({ slots: [{ start: 0, end: 99 }], to: b });
  await cluster.failover(cluster.nodes.find(({ masterPort }) => masterPort === c.port)!);
  await a.kill();
  await cluster.clock.advance(30_000);
  await cluster.until("failed over");
  expect(cluster.nodes.map(describeNode)).not.toEqual(first);
  for (const _ of [1, 2]) {
    await cluster.reset();
    expect(cluster.nodes.map(describeNode)).toEqual(first);
    for (const port of cluster.ports) expect(await redisCli(["-p", port, "dbsize"])).toBe("0\n");
    await cluster.fill(100);
  }
  await b.kill();
  await Promise.all([cluster.reset(), cluster.reset()]);
  b.pause();
  await cluster.reset();
  await expect(cluster.until("failed over", 20)).rejects.toThrow("no replica has been promoted");
});

test("addNode adds a master and its replica, and reset removes them", async () => {
  await using cluster = await startCluster({ replicas: 0 });
  const keys = await cluster.fill(100);
  const library = "#!lua name=l\nredis.register_function('f', function() return 'é' end)";
  for (const port of cluster.ports) await redisCli(["-p", port, "function", "load", library]);
  const master = await cluster.addNode();
  expect([master.role, master.slots]).toEqual(["master", []]);
  expect(await redisCli(["-p", master.port, "fcall", "f", 0])).toBe("é\n");
  const from = cluster.ownerOf(keys[0]!);
  await cluster.reshard({ slots: from.slots.map(({ start, end }) => ({ start, end: end - 1 })), to: master });
  const replica = await cluster.addNode({ replicaOf: master });
  expect(cluster.ownerOf(keys[0]!)).toBe(master);
  expect(cluster.replicaOf(keys[0]!)).toBe(replica);
  await expect(cluster.addNode({ replicaOf: replica })).rejects.toThrow(`port ${replica.port} is a replica`);
  expect(await redisCli(["-p", replica.port], { stdin: "readonly\nget key:0\n" })).toBe("OK\nvalue:0\n");
  expect(cluster.ports.length).toBe(5);
  await cluster.reset();
  expect(cluster.nodes.length).toBe(3);
  expect(cluster.ownerOf(keys[0]!)).toBe(from);
  await cluster.fill(100);
});

test("nodes added concurrently get separate directories and stop with the cluster", async () => {
  const cluster = await startCluster({ masters: 1, replicas: 0 });
  await Promise.all([cluster.addNode(), cluster.addNode()]);
  expect(new Set(cluster.nodes.map(({ dir }) => dir)).size).toBe(3);
  const late = cluster.addNode();
  late.catch(() => {});
  await cluster.stop();
  await late.catch(() => {});
  expect(existsSync(dirname(cluster.nodes[0]!.dir))).toBe(false);
  await expect(cluster.addNode()).rejects.toThrow("the cluster was stopped");
  await expect(cluster.reset()).rejects.toThrow("the cluster was stopped");
  expect(() => cluster.partition([])).toThrow("the cluster was stopped");
});

test("events include changes that were reverted before the events were read", async () => {
  await using cluster = await startCluster({ masters: 1 });
  const [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
  const events = cluster.events();
  await cluster.failover(replica);
  await cluster.failover(master);
  const owners: number[] = [];
  for await (const event of events) {
    if (event.type === "slots") owners.push(event.to.port);
    if (owners.length === 2) break;
  }
  expect(owners).toEqual([replica.port, master.port]);
});

test("until('failed over') resolves once per failover, whether it is called before or after the promotion", async () => {
  const cluster = await startCluster({ config: { "cluster-fast-fail": true } });
  try {
    for (const key of ["foo", "bar"]) {
      const master = cluster.ownerOf(key);
      const replica = cluster.replicaOf(key)!;
      const events = cluster.events();
      await master.kill();
      expect((await events.next()).value).toEqual({ type: "state", node: master, state: "down" });
      if (key === "bar") await cluster.until(() => cluster.ownerOf(key) === replica);
      await cluster.until("failed over");
      expect(cluster.ownerOf(key)).toBe(replica);
      expect(cluster.replicaOf(key)).toBeUndefined();
      await cluster.until("ok");
      await expect(cluster.until("failed over", 0)).rejects.toThrow("no replica has been promoted");
    }
  } finally {
    await cluster.stop();
  }
  await expect(cluster.until("ok")).rejects.toThrow("the cluster was stopped");
  expect((await cluster.events().next()).done).toBe(true);
});

if (IS_LONG_RUN) testUnderOtherRuntimes("the cluster control methods work", "steered-cluster.mjs");

test("addNode repeats CLUSTER MEET after its handshakes have expired", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 0 });
  cluster.partition([cluster.nodes[0]!]);
  const adding = cluster.addNode();
  await cluster.until(async ({ nodes, clock }) => {
    await clock.advance(5000);
    return readFileSync(`${nodes[1]!.dir}/node.log`, "utf8").includes("handshake timeout");
  });
  cluster.heal();
  expect(await redisCli(["-p", (await adding).port, "cluster", "info"])).toContain("cluster_known_nodes:2");
});
