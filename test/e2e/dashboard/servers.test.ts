// Tests `slotmesh dashboard` against clusters of each server, and against Sentinel sets.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { DashboardClient, spawnDashboard } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { freePortRun } from "../../support/ports.ts";
import {
  patientSentinelDir,
  replaceMaster,
  startReplicated,
  watch,
} from "../../support/replication/sentinels.ts";
import { ownAllSlots, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
const SLOT_OF_KEY = 12_539;
const flags = { "cluster-enabled": "yes" };

const openPage = async (...args: (string | number)[]) =>
  DashboardClient.open(scope, (await spawnDashboard(scope, args)).url);

const SERVERS = [
  ["slotmesh", true, () => startSlotmesh(scope, flags)],
  ["Redis 7", true, () => startRedis7(scope, flags)],
  ["Redis 8", hasPeer("redis"), () => startPeer(scope, "redis", flags)],
  ["Valkey 9", hasPeer("valkey"), () => startPeer(scope, "valkey", flags)],
] as const;

for (const [name, isInstalled, start] of SERVERS) {
  test.skipIf(!isInstalled)(`${name}: keys and load by slot, and migrations in progress`, async () => {
    const [source, target] = await Promise.all([start(), start()]);
    await ownAllSlots(source);
    const client = await source.connect();
    await client.ok("SET", "key", "x".repeat(100_000));
    const page = await openPage("dashboard", `localhost:${source.port}`, "--allow-changes");
    await client.ok("CLUSTER", "MEET", "127.0.0.1", target.port);
    await page.untilOk(2);
    expect(page.node(source.port).reading).toMatchObject({ keys: 1, server: expect.stringContaining(name) });
    expect(await page.call("fault", { kind: "heal" }).catch(String)).toContain("403 only a dashboard");

    const usedSlots = async (by: "keys" | "load") => {
      await client.must("BITCOUNT", "key");
      const slots = (await page.call("slots", { by })).values.flatMap((value, slot) => (value ? slot : []));
      return slots.length > 0 && slots;
    };
    expect(await eventually(() => usedSlots("keys"))).toEqual([SLOT_OF_KEY]);
    const hasSlotStats = name !== "Redis 7";
    const reason = hasSlotStats ? "cluster-slot-stats-enabled is off" : "no CLUSTER SLOT-STATS";
    await eventually(async () => (await page.call("slots", { by: "load" })).notice?.includes(reason));

    const [sourceId, targetId] = [page.node(source.port).id, page.node(target.port).id];
    await client.ok("CLUSTER", "SETSLOT", 7, "MIGRATING", targetId);
    expect(await page.until(({ migrations }) => migrations[0])).toEqual({
      sourceId,
      targetId,
      slots: [{ start: 7, end: 7 }],
    });
    await client.ok("CLUSTER", "SETSLOT", 7, "STABLE");
    if (!hasSlotStats) return;

    expect((await page.answer(await page.plan({ kind: "enable-slot-stats" }))).phase).toEqual({
      kind: "done",
    });
    expect(await eventually(() => usedSlots("load"))).toEqual([SLOT_OF_KEY]);
    if (name === "slotmesh") return; // actions.test.ts stalls its atomic migration

    await client.ok("CONFIG", "SET", "rdb-key-save-delay", 60_000_000);
    const range = [12_000, 13_000];
    if (name === "Redis 8") await (await target.connect()).must("CLUSTER", "MIGRATION", "IMPORT", ...range);
    else {
      await (await target.connect()).ok("CLIENT", "PAUSE", 60_000, "ALL");
      await client.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...range, "NODE", targetId);
    }
    const atomic = await page.until(({ migrations }) => migrations.find(({ slots }) => slots[0]!.start > 7));
    expect(atomic).toEqual({ sourceId, targetId, slots: [{ start: 12_000, end: 13_000 }] });
  });
}

test("a failover by Redis sentinels is one entry, and the first sentinel may stop", async () => {
  const servers = await startReplicated(scope, ["redis", "redis"]);
  const sentinels = await watch(scope, servers, ["redis", "redis", "redis"]);
  const page = await openPage("dashboard", `localhost:${sentinels[0]!.port}`);
  await page.untilOk(5);
  const promoted = await replaceMaster(sentinels, servers[0]!);
  const { steps } = await page.untilEntry(`${promoted} replaced ${servers[0]!.port} as master`);
  // Whether a poll sees SDOWN before the promotion depends on timing. timeline.test.ts covers those steps.
  expect(steps.map(({ kind }) => kind)).toEqual(expect.arrayContaining(["unreachable", "promoted"]));
  await sentinels[0]!.stop();
  await page.until(
    ({ state }) => state === "degraded" && page.node(sentinels[0]!.port).reading.kind !== "reachable",
  );
  expect(page.node(promoted)).toMatchObject({ role: "master", masterName: "mymaster" });
});

test("a Sentinel set with a password can be browsed and failed over", async () => {
  const port = await freePortRun(3);
  const shape = ["--sentinels", 1, "--port", port, "--sentinel-port", port + 2, "--requirepass", "secret"];
  const dir = patientSentinelDir(scope, 1, [port], { name: "default", password: "secret" });
  const own = await openPage("cluster", "--dashboard", "--dir", dir, ...shape);
  const other = await openPage("dashboard", port + 2, "--pass", "secret");
  await Promise.all([own.untilOk(3), other.untilOk(3)]);
  expect(await other.call("scan", { pattern: "*" })).toEqual({ items: [], failures: [] });
  expect(await own.call("plan", { kind: "rebalance", by: "slots" }).catch(String)).toContain("has no slots");
  const result = await own.answer(await own.plan({ kind: "failover", nodeId: own.node(port).id }));
  expect(result.output).toEndWith(`127.0.0.1:${port + 1} was promoted to master.\n`);
  await other.untilEntry(`${port + 1} replaced ${port} as master`);
});
