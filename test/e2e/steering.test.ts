// The methods with which a test inspects and controls an embedded cluster: ownerOf, replicaOf, until, fill,
// failover, reshard, addNode, reset and events.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import {
  type ClusterEvent,
  type ClusterMember,
  type EmbeddedCluster,
  type SlotRange,
  startCluster,
} from "../../src/embed/index.ts";
import { testUnderOtherRuntimes } from "../support/other-runtimes.ts";
import { redisCli } from "../support/servers.ts";

describe("a cluster of three masters with a replica each", () => {
  let cluster: EmbeddedCluster;

  beforeAll(async () => {
    cluster = await startCluster();
  });

  afterAll(() => cluster.stop());

  test("a key's owner and its replica are those that clients are sent to", async () => {
    for (const key of ["foo", "user:{42}:name", "{}", "ключ", ""]) {
      const owner = cluster.ownerOf(key);
      const replica = cluster.replicaOf(key)!;
      expect(await redisCli(["-p", owner.port, "set", key, key])).toBe("OK\n");
      expect(replica.masterPort).toBe(owner.port);
      expect(cluster.ownerOf(new TextEncoder().encode(key))).toBe(owner);
    }
    expect(cluster.ownerOf("{42}")).toBe(cluster.ownerOf("user:{42}:name"));
  });

  test("replicas that are behind are waited for", async () => {
    const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
    cluster.delay(master, replica, 500);
    await redisCli(["-p", master.port, "set", "key", "value"]);
    await cluster.until("ok");
    const commands = "readonly\nget key\n";
    expect(await redisCli(["-p", replica.port], { stdin: commands })).toBe("OK\nvalue\n");
    cluster.heal();
  });

  test("slots that are on their way are waited for", async () => {
    const [source, target] = cluster.nodes as [ClusterMember, ClusterMember];
    await redisCli(["-p", source.port, "cluster", "setslot", 0, "migrating", target.id]);
    await expect(cluster.until("resharded", 20)).rejects.toThrow("slots are on their way");
    await redisCli(["-p", source.port, "cluster", "setslot", 0, "stable"]);
    await cluster.until("resharded");
  });

  test("keys are filled in and told, on every master, and a reset takes them away everywhere", async () => {
    await cluster.reset();
    const keys = await cluster.fill(20_000);
    expect(new Set(keys).size).toBe(20_000);
    const owner = cluster.ownerOf(keys[12_345]!);
    expect(await redisCli(["-p", owner.port, "get", keys[12_345]!])).toBe("value:12345\n");
    await cluster.until("ok");
    const sizes = async (): Promise<number[]> =>
      (await Promise.all(cluster.ports.map((port) => redisCli(["-p", port, "dbsize"])))).map(Number);
    const filled = await sizes();
    expect(Math.min(...filled)).toBeGreaterThan(6000);
    expect(filled.reduce((sum, size) => sum + size, 0)).toBe(2 * keys.length);
    await cluster.reset();
    expect(await sizes()).toEqual([0, 0, 0, 0, 0, 0]);
  });

  test("a replica takes over on demand, nothing is lost, and events tell of it", async () => {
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
    // `failover` has already waited for this failover, so it does not count again.
    await expect(cluster.until("failed over", 20)).rejects.toThrow("no replica has taken");
    const told: ClusterEvent[] = [];
    for await (const event of events) {
      told.push(event);
      if (told.length === 3) break;
    }
    expect(told).toContainEqual({ type: "role", node: replica, role: "master", masterPort: undefined });
    expect(told).toContainEqual({ type: "role", node: master, role: "replica", masterPort: replica.port });
    expect(told).toContainEqual({ type: "slots", slots, from: master, to: replica });
  });

  test("slots move with their keys, and stay where they are when they cannot", async () => {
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

  test("what does not come about is told, and what was still missing", async () => {
    await expect(cluster.until("failed over", 20)).rejects.toThrow(
      'not "failed over" within 20 ms: no replica has taken its master\'s place',
    );
    await expect(cluster.until(({ nodes }) => nodes.length === 7, 20)).rejects.toThrow(
      /not so within 20 ms: .*nodes\.length === 7 is not met/,
    );
    const failing = (): boolean => {
      throw new Error("nobody knows");
    };
    await expect(cluster.until(failing, 20)).rejects.toThrow(/is not met: nobody knows/);
    const silent = (): Promise<boolean> => new Promise(() => {});
    await expect(cluster.until(silent, 20)).rejects.toThrow(/no answer yet/);
  });
});

test("without replicas there is none, and a node that was shut down serves nothing", async () => {
  const cluster = await startCluster({ masters: 2, replicas: 0 });
  try {
    expect(cluster.replicaOf("foo")).toBeUndefined();
    await redisCli(["-p", cluster.ownerOf("foo").port, "shutdown", "nosave"]).catch(() => {});
    expect(() => cluster.ownerOf("foo")).toThrow("no node serves slot 12182");
  } finally {
    await cluster.stop();
  }
});

test("a reset brings back what the cluster was, whatever became of it", async () => {
  await using cluster = await startCluster({ config: { "cluster-node-timeout": 1000 } });
  const tell = ({ id, port, role, masterPort, slots }: ClusterMember): unknown => [
    id,
    port,
    role,
    masterPort,
    slots,
  ];
  const first = cluster.nodes.map(tell);
  const [a, b, c] = cluster.nodes as [ClusterMember, ClusterMember, ClusterMember];
  await cluster.fill(100);
  await cluster.reshard({ slots: [{ start: 0, end: 99 }], to: b });
  await cluster.failover(cluster.nodes.find(({ masterPort }) => masterPort === c.port)!);
  await a.kill();
  await cluster.until("failed over");
  expect(cluster.nodes.map(tell)).not.toEqual(first);
  for (const _ of [1, 2]) {
    await cluster.reset();
    expect(cluster.nodes.map(tell)).toEqual(first);
    for (const port of cluster.ports) expect(await redisCli(["-p", port, "dbsize"])).toBe("0\n");
    await cluster.fill(100);
  }
  await b.kill();
  await Promise.all([cluster.reset(), cluster.reset()]);
  b.pause();
  await cluster.reset();
  await expect(cluster.until("failed over", 20)).rejects.toThrow("no replica has taken");
});

test("a cluster grows by a master, which gets slots, and by its replica, until it is reset", async () => {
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

test("nodes that are added at once have a directory each, and end with their cluster", async () => {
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

test("events tell of what has changed back before anybody asked", async () => {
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

test("a failover is waited for before and after it has happened, each once", async () => {
  const cluster = await startCluster({ config: { "cluster-node-timeout": 1000 } });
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
      await expect(cluster.until("failed over", 0)).rejects.toThrow("no replica has taken");
    }
  } finally {
    await cluster.stop();
  }
  await expect(cluster.until("ok")).rejects.toThrow("the cluster was stopped");
  expect((await cluster.events().next()).done).toBe(true);
});

testUnderOtherRuntimes("it does what it is told as well", "steered-cluster.mjs");
