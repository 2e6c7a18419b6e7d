// Scenarios for `cluster-write-acks` with a replica that wins an election and is partitioned before any node
// learns of the result. The old master must not acknowledge writes through its other replicas while the winner's
// claim could still take the slots, because those writes would be lost.
//
// The protocol prevents this by fencing. Before an election, the candidate asks its siblings (the other
// replicas of its master) for their offsets. A sibling that has replied is fenced: it stops acknowledging the
// old master's writes until it knows the outcome of the election, or a later election has overruled it.
import { describe, expect } from "bun:test";
import { competingCandidatesOf } from "../../../../src/cluster/failover/write-acks/fencing.ts";
import { variants } from "../../../support/repetitions.ts";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { longBedScenario, bedScenario, type Testbed } from "./support/testbed.ts";

/** Longer than any election, and than the write pause of a manual failover. */
const LONG_MS = 20_000;
const TWO_REPLICAS = withAcks(1, [2, 0, 0]);
const REPLICAS = ["r0a", "r0b", "r0c"];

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

async function expectMaster(bed: Testbed, writer: SetWriter, name: string): Promise<void> {
  await bed.untilAgreed(LONG_MS);
  expect([await writer.untilAcked(LONG_MS), bed.ownerOf(0)]).toEqual([name, name]);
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
        await expectMaster(bed, writer, siblings[0]);
      },
    );

  (how === "failed" ? bedScenario : longBedScenario)(
    "is not replaced by a sibling that the old master sees as its only replica",
    withAcks(1, [3, 0, 0]),
    async (bed) => {
      const { writer, candidate, siblings } = await untilVoted(bed, how);
      const [sibling, isolated] = siblings;
      bed.partition(candidate, isolated!);
      bed.resume("m0");
      await bed.sim.sleep(LONG_MS);
      bed.kill("m0");
      await bed.sim.sleep(LONG_MS);
      expect(bed.isMaster(sibling)).toBe(false);
      // The sibling must also not start an election after it switches to the winner, which is still marked
      // as failed.
      const lineCount = bed.sim.lines.length;
      bed.heal();
      bed.restart("m0");
      await bed.until(() => bed.masterOf(sibling) === candidate, LONG_MS);
      expect(bed.logged(sibling, "Starting a failover election", lineCount)).toEqual([]);
      await bed.untilAgreed(LONG_MS);
      await writer.untilAcked(LONG_MS);
    },
  );
});

describe("a candidate that crashes before it wins", () => {
  /** Returns before the candidate is flagged FAIL. */
  async function crashCandidate(bed: Testbed): Promise<SetWriter> {
    const { writer } = await untilVoted(bed, "manual");
    bed.kill("r0a");
    expect(competingCandidatesOf(bed.state("r0b"))).toEqual([bed.server("r0a").id]);
    return writer;
  }

  bedScenario("reports the lost election after its restart, and writes resume", TWO_REPLICAS, async (bed) => {
    const writer = await crashCandidate(bed);
    bed.restart("r0a");
    await expectMaster(bed, writer, "m0");
  });

  bedScenario("is overruled by its sibling if it stays down", TWO_REPLICAS, async (bed) => {
    const writer = await crashCandidate(bed);
    expect(await writer.untilAcked(LONG_MS)).toBe("r0b");
    expect(["m0", "r0b"].map((name) => bed.state(name).fence)).toEqual([undefined, undefined]);
  });

  bedScenario("no longer fences its sibling once cluster-write-acks is 0", TWO_REPLICAS, async (bed) => {
    await crashCandidate(bed);
    await bed.must("r0b", "CONFIG SET cluster-write-acks 0");
    await bed.until(() => bed.state("r0b").replication.isFenced === undefined, 1000);
  });

  bedScenario("no longer fences its sibling after CLUSTER FORGET", TWO_REPLICAS, async (bed) => {
    const writer = await crashCandidate(bed);
    for (const name of bed.running) await bed.must(name, "CLUSTER FORGET $r0a");
    await expectMaster(bed, writer, "m0");
  });
});

describe("a candidate that has failed", () => {
  bedScenario("lets its sibling take over after it restarts", TWO_REPLICAS, async (bed) => {
    const { writer } = await untilVoted(bed, "manual");
    bed.kill("r0a");
    bed.kill("m0");
    await bed.sim.sleep(LONG_MS);
    expect(bed.state("r0b").election.phase).toBe("delayed");
    bed.restart("r0a", "m0");
    await bed.until(() => bed.isMaster("r0b"), 4000);
    await writer.verify("r0b");
  });

  bedScenario(
    "does not prevent its sibling from winning when it starts an election with less data",
    TWO_REPLICAS,
    async (bed) => {
      const writer = await SetWriter.start(bed);
      bed.cut("m0", "r0a");
      await bed.must("r0a", "CLIENT KILL TYPE master");
      await bed.until(() => bed.state("r0b").replication.acked?.inSyncReplicas.length === 1, 3000);
      await bed.sim.sleep(500);
      bed.kill("m0");
      await bed.must("r0a", "CLUSTER FAILOVER FORCE"); // so that r0a starts its election first
      await bed.until(() => bed.isMaster("r0b"), 4000);
      await writer.verify("r0b");
    },
  );
});

bedScenario(
  "a replica that is not yet in sync needs the reply of its sibling or its master for a manual failover",
  TWO_REPLICAS,
  async (bed) => {
    await SetWriter.start(bed);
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
    await bed.sim.sleep(1000);
    expect(bed.isMaster("r0a")).toBe(false);
    bed.heal();
    await bed.until(() => bed.isMaster("r0a"), 1000);
  },
);

bedScenario(
  "no write is lost when the later of two isolated winners returns",
  withAcks(2, [3, 0, 0]),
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
    await bed.untilAgreed(LONG_MS);
    await writer.untilAcked(LONG_MS);
  },
);

bedScenario(
  "a sibling does not win a later election while the isolated first winner may acknowledge writes",
  TWO_REPLICAS,
  async (bed) => {
    const { writer, candidate, siblings } = await untilVoted(bed, "failed");
    bed.partition(candidate, "m0");
    bed.resume("m0");
    await bed.sim.sleep(1000);
    expect(bed.masterOf("m0")).toBe(candidate);
    // A newer epoch makes the sibling restart its election, so that it is still a candidate when the masters
    // may vote again.
    await bed.must("m1", "CLUSTER BUMPEPOCH");
    await bed.sim.sleep(LONG_MS);
    expect(bed.isMaster(siblings[0])).toBe(false);
    bed.heal();
    await expectMaster(bed, writer, candidate);
  },
);

bedScenario(
  "a candidate that cannot save its promotion acknowledges its master's writes again",
  withAcks(1, [1, 0, 0]),
  async (bed) => {
    const { writer } = await untilVoted(bed, "manual");
    bed.fillDisk("r0a");
    await bed.sim.sleep(LONG_MS);
    bed.freeDisk("r0a");
    await expectMaster(bed, writer, "m0");
  },
);

bedScenario(
  "a sibling that cannot save its fence does not reply to the candidate",
  TWO_REPLICAS,
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.fillDisk("r0b");
    await bed.must("r0a", "CLUSTER FAILOVER FORCE");
    await bed.sim.sleep(6000);
    await expectMaster(bed, writer, "m0");
  },
);

bedScenario(
  "the candidate chosen by a restarted master fences the remaining in-sync replicas",
  withAcks(2, [3, 0, 0]),
  async (bed) => {
    await SetWriter.start(bed);
    bed.kill("m0");
    await bed.sim.sleep(200);
    bed.restart("m0");
    await bed.until(() => REPLICAS.some((name) => bed.state(name).election.phase === "voting"), 3000);
    expect(REPLICAS.filter((name) => bed.state(name).fence === undefined)).toEqual([]);
  },
);

bedScenario(
  "a fence survives an automatic change of master but not CLUSTER REPLICATE",
  TWO_REPLICAS,
  async (bed) => {
    await untilVoted(bed, "manual");
    bed.kill("r0a");
    await bed.forceClaim("m1", 0, 5460); // all slots of m0
    await bed.until(() => bed.masterOf("r0b") === "m1", 5000);
    expect(competingCandidatesOf(bed.state("r0b"))).toEqual([bed.server("r0a").id]);
    await bed.must("r0b", "CLUSTER REPLICATE $m2");
    expect(competingCandidatesOf(bed.state("r0b"))).toEqual([]);
  },
);
