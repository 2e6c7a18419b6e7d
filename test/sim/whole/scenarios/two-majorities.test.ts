// A partition during the promotion of r1a leaves two majorities of the masters. One unlists r0a, the only in-sync replica
// of m0, and acknowledges writes. The other has later epochs, and must not elect r0a.
import { expect } from "bun:test";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { cut } from "../steps.ts";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { bedScenario, DURABLE, NODE_TIMEOUT_MS, type Testbed } from "./support/testbed.ts";

const BOUND_MS = 10 * NODE_TIMEOUT_MS + 10_000;
/** How far the second side's epochs are ahead. Each epoch lengthens the partition by a node timeout. */
const EPOCH_LEAD = repetitions(8, 100);

const layout = (replicas = 2, directives = {}) => ({
  replicas: [replicas, 1, 0],
  directives: { "cluster-require-full-coverage": "no", ...directives },
});

/**
 * Returns once the second side has had time to elect r0a. The partition is still in force.
 * @param secondSide the replicas that stay with r0a
 */
async function splitVoters(bed: Testbed, secondSide = ["r0a"]) {
  const master = bed.masterOf("r0a")!;
  const others = bed.names.filter((name) => bed.masterOf(name) === master && !secondSide.includes(name));
  const writer = await SetWriter.start(bed);
  bed.kill(...others);
  await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
  const { currentEpoch } = bed.state(master);
  // The master does not learn that r1a has replaced m1, so both count as voters.
  bed.pause("m1");
  await bed.until(
    () => [master, "m2"].every((name) => bed.state(name).lastVoteEpoch > currentEpoch),
    4 * NODE_TIMEOUT_MS,
  );
  bed.partition(master, "m1", ...others);
  for (const name of secondSide) bed.pause(name);
  bed.resume("m1");
  bed.restart(...others);
  expect(await writer.untilAcked(BOUND_MS)).toBe(master);
  await bed.until(() => others.every((name) => bed.inSyncList(name).includes(name)), BOUND_MS);
  const isLater = (name: string): boolean =>
    bed.state(name).myself.configEpoch > bed.state(master).currentEpoch + EPOCH_LEAD;
  while (!["r1a", "m2"].every(isLater))
    for (const name of ["r1a", "m2"]) {
      await bed.must(name, "CLUSTER BUMPEPOCH");
      await bed.sim.sleep(NODE_TIMEOUT_MS);
    }
  for (const name of secondSide) bed.resume(name);
  await bed.sim.sleep(5 * NODE_TIMEOUT_MS);
  expect(secondSide.filter((name) => bed.isMaster(name))).toEqual([]);
  return writer;
}

/** Cuts both directions between two nodes at once. Returns a function that heals them. */
function disconnect(bed: Testbed, one: string, other: string) {
  const pair = [bed.server(one), bed.server(other)];
  return cut(bed.sim, pair, pair);
}

for (const replicas of variants([2, 3], 0))
  bedScenario(`the master keeps its shard, with ${replicas} replicas`, layout(replicas), async (bed) => {
    const writer = await splitVoters(bed);
    bed.heal();
    await bed.cluster.untilHealthy();
    expect(await writer.untilAcked(BOUND_MS)).toBe("m0");
  });

bedScenario(
  "two outdated replicas do not elect each other, with cluster-write-acks 2",
  layout(4, { "cluster-write-acks": 2 }),
  async (bed) => {
    const writer = await splitVoters(bed, ["r0a", "r0b"]);
    bed.heal();
    await bed.cluster.untilHealthy();
    expect(await writer.untilAcked(BOUND_MS)).toBe("m0");
  },
);

bedScenario(
  "a restarted master yields to its listed replica, which the outdated one cannot reach",
  layout(),
  async (bed) => {
    const writer = await splitVoters(bed);
    bed.kill("m0");
    bed.heal();
    const reconnect = disconnect(bed, "r0a", "r0b");
    bed.restart("m0");
    expect(await writer.untilAcked(BOUND_MS)).toBe("r0b");
    reconnect();
    await bed.cluster.untilHealthy();
    await writer.untilAcked(BOUND_MS);
  },
);

bedScenario(
  "a paused replica is the last one with the writes, after an earlier failover",
  layout(3),
  async (bed) => {
    await bed.must("r0c", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r0c"), BOUND_MS);
    await bed.untilAgreed(BOUND_MS);
    const writer = await splitVoters(bed);
    bed.kill("r0c", "m0");
    bed.pause("r0b");
    bed.heal();
    bed.restart("m0");
    expect(await writer.isAckedWithin(5 * NODE_TIMEOUT_MS)).toBe(false);
    bed.resume("r0b");
    bed.restart("r0c");
    expect(await writer.untilAcked(BOUND_MS)).toBe("r0b");
  },
);

for (const [lost, survivor] of [
  ["m0", "r0b"],
  ["r0b", "m0"],
] as const)
  bedScenario(`the writes survive although ${lost} never returns`, layout(), async (bed) => {
    const writer = await splitVoters(bed);
    bed.kill(lost);
    bed.heal();
    expect(await writer.untilAcked(BOUND_MS)).toBe(survivor);
  });

for (const restarted of variants([["r0a"], ["m0", "r0b"], ["m0", "r0a", "r0b"]], 2))
  bedScenario(`the writes survive a restart of ${restarted.join(", ")}`, layout(2, DURABLE), async (bed) => {
    const writer = await splitVoters(bed);
    bed.kill(...restarted);
    bed.restart(...restarted);
    await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
    bed.heal();
    await bed.cluster.untilHealthy();
    await writer.untilAcked(BOUND_MS);
  });

bedScenario(
  "the outdated replica waits for the first side's processes, which have ended",
  layout(2, DURABLE),
  async (bed) => {
    const writer = await splitVoters(bed);
    bed.kill("m0", "r0b");
    bed.heal();
    expect(await writer.isAckedWithin(4 * NODE_TIMEOUT_MS)).toBe(false);
    expect(await bed.waitingFor("r0a")).toContain("m0");
    bed.restart("m0", "r0b");
    await writer.untilAcked(BOUND_MS);
  },
);

bedScenario("a master that has lost its data waits for its paused replica", layout(), async (bed) => {
  const writer = await splitVoters(bed);
  bed.kill("m0");
  bed.pause("r0b");
  bed.heal();
  bed.restart("m0");
  expect(await writer.isAckedWithin(4 * NODE_TIMEOUT_MS)).toBe(false);
  expect(await bed.waitingFor("m0")).toEqual(["r0b"]);
  bed.resume("r0b");
  expect(await writer.untilAcked(BOUND_MS)).toBe("r0b");
});

bedScenario(
  "the shard resumes once its last listed replica is forgotten",
  layout(2, DURABLE),
  async (bed) => {
    const writer = await splitVoters(bed);
    bed.kill("m0", "r0b");
    bed.heal();
    bed.restart("m0");
    expect(await writer.isAckedWithin(4 * NODE_TIMEOUT_MS)).toBe(false);
    for (const name of bed.running) await bed.must(name, "CLUSTER FORGET $r0b");
    expect(await writer.untilAcked(BOUND_MS)).toBe("m0");
  },
);

bedScenario(
  "a shard without files resumes if no node has the first side's writes any more",
  layout(),
  async (bed) => {
    const writer = await splitVoters(bed);
    bed.kill("m0", "r0b");
    bed.heal();
    bed.restart("m0", "r0b");
    expect(await writer.isAckedWithin(BOUND_MS)).toBe(true);
  },
);

bedScenario(
  "a new replica with a later configEpoch of its own lets writes resume",
  withAcks(1, [2, 0, 0], 2),
  async (bed) => {
    const writer = await SetWriter.start(bed);
    const listEpoch = bed.state("m0").myself.configEpoch;
    const spare = ["s0", "s1"].find((name) => bed.state(name).myself.configEpoch > listEpoch)!;
    bed.kill("r0b");
    await bed.sim.sleep(3 * NODE_TIMEOUT_MS);
    bed.kill("m0");
    await bed.until(() => bed.ownerOf(writer.slot) === "r0a", BOUND_MS);
    await bed.must(spare, "CLUSTER REPLICATE $r0a");
    expect(await writer.untilAcked(BOUND_MS)).toBe("r0a");
  },
);
