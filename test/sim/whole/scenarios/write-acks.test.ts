// After a crash or a partition, a shard either has a master with every acknowledged write or has no master.
// `untilAcked` checks the acknowledged writes each time.
import { describe, expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { DURABLE, NODE_TIMEOUT_MS, longBedScenario, bedScenario, type Testbed } from "./support/testbed.ts";

/** Time allowed for failure detection, the FAIL quorum and the election. */
const FAILOVER_MS = NODE_TIMEOUT_MS + 250;

const hasServingReplica = (bed: Testbed) => (): boolean =>
  bed.names.some((name) => name.startsWith("r0") && bed.isMaster(name) && bed.state(name).ok);

describe("a master", () => {
  bedScenario("replies as soon as the replica acknowledges", { replicas: [1], delayMs: 1 }, async (bed) => {
    (await SetWriter.start(bed, 0, 0)).stop();
    const startedAtMs = bed.sim.nowMs;
    await bed.fill("m0", 0, 20);
    // Replies that waited for the periodic check would take 100 ms each.
    expect((bed.sim.nowMs - startedAtMs) / 20).toBeLessThan(20);
  });

  bedScenario("is replaced promptly after a crash", { replicas: [2, 0, 0] }, async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("m0");
    await bed.until(hasServingReplica(bed), FAILOVER_MS);
    await writer.untilAcked(500); // the other replica has connected to the new master
  });

  for (const count of variants([1, 2], 0))
    bedScenario(
      `is replaced when it is paused (${count} replicas)`,
      { replicas: [count, 0, 0] },
      async (bed) => {
        const writer = await SetWriter.start(bed);
        bed.pause("m0");
        await bed.until(hasServingReplica(bed), FAILOVER_MS + 1000); // detection starts at the next PING
        bed.resume("m0");
        await bed.untilAgreed(5000);
        await writer.untilAcked(5000);
      },
    );

  bedScenario(
    "is replaced by a replica that cannot reach its sibling",
    { replicas: [2, 0, 0] },
    async (bed) => {
      const writer = await SetWriter.start(bed);
      bed.kill("m0", "r0b");
      expect(await writer.untilAcked(FAILOVER_MS + 500)).toBe("r0a");
    },
  );

  bedScenario("remains master when its whole shard restarts", { replicas: [1, 0, 0] }, async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("r0a", "m0");
    bed.restart("m0", "r0a");
    expect(await writer.isAckedWithin(10_000)).toBe(true); // the earlier writes were only in memory
    expect([bed.isMaster("m0"), bed.state("m0").ok]).toEqual([true, true]);
  });
});

describe("when a master is killed while its replicas lag", () => {
  /** Resolves when a promoted replica acknowledges writes. Rejects if it lacks an acknowledged write. */
  async function killAheadOfReplicas(bed: Testbed): Promise<void> {
    const writer = await SetWriter.start(bed);
    for (const replica of ["r0a", "r0b"]) {
      bed.stallReplication(replica);
      await bed.sim.sleep(200);
    }
    bed.kill("m0");
    await writer.untilAcked(10_000);
  }

  bedScenario("no acknowledged write is lost", { replicas: [2, 0, 0] }, killAheadOfReplicas);

  bedScenario(
    "async-replication loses acknowledged writes",
    { replicas: [2, 0, 0], directives: { "async-replication": "yes" } },
    async (bed) => {
      expect(await killAheadOfReplicas(bed).catch(String)).toContain("lacks the acknowledged writes");
    },
  );
});

// A master that restarts before its failure is detected has lost its in-memory data. It asks its replicas for
// their offsets and lets a replica take over.
describe("a restarted master", () => {
  async function restartSoon(bed: Testbed, name: string): Promise<void> {
    bed.kill(name);
    await bed.sim.sleep(200);
    bed.restart(name);
  }

  bedScenario("is replaced although it was never marked as failed", { replicas: [1, 0, 0] }, async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("m0");
    bed.restart("m0");
    await bed.until(hasServingReplica(bed), 3000);
    expect(await writer.untilAcked(5000)).toBe("r0a");
  });

  bedScenario(
    "does not wait for the replica of another master that has no slots",
    { replicas: [1, 0, 0], spares: 2 },
    async (bed) => {
      await bed.must("s1", "CLUSTER REPLICATE $s0");
      const writer = await SetWriter.start(bed);
      await restartSoon(bed, "m0");
      expect(await writer.untilAcked(3000)).toBe("r0a");
    },
  );

  longBedScenario(
    "does not wait for a replica of its own former master that has no slots",
    { replicas: [2, 0, 0], spares: 3 },
    async (bed) => {
      for (const name of ["s1", "s2"]) await bed.must(name, "CLUSTER REPLICATE $s0");
      const writer = await SetWriter.start(bed);
      await bed.must("s2", "CLUSTER REPLICATE $m0");
      await bed.sim.sleep(3000);
      await bed.must("s2", "CLUSTER FAILOVER");
      await bed.sim.sleep(8000);
      expect(bed.ownerOf(0)).toBe("s2");
      await restartSoon(bed, "s2");
      await writer.untilAcked(3000);
    },
  );

  bedScenario(
    "is replaced if it had just been promoted and only one replica had synchronized with it",
    { replicas: [3, 0, 0] },
    async (bed) => {
      const writer = await SetWriter.start(bed);
      const replicas = ["r0a", "r0b", "r0c"];
      bed.kill("m0");
      await bed.until(() => replicas.some((name) => bed.isMaster(name)), 20_000);
      const winner = replicas.find((name) => bed.isMaster(name))!;
      const [synced, unsynced] = replicas.filter((name) => name !== winner);
      bed.cut(winner, unsynced!);
      await bed.until(() => bed.masterOf(synced!) === winner, 3000);
      await bed.untilSynced(synced!, 3000);
      bed.kill(winner);
      await bed.sim.sleep(200);
      bed.heal();
      bed.restart(winner, "m0");
      await writer.untilAcked(10_000);
    },
  );
});

describe("with cluster-write-acks 1, the only replica takes over right after a full sync when its master crashes and", () => {
  for (const outcome of ["restarts immediately", "stays down"])
    bedScenario(outcome, withAcks(1, [1, 0, 0]), async (bed) => {
      const writer = await SetWriter.start(bed);
      await bed.forceFullSync("r0a");
      await bed.until(() => !bed.state("r0a").replication.masterLinkUp, 1000);
      await bed.untilSynced("r0a", 3000);
      expect((await bed.server("m0").info("stats"))["sync_full"]).toBe("2");
      bed.kill("m0"); // before it has listed r0a again
      if (outcome === "restarts immediately") bed.restart("m0");
      await bed.until(() => bed.isMaster("r0a"), 5000);
      await writer.verify("r0a");
    });
});

bedScenario(
  "a shard waits for a master that has crashed right after its only replica's full sync",
  { replicas: [1, 0, 0], directives: DURABLE },
  async (bed) => {
    const writer = await SetWriter.start(bed);
    await bed.forceFullSync("r0a");
    await bed.until(() => !bed.state("r0a").replication.masterLinkUp, 1000);
    await bed.untilSynced("r0a", 8000);
    bed.kill("m0"); // before it has listed r0a again
    expect(await writer.isAckedWithin(3 * FAILOVER_MS)).toBe(false);
    expect(await bed.waitingFor("r0a")).toEqual(["m0"]);
    bed.restart("m0");
    await writer.untilAcked(5000);
  },
);

describe("CLUSTER FAILOVER TAKEOVER", () => {
  bedScenario("loses no write if the replica is in sync", { replicas: [2, 0, 0] }, async (bed) => {
    const writer = await SetWriter.start(bed);
    await bed.must("r0b", "CLUSTER FAILOVER TAKEOVER");
    await bed.cluster.untilHealthy();
    expect(await writer.untilAcked(1000)).toBe("r0b");
  });

  bedScenario("overrides the in-sync list", { replicas: [2, 0, 0] }, async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.partition("r0b");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    await bed.must("r0b", "CLUSTER FAILOVER TAKEOVER");
    bed.heal();
    await bed.cluster.untilHealthy();
    expect(await writer.untilAcked(5000).catch(String)).toContain("r0b lacks the acknowledged writes");
  });
});

// test/sim/two-majorities.test.ts explains how the two majorities arise.
bedScenario(
  "only one of two majorities of the masters elects a replica",
  { replicas: [1, 1, 1] },
  async (bed) => {
    const writers = await Promise.all([0, 8000, 16_000].map((slot) => SetWriter.start(bed, slot)));
    bed.pause("m0");
    await bed.until(() => ["m1", "m2"].every((name) => bed.state(name).lastVoteEpoch > 0), 5000);
    bed.partition("m0", "m1", "r2a"); // the votes are already in flight
    bed.resume("m0");
    await bed.sim.sleep(15_000);
    expect(["r1a", "r2a"].map((name) => bed.isMaster(name))).toEqual([false, true]);
    bed.heal();
    await bed.untilAgreed(20_000);
    for (const writer of writers) await writer.untilAcked(20_000);
  },
);
