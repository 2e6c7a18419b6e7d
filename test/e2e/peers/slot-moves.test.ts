// Tests `rebalance` and `drain` in a cluster of two Redis 8 masters, a Valkey master and a slotmesh master. The
// tests share the cluster and run in order.
import { beforeAll, describe, expect, test } from "bun:test";
import { LiveCluster } from "../../../src/admin/live-cluster.ts";
import { fileScope } from "../../support/cleanup.ts";
import { type Master, MASTER_FLAGS, MixedMasters } from "../../support/clusters/mixed-masters.ts";
import { eventually } from "../../support/eventually.ts";
import { tagsFor } from "../../support/load/slots.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";

describe.skipIf(!PEERS.every(hasPeer))("Redis 8, Valkey and slotmesh", () => {
  const scope = fileScope();
  const password = "secret";
  let cluster: MixedMasters;
  let redis: Master, otherRedis: Master, valkey: Master, ours: Master;

  beforeAll(async () => {
    const flags = { ...MASTER_FLAGS, "cluster-ping-interval": 100 };
    // Valkey prints uninitialized memory after Redis's secret, which could mislead `cluster.slots()`.
    const env = { JE_MALLOC_CONF: "zero:true" };
    const peers = (["redis", "redis", "valkey"] as const).map((peer) =>
      startPeer(scope, peer, flags, { password, env }),
    );
    const servers = [
      startRedis7(scope, MASTER_FLAGS, { password }),
      ...peers,
      startSlotmesh(scope, { ...MASTER_FLAGS, "cluster-bus-port-protected-mode": "no" }, { password }),
    ];
    cluster = await MixedMasters.start(scope, servers, ["--pass", password]);
    [redis, otherRedis, valkey, ours] = cluster.masters as [Master, Master, Master, Master];
    await cluster.addData([0, 5, 100, 170, 240, 299]);
  });

  const failImports = (channel: string, state: string): Promise<void> =>
    otherRedis.client.ok("DEBUG", "ASM-FAILPOINT", channel, state);

  test("the nodes are found through Valkey, which misreads Redis's secret as an address", async () => {
    const secretAsAddress = new RegExp(`${redis.id} [0-9a-f]{40}`);
    await eventually(
      async () => secretAsAddress.test(await valkey.client.text("CLUSTER", "NODES")),
      "Valkey has received the secret",
    );
    const live = await LiveCluster.connect({ host: "127.0.0.1", port: valkey.port, password });
    const { nodes } = await live.untilAgreed().finally(() => live.close());
    expect(nodes.map(({ ip }) => ip)).toEqual(Array(5).fill("127.0.0.1"));
  });

  test("values that the target cannot read are refused before anything moves", async () => {
    expect(await cluster.run(...cluster.allTo(valkey))).toMatch(/cannot read .* RDB version 14.*\nexit 1/);
    const key = `{${tagsFor([7])[0]}}array`;
    await redis.client.must("ARSET", key, 0, "element");
    expect(await cluster.run(...cluster.allTo(ours))).toMatch(/array" .* type "array".*\nexit 1/);
    await redis.client.must("DEL", key);
    expect(await cluster.slots()).toEqual(["0-299", "", "", ""]);
  });

  test("a failing import is cancelled if the command started it, and reported otherwise", async () => {
    await failImports("import-main-channel", "handshake-reply");
    expect(await cluster.run(...cluster.allTo(otherRedis))).toMatch(/did not complete: failed: .*exit 1/s);
    expect(await otherRedis.client.text("CLUSTER", "INFO")).toContain("active_tasks:0");
    const id = await otherRedis.client.text("CLUSTER", "MIGRATION", "IMPORT", 0, 9);
    expect(await cluster.run("rebalance", "--dry-run")).toContain(`CLUSTER MIGRATION CANCEL ID ${id}`);
    await otherRedis.client.must("CLUSTER", "MIGRATION", "CANCEL", "ALL");
    await failImports("", "");
  });

  test("rebalance waits for a running import, and moves slots atomically between Redis nodes", async () => {
    await otherRedis.client.ok("CLIENT", "PAUSE", 600_000, "WRITE"); // keeps the import from starting
    await otherRedis.client.must("CLUSTER", "MIGRATION", "IMPORT", 0, 9);
    const child = cluster.begin(...cluster.allTo(otherRedis));
    await child.waitForOutput(
      `waiting for the migration of slots 0-9 from ${redis.port} to ${otherRedis.port}`,
    );
    await otherRedis.client.ok("CLIENT", "UNPAUSE");
    const { code, output } = await child.exited;
    expect(code, output).toBe(0);
    expect(output).not.toContain("key by key");
    expect(await otherRedis.client.text("INFO", "commandstats")).not.toContain("setslot");
    expect(await cluster.slots()).toEqual(["", "0-299", "", ""]);
    await cluster.expectData();
  });

  test("slots move key by key from Redis 8 to slotmesh", async () => {
    expect(await cluster.run(...cluster.allTo(ours))).toMatch(/\(key by key\).*exit 0/s);
    await cluster.expectData();
  });

  test("a rejected first key leaves no slot open on a Redis 8 target", async () => {
    const child = cluster.begin(...cluster.allTo(redis).filter((word) => word !== "--yes"));
    await child.waitForOutput("(yes/no)");
    await redis.client.ok("CONFIG", "SET", "min-replicas-to-write", 1); // after the checks
    child.writeInput("yes\n");
    expect((await child.exited).output).toMatch(/NOREPLICAS.*\nNo slot was left open/);
    expect(await cluster.slots()).toEqual(["", "", "", "0-299"]);
    await redis.client.ok("CONFIG", "SET", "min-replicas-to-write", 0);
  });

  test("slotmesh gives slots to Redis 8 and Valkey, and takes them from Valkey", async () => {
    const shares = cluster.weightsFor(redis.port, valkey.port);
    expect(await cluster.run("rebalance", "--yes", ...shares)).toEndWith("exit 0");
    await cluster.expectData();
    expect(await cluster.run(...cluster.allTo(redis))).toMatch(/cannot read .* RDB version 80.*\nexit 1/);
    const weights = cluster.weightsFor(redis.port, ours.port);
    expect(await cluster.run("drain", valkey.port, "--yes", ...weights)).toMatch(
      /is Valkey and may rejoin.*exit 0$/s,
    );
    await cluster.expectData();
  });
});
