// Tests `snapshot()` and `restore()` on a cluster and on a Sentinel set.
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  type EmbeddedCluster,
  type Snapshot,
  startCluster,
  startSentinels,
  startServer,
} from "../../../../src/embed/index.ts";
import { ask, must } from "../../../support/client.ts";
import { info } from "../../../support/cluster.ts";
import { promote } from "../../../support/embed/failover.ts";
import { eventually } from "../../../support/eventually.ts";
import { forceFailover } from "../../../support/replication/sentinels.ts";
import { DEBUGGABLE, describeNode, describeNodes, seed } from "./seed.ts";

const config = { ...DEBUGGABLE, "cluster-node-timeout": 600_000 };

describe("a cluster", () => {
  let cluster: EmbeddedCluster;
  let seeded: Snapshot;
  let expected: unknown[];
  let keyCount: unknown;

  beforeAll(async () => {
    cluster = await startCluster({ masters: 2, config });
    await seed(cluster);
    await cluster.command("CONFIG", "SET", "maxmemory", "1gb");
    await must(cluster.nodes[1]!, "CONFIG", "SET", "maxclients", "77");
    await cluster.until("ok");
    [seeded, expected] = [await cluster.snapshot(), await describeNodes(cluster.nodes)];
    keyCount = await cluster.command("DBSIZE");
  });
  afterAll(() => cluster.stop());

  async function expectSeeded({ nodes, command }: EmbeddedCluster): Promise<void> {
    expect(await command("DBSIZE")).toBe(keyCount as number);
    for (let i = 0; i < 50; i++) expect(await command("GET", `key:${i}`)).toBe(String(i));
    for (const node of nodes) {
      const master = nodes.find(({ port }) => port === node.masterPort) ?? node;
      expect(await describeNode(node)).toEqual(await describeNode(master));
      expect(await ask(node, "FUNCTION", "LIST")).toHaveLength(1);
      expect(await ask(node, "CONFIG", "GET", "maxmemory")).toEqual(["maxmemory", "1073741824"]);
    }
  }

  test("masters and paused replicas get their own data and settings, without a full sync", async () => {
    await cluster.reset();
    await cluster.fill(100);
    for (const node of cluster.nodes) await must(node, "CLIENT", "PAUSE", "3600000");
    await cluster.restore(seeded);
    expect(await describeNodes(cluster.nodes)).toEqual(expected);
    const limits = cluster.nodes.map(async (node) => String(await ask(node, "CONFIG", "GET", "maxclients")));
    expect((await Promise.all(limits)).map((text) => text.endsWith(",77"))).toEqual([
      false,
      true,
      false,
      false,
    ]);
    expect((await info(cluster.ports[0]!, "stats"))["sync_full"]).toBe("0");
  });

  test("replicas too leave out the keys that have expired since an earlier restore", async () => {
    await cluster.command("SET", "short", "value", "PX", 300);
    const snapshot = await cluster.snapshot();
    await cluster.restore(snapshot);
    await eventually(async () => (await cluster.command("EXISTS", "short")) === 0);
    await cluster.restore(snapshot);
    expect(await describeNodes(cluster.nodes)).toEqual(expected);
  });

  test("a partition between a master and its replica is refused", async () => {
    cluster.partition([cluster.nodes[2]!]);
    await expect(cluster.restore(seeded)).rejects.toThrow("heal the partition first");
    cluster.heal();
  });

  test("keys go to their current owners after a failover, addNode and a reshard", async () => {
    await promote(cluster, cluster.nodes[2]!);
    await cluster.reshard({ slots: [{ start: 100, end: 4000 }], to: await cluster.addNode() });
    await cluster.command("FLUSHALL");
    await cluster.restore(seeded);
    await expectSeeded(cluster);
  });

  test("a stopped replica is skipped, and a stopped master is refused", async () => {
    await cluster.nodes[3]!.kill();
    await cluster.restore(seeded);
    await cluster.nodes[1]!.kill();
    await expect(cluster.restore(seeded)).rejects.toThrow("is not running");
    await expect(cluster.snapshot()).rejects.toThrow("is not running");
  });

  test("a cluster of another size takes the snapshot, also with a renamed command", async () => {
    await using other = await startCluster({
      masters: 1,
      config: { ...config, "rename-command": ["FLUSHALL", ""] },
    });
    await other.fill(100);
    await other.restore(seeded);
    await expectSeeded(other);
  });

  test("a server refuses the snapshot", async () => {
    await using server = await startServer();
    await expect(server.restore(seeded)).rejects.toThrow("it was taken of a cluster, and this is a server");
  });
});

test("a master that lacks the memory is left empty, and the next master is restored", async () => {
  await using large = await startCluster({ masters: 1, replicas: 0 });
  await using small = await startCluster({
    masters: 2,
    replicas: 0,
    config: { ...config, "memory-ceiling": "16mb" },
  });
  await large.command("SETRANGE", "b", 20_000_000, "first master");
  await large.command("SET", "a", "second master");
  await small.fill(20);
  await expect(small.restore(await large.snapshot())).rejects.toThrow(`port ${small.ports[0]} is now empty`);
  expect(await small.command("KEYS", "*")).toEqual(["a"]);
});

test("each master of a Sentinel set gets its own data, also after a failover", async () => {
  await using set = await startSentinels({
    masters: 2,
    sentinels: 1,
    downAfterMs: 600_000,
    config: DEBUGGABLE,
  });
  const nodes = set.masters.flatMap((master) => [master, ...master.replicas]);
  await seed(set);
  await must(set.masters[1]!, "SET", "second", "master");
  const seeded = await set.snapshot();
  const [first, , second] = await describeNodes(nodes);
  await set.reset();
  await set.restore(seeded);
  expect(await describeNodes(nodes)).toEqual([first, first, second, second]);

  await forceFailover(set.sentinels[0]!, nodes[1]!.port);
  await must(nodes[1]!, "FLUSHALL");
  await set.restore(seeded);
  expect(await describeNode(nodes[1]!)).toEqual(first);
});
