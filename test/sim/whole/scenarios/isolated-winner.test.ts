// A replica wins an election, and is partitioned or crashes before any node learns of the result. The rest of the
// shard must continue, and the winner's claim must undo no acknowledged write when it returns.
import { describe, expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { SetWriter } from "./support/set-writer.ts";
import { longBedScenario, bedScenario, type Testbed } from "./support/testbed.ts";

/** Longer than any election, and than the write pause of a manual failover. */
const LONG_MS = 20_000;
const TWO_REPLICAS = { replicas: [2, 0, 0] };
const THREE_REPLICAS = { replicas: [3, 0, 0] };

interface Election {
  readonly writer: SetWriter;
  readonly candidate: string;
  /** The other replicas of m0. */
  readonly siblings: readonly [string, ...string[]];
}

/**
 * Runs a failover of m0 until the votes for one of its replicas are in flight. The process of m0 stays alive:
 * in the "failed" case it is only paused.
 */
async function untilVoted(bed: Testbed, how: "failed" | "manual"): Promise<Election> {
  const writer = await SetWriter.start(bed);
  if (how === "failed") bed.pause("m0");
  else await bed.must("r0a", "CLUSTER FAILOVER");
  const candidate = await nextWinner(bed, 6000);
  const [first = "", ...others] = bed.names.filter((name) => name.startsWith("r0") && name !== candidate);
  return { writer, candidate, siblings: [first, ...others] };
}

/** Waits until m1 and m2 have voted for a replica that has not received the votes yet. Returns its name. */
async function nextWinner(bed: Testbed, timeoutMs: number): Promise<string> {
  const hasVotes = (name: string): boolean => {
    const { election, myself } = bed.state(name);
    if (election.phase !== "voting") return false;
    const granted = `Failover auth granted to ${myself.id} for epoch ${election.epoch}`;
    return ["m1", "m2"].every((voter) => bed.logged(voter, granted).length > 0);
  };
  await bed.until(() => bed.running.some(hasVotes), timeoutMs);
  return bed.running.find(hasVotes)!;
}

/** Waits until the running nodes agree on a master that has all acknowledged writes. Returns its name. */
async function untilSettled(bed: Testbed, writer: SetWriter): Promise<string> {
  await bed.untilAgreed(LONG_MS);
  await bed.sim.sleep(2000);
  const name = await writer.untilAcked(1000);
  expect(bed.ownerOf(0)).toBe(name);
  return name;
}

describe.each(["failed", "manual"] as const)("the isolated winner of a failover (%s)", (how) => {
  for (const isRestarted of variants([false, true], how === "failed" ? 1 : 0))
    bedScenario(
      `is overruled by the other two nodes, and returns as a replica (sibling restarted: ${isRestarted})`,
      TWO_REPLICAS,
      async (bed) => {
        const { writer, candidate, siblings } = await untilVoted(bed, how);
        bed.partition(candidate);
        bed.resume("m0");
        await bed.sim.sleep(1000);
        expect(bed.isMaster(candidate)).toBe(true);
        if (isRestarted) bed.server(siblings[0]).losePower();
        bed.restart(siblings[0]);
        await writer.untilAcked(LONG_MS);
        bed.heal();
        expect(await untilSettled(bed, writer)).not.toBe(candidate);
        await bed.cluster.untilHealthy();
      },
    );

  (how === "failed" ? bedScenario : longBedScenario)(
    "does not replace a sibling that has succeeded the old master meanwhile",
    THREE_REPLICAS,
    async (bed) => {
      const { writer, candidate, siblings } = await untilVoted(bed, how);
      const [sibling, isolated] = siblings;
      bed.partition(candidate, isolated!);
      bed.resume("m0");
      await writer.untilAcked(LONG_MS);
      await bed.until(() => bed.inSyncList(sibling).join() === `m0,${sibling}`, LONG_MS);
      bed.kill("m0");
      expect(await writer.untilAcked(LONG_MS)).toBe(sibling);
      bed.heal();
      bed.restart("m0");
      expect(await untilSettled(bed, writer)).toBe(sibling);
      await bed.cluster.untilHealthy();
    },
  );
});

describe("writes resume if a candidate crashes before it wins, and", () => {
  const sequels: Record<string, (bed: Testbed) => unknown> = {
    restarts: (bed) => bed.restart("r0a"),
    "stays down": () => {},
    "is forgotten": async (bed) => {
      for (const name of bed.running) await bed.must(name, "CLUSTER FORGET $r0a");
    },
    "restarts together with its sibling": (bed) => {
      bed.kill("r0b");
      bed.restart("r0a", "r0b");
    },
  };
  for (const [name, sequel] of Object.entries(sequels))
    bedScenario(name, TWO_REPLICAS, async (bed) => {
      const { writer } = await untilVoted(bed, "manual");
      bed.kill("r0a");
      await sequel(bed);
      expect(await writer.untilAcked(LONG_MS)).toBe("m0");
      await bed.untilSynced("r0b", LONG_MS);
      await bed.must("r0b", "CLUSTER FAILOVER");
      await bed.until(() => bed.isMaster("r0b"), 5000);
      expect(await writer.untilAcked(LONG_MS)).toBe("r0b");
    });
});

describe("a candidate does not prevent its sibling from winning", () => {
  bedScenario("if it crashes together with the master", TWO_REPLICAS, async (bed) => {
    const { writer } = await untilVoted(bed, "manual");
    bed.kill("r0a", "m0");
    expect(await writer.untilAcked(LONG_MS)).toBe("r0b");
    bed.restart("r0a", "m0");
    expect(await untilSettled(bed, writer)).toBe("r0b");
  });

  bedScenario("if it starts an election with less data", TWO_REPLICAS, async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.cut("m0", "r0a");
    await bed.must("r0a", "CLIENT KILL TYPE master");
    await bed.until(() => !bed.inSyncList("r0b").includes("r0a"), 3000);
    await bed.sim.sleep(500);
    bed.kill("m0");
    await bed.must("r0a", "CLUSTER FAILOVER FORCE"); // so that r0a starts its election first
    await bed.until(() => bed.isMaster("r0b"), 4000);
    await writer.verify("r0b");
  });
});

bedScenario(
  "a replica that syncs only during its manual failover wins although it then reaches no node of its shard",
  TWO_REPLICAS,
  async (bed) => {
    const writer = await SetWriter.start(bed);
    await bed.must("r0a", "SAVE"); // a replica without any data refuses the failover
    bed.kill("r0a");
    await bed.sim.sleep(1000);
    // A wrong password prevents the sync until the master has paused writes.
    const replica = bed.server("r0a");
    replica.directives = { ...replica.directives, masteruser: "unknown", masterauth: "wrong" };
    bed.restart("r0a");
    await bed.sim.sleep(500);
    await bed.must("r0a", "CLUSTER FAILOVER");
    await bed.until(() => bed.state("m0").replication.writesPaused, 3000);
    bed.cut("r0a", "r0b");
    await replica.must("CONFIG", "SET", "masteruser", "", "masterauth", "");
    await bed.until(() => bed.state("r0a").manual.phase === "ready", 4000);
    bed.cut("r0a", "m0");
    expect(await writer.untilAcked(LONG_MS)).toBe("r0a");
    bed.heal();
    expect(await untilSettled(bed, writer)).toBe("r0a");
  },
);

bedScenario(
  "no write is lost when the later of two isolated winners returns",
  THREE_REPLICAS,
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("m0");
    const winInIsolation = async (): Promise<string> => {
      const name = await nextWinner(bed, LONG_MS);
      bed.partition(name);
      await bed.until(() => bed.isMaster(name), 100);
      return name;
    };
    await winInIsolation();
    const later = await winInIsolation();
    bed.server(later).losePower(); // its unsent messages are lost too
    bed.heal();
    bed.restart("m0");
    await writer.untilAcked(LONG_MS);
    bed.restart(later);
    await untilSettled(bed, writer);
  },
);

bedScenario(
  "a sibling replaces a winner that is isolated together with the old master",
  TWO_REPLICAS,
  async (bed) => {
    const { writer, candidate, siblings } = await untilVoted(bed, "failed");
    bed.partition(candidate, "m0");
    bed.resume("m0");
    await bed.sim.sleep(1000);
    expect(bed.masterOf("m0")).toBe(candidate);
    await bed.must("m1", "CLUSTER BUMPEPOCH"); // makes the sibling restart its election
    expect(await writer.untilAcked(LONG_MS)).toBe(siblings[0]);
    bed.heal();
    expect(await untilSettled(bed, writer)).toBe(siblings[0]);
    await bed.cluster.untilHealthy();
  },
);

bedScenario(
  "a master continues if its candidate cannot save the promotion",
  { replicas: [1, 0, 0] },
  async (bed) => {
    const { writer } = await untilVoted(bed, "manual");
    bed.fillDisk("r0a");
    expect(await writer.untilAcked(LONG_MS)).toBe("m0");
    bed.freeDisk("r0a");
    expect(await untilSettled(bed, writer)).toBe("m0");
    await bed.cluster.untilHealthy();
  },
);

bedScenario(
  "a forced failover loses no write although a sibling cannot save the new record",
  TWO_REPLICAS,
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.fillDisk("r0b");
    await bed.must("r0a", "CLUSTER FAILOVER FORCE");
    await bed.sim.sleep(6000);
    expect(await untilSettled(bed, writer)).toBe("r0a");
  },
);
