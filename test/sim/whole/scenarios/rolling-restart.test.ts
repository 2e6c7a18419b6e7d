// Cluster nodes with an AOF restart without a full sync, and a planned failover pauses writes only briefly.
import { expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { READING_MS } from "../../io/scheduler.ts";
import { isError } from "../connection.ts";
import { Router } from "../router.ts";
import { migrateSlot, shutDown, untilInfo } from "../steps.ts";
import { SetWriter } from "./support/set-writer.ts";
import { bedScenario, keyIn, type Layout, type Testbed } from "./support/testbed.ts";

const SHARD = ["m0", "r0a", "r0b"];
const MAX_PAUSE_MS = 200;

const layout = (acks: number, replicas = 2): Layout => ({
  replicas: [replicas, 0, 0],
  delayMs: 1,
  directives: { appendonly: "yes", "cluster-write-acks": acks, "repl-diskless-sync-delay": 0 },
});

const masterOfShard = (bed: Testbed): string => SHARD.find((name) => bed.claims(name, 0))!;

const fullSyncCount = ({ sim }: Testbed): number =>
  sim.lines.filter((line) => line.includes("Full resync from master")).length;

async function expectEqualData(bed: Testbed): Promise<void> {
  await bed.cluster.untilHealthy();
  const digests = await Promise.all(SHARD.map((name) => bed.must(name, "DEBUG DIGEST")));
  expect(new Set(digests).size).toBe(1);
}

/** Runs `work` under load. Expects no full sync, no lost write and equal data. */
async function expectNoFullSync(bed: Testbed, work: () => Promise<void>): Promise<void> {
  const writer = await SetWriter.start(bed, 0, 200);
  const before = fullSyncCount(bed);
  await work();
  await writer.untilAcked(20_000);
  writer.stop();
  await bed.sim.sleep(100);
  await expectEqualData(bed);
  expect(fullSyncCount(bed)).toBe(before);
}

async function failOver(bed: Testbed, replica: string): Promise<void> {
  const master = masterOfShard(bed);
  await bed.must(replica, "CLUSTER FAILOVER");
  await bed.until(() => !bed.isMaster(master), 5000);
}

/** Restarts each node in turn. A master hands over first, and stops before its first PSYNC. */
async function restartInTurn(bed: Testbed): Promise<void> {
  for (const [i, name] of SHARD.entries()) {
    if (bed.isMaster(name)) await failOver(bed, SHARD[(i + 1) % SHARD.length]!);
    bed.server(name).shutDownNow();
    await bed.sim.sleep(500);
    bed.restart(name);
    await bed.cluster.untilHealthy();
  }
}

/** Writes continuously during `work`. Returns the longest time between two replies, and the error replies. */
async function measure(
  bed: Testbed,
  work: () => Promise<void>,
): Promise<{ pauseMs: number; errors: string[] }> {
  const { sim } = bed;
  const router = new Router(bed.cluster);
  const result = { pauseMs: 0, errors: [] as string[] };
  const load = { isRunning: true };
  const write = async (): Promise<void> => {
    for (let lastMs = sim.nowMs; load.isRunning; await sim.sleep(2)) {
      const reply = await router.call(0, "INCR", keyIn(0, "counter"));
      result.pauseMs = Math.max(result.pauseMs, sim.nowMs - lastMs);
      if (isError(reply)) result.errors.push(reply);
      else lastMs = sim.nowMs;
    }
  };
  const writing = sim.spawn(write());
  await sim.sleep(100);
  await work();
  await sim.sleep(600);
  load.isRunning = false;
  await writing;
  return result;
}

for (const acks of [0, 1]) {
  bedScenario(`cluster-write-acks ${acks}: a rolling restart needs no full sync`, layout(acks), (bed) =>
    expectNoFullSync(bed, () => restartInTurn(bed)),
  );

  for (const order of variants([SHARD, SHARD.toReversed()], acks))
    bedScenario(
      `cluster-write-acks ${acks}: the whole cluster stops, ${order[0]} first`,
      layout(acks),
      (bed) =>
        expectNoFullSync(bed, async () => {
          for (const name of [...order, "m1", "m2"]) {
            await shutDown(bed.sim, bed.server(name));
            await bed.sim.sleep(100);
          }
          for (const name of bed.sim.random.shuffle(bed.names)) {
            await bed.sim.sleep(bed.sim.random.below(1500));
            bed.restart(name);
          }
        }),
    );

  bedScenario(`cluster-write-acks ${acks}: each master hands over as the shard stops`, layout(acks), (bed) =>
    expectNoFullSync(bed, async () => {
      await failOver(bed, "r0a");
      bed.server("m0").shutDownNow();
      await bed.sim.sleep(300);
      await failOver(bed, "r0b");
      for (const name of ["r0a", "r0b"]) bed.server(name).shutDownNow();
      bed.restart(...SHARD);
    }),
  );

  for (const downMs of [0, 6000])
    bedScenario(
      `cluster-write-acks ${acks}: a master is down for ${downMs} ms while keys expire`,
      layout(acks),
      (bed) =>
        expectNoFullSync(bed, async () => {
          for (let i = 0; i < 200; i++) await bed.must("m0", `SET ${keyIn(0, i)} 1 PX ${1 + i * 50}`);
          await shutDown(bed.sim, bed.server("m0"));
          await bed.sim.sleep(downMs);
          bed.restart("m0");
          await bed.cluster.untilHealthy();
          const master = bed.server(masterOfShard(bed));
          await bed.sim.until(
            "the keys have expired",
            () => master.node!.keys.databases.total() === 1,
            15_000,
          );
        }),
    );
}

bedScenario("a replica and a master resume after a load of many steps", layout(0), (bed) =>
  expectNoFullSync(bed, async () => {
    for (let i = 0; i < 30; i++) await bed.server("m0").must("SET", keyIn(0, i), "x".repeat(30_000));
    for (const server of [bed.server("r0a"), bed.server("m0")]) {
      await bed.cluster.untilHealthy();
      await shutDown(bed.sim, server);
      server.start().process!.readingMs = 2;
      await untilInfo(bed.sim, server, "persistence", "loading", "1");
      server.process!.readingMs = READING_MS;
    }
  }),
);

bedScenario("nodes resume after their shard has exported and imported a slot", layout(0), async (bed) => {
  await bed.fill("m0", 1, 10);
  await expectNoFullSync(bed, async () => {
    await migrateSlot(bed.sim, bed.server("m0"), bed.server("m1"), 1);
    await migrateSlot(bed.sim, bed.server("m1"), bed.server("m0"), 1);
    await bed.until(() => bed.server("m0").node!.replication.state.exports.controlRecords.length === 0, 5000);
    await bed.cluster.untilHealthy();
    await restartInTurn(bed);
  });
});

bedScenario("a replica that stops during an ownership transfer gets a full sync", layout(0), async (bed) => {
  await bed.fill("m0", 1, 10);
  bed.sim.network.route(bed.server("m1").host, bed.server("m0").host).extraDelayMs = 100;
  const migration = bed.sim.spawn(migrateSlot(bed.sim, bed.server("m0"), bed.server("m1"), 1));
  await bed.until(() => bed.server("r0a").node!.replication.state.exports.controlRecords.length > 0, 5000);
  bed.server("r0a").shutDownNow();
  const before = fullSyncCount(bed);
  await migration;
  bed.restart("r0a");
  await expectEqualData(bed);
  expect(fullSyncCount(bed)).toBe(before + 1);
});

bedScenario("a promoted replica counts repl-backlog-ttl from its promotion", layout(0, 1), async (bed) => {
  await bed.must("r0a", "CONFIG SET repl-backlog-ttl 3");
  await bed.sim.sleep(4000);
  await failOver(bed, "r0a");
  bed.server("m0").shutDownNow();
  await bed.fill("r0a", 0, 10);
  await bed.sim.sleep(2000);
  bed.restart("m0");
  await bed.cluster.untilHealthy();
  expect(await bed.server("r0a").info("stats")).toMatchObject({ sync_full: "0", sync_partial_ok: "1" });
});

for (const acks of [0, 1]) {
  for (const replicas of [1, 2])
    bedScenario(
      `cluster-write-acks ${acks}: a failover with ${replicas} replicas rejects no write`,
      layout(acks, replicas),
      async (bed) => {
        const { pauseMs, errors } = await measure(bed, () => failOver(bed, "r0a"));
        expect([...new Set(errors)]).toEqual([]);
        expect(pauseMs).toBeLessThan(MAX_PAUSE_MS);
      },
    );

  bedScenario(
    `cluster-write-acks ${acks}: a rolling restart pauses writes only briefly`,
    layout(acks),
    async (bed) => {
      const { pauseMs, errors } = await measure(bed, () => restartInTurn(bed));
      expect(errors.filter((error) => error.startsWith("-NOREPLICAS"))).toEqual([]);
      expect(pauseMs).toBeLessThan(MAX_PAUSE_MS);
    },
  );
}

bedScenario("a promoted replica rejects writes if no replica attaches", layout(1, 1), async (bed) => {
  await bed.must("r0a", "CLUSTER FAILOVER");
  await bed.until(() => bed.isMaster("r0a"), 5000);
  bed.kill("m0");
  // Writes are accepted while the old master has time to attach. They then wait in vain.
  await bed.sim.sleep(600);
  expect(await bed.call("r0a", `SET ${keyIn(0, "k")} 1`)).toStartWith("-NOREPLICAS");
});
