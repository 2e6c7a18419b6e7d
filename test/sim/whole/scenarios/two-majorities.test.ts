// A partition during a promotion leaves two majorities of the masters. One excludes r0a, the only in-sync replica of
// m0. The other elects r0a under a later epoch. The writes that the first side has acknowledged must survive.
import { expect } from "bun:test";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { cut } from "../steps.ts";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { bedScenario, DURABLE, NODE_TIMEOUT_MS, type Testbed } from "./support/testbed.ts";

const BOUND_MS = 10 * NODE_TIMEOUT_MS + 10_000;
/** How far the second side's epochs are ahead. Each epoch lengthens the partition by a node timeout. */
const EPOCH_LEAD = repetitions(8, 100);
const WARNING = "reports that this shard had another master";

const layout = (replicas = 2, directives = {}) => ({
  replicas: [replicas, 1, 0],
  directives: { "cluster-write-acks": 1, "cluster-require-full-coverage": "no", ...directives },
});

/**
 * Returns the writer and the master on the first side. The partition is still in force.
 * @param secondSide the replicas that stay with r0a
 */
async function electTwice(bed: Testbed, secondSide = ["r0a"]) {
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
  const rival = await writer.untilAcked(BOUND_MS);
  expect(others).toContain(rival);
  const isLater = (name: string): boolean =>
    bed.state(name).myself.configEpoch > bed.state(rival).currentEpoch + EPOCH_LEAD;
  while (!["r1a", "m2"].every(isLater))
    for (const name of ["r1a", "m2"]) {
      await bed.must(name, "CLUSTER BUMPEPOCH");
      await bed.sim.sleep(NODE_TIMEOUT_MS);
    }
  bed.resume("r0a");
  await bed.until(() => bed.isMaster("r0a"), 10 * NODE_TIMEOUT_MS);
  for (const name of secondSide.slice(1)) bed.resume(name);
  return { writer, rival };
}

/** Cuts both directions between two nodes at once. Returns a function that heals them. */
function disconnect(bed: Testbed, one: string, other: string) {
  const pair = [bed.server(one), bed.server(other)];
  return cut(bed.sim, pair, pair);
}

/** Waits until the first side has yielded to r0a, and then until the shard accepts writes and has all earlier ones. */
async function expectRecovery(bed: Testbed, writer: SetWriter) {
  await bed.until(() => bed.logged("r0a", WARNING).length > 0, BOUND_MS);
  expect(await writer.untilAcked(BOUND_MS)).not.toBe("r0a");
}

for (const replicas of variants([2, 3], 0))
  bedScenario(`a master with older data yields, with ${replicas} replicas`, layout(replicas), async (bed) => {
    const { writer } = await electTwice(bed);
    bed.heal();
    await expectRecovery(bed, writer);
    await bed.untilAgreed(BOUND_MS);
  });

bedScenario(
  "one report is not enough with cluster-write-acks 2",
  layout(4, { "cluster-write-acks": 2 }),
  async (bed) => {
    const { writer } = await electTwice(bed, ["r0a", "r0b"]);
    await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
    bed.heal();
    await expectRecovery(bed, writer);
    await bed.untilAgreed(BOUND_MS);
  },
);

bedScenario("the report of a replica that cannot be promoted does not count", layout(3), async (bed) => {
  await bed.must("r0c", "CONFIG SET cluster-replica-no-failover yes");
  await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
  const { writer } = await electTwice(bed, ["r0a", "r0c"]);
  await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
  bed.heal();
  await expectRecovery(bed, writer);
});

bedScenario("a restarted replica remembers a rival that has become a replica", layout(), async (bed) => {
  const { writer } = await electTwice(bed);
  bed.kill("m0");
  bed.heal();
  const reconnect = disconnect(bed, "r0a", "r0b");
  bed.restart("m0");
  await bed.until(() => ["m0", "r0b"].every((name) => bed.masterOf(name) === "r0a"), BOUND_MS);
  await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
  bed.kill("m0");
  bed.restart("m0");
  expect(await writer.isAckedWithin(4 * NODE_TIMEOUT_MS)).toBe(false);
  reconnect();
  await expectRecovery(bed, writer);
});

bedScenario(
  "a replica that learns of the winner from a third node remembers the rival",
  layout(3),
  async (bed) => {
    await bed.must("r0c", "CLUSTER FAILOVER");
    await bed.until(() => bed.isMaster("r0c"), BOUND_MS);
    await bed.untilAgreed(BOUND_MS);
    const { writer, rival } = await electTwice(bed);
    const reporter = rival === "m0" ? "r0b" : "m0";
    bed.kill("r0c", reporter);
    bed.pause(rival);
    bed.heal();
    const reconnect = disconnect(bed, "r0a", reporter);
    bed.restart(reporter);
    await bed.until(() => bed.masterOf(reporter) === "r0a", BOUND_MS);
    reconnect();
    expect(await writer.isAckedWithin(5 * NODE_TIMEOUT_MS)).toBe(false);
    bed.resume(rival);
    bed.restart("r0c");
    await expectRecovery(bed, writer);
  },
);

bedScenario(
  "a replica that cannot be promoted syncs with a winner that has no report",
  layout(3),
  async (bed) => {
    await bed.must("r0c", "CONFIG SET cluster-replica-no-failover yes");
    const writer = await SetWriter.start(bed);
    bed.kill("r0b");
    await bed.sim.sleep(3 * NODE_TIMEOUT_MS);
    bed.kill("m0");
    await bed.until(() => bed.masterOf("r0c") === "r0a", BOUND_MS);
    await bed.untilSynced("r0c", BOUND_MS);
    expect(await writer.isAckedWithin(NODE_TIMEOUT_MS)).toBe(false);
  },
);

for (const lost of ["m0", "r0b"])
  bedScenario(`the writes survive although ${lost} never returns`, layout(), async (bed) => {
    const { writer } = await electTwice(bed);
    bed.kill(lost);
    bed.heal();
    await expectRecovery(bed, writer);
  });

for (const restarted of variants([["r0a"], ["m0", "r0b"], ["m0", "r0a", "r0b"]], 2))
  bedScenario(`the writes survive a restart of ${restarted.join(", ")}`, layout(2, DURABLE), async (bed) => {
    const { writer } = await electTwice(bed);
    bed.kill(...restarted);
    bed.restart(...restarted);
    await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
    bed.heal();
    await expectRecovery(bed, writer);
  });

bedScenario(
  "a restarted master waits for a rival whose process has ended",
  layout(2, DURABLE),
  async (bed) => {
    const { writer, rival } = await electTwice(bed);
    bed.kill("m0");
    bed.heal();
    await bed.until(() => bed.state("r0a").nodes.get(bed.server(rival).id)!.masterId === null, BOUND_MS);
    bed.kill(rival, "r0a");
    bed.restart("r0a");
    await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
    bed.restart("m0", rival);
    await expectRecovery(bed, writer);
  },
);

bedScenario(
  "a new replica's own epoch does not count as a rival's",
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

bedScenario("a winner does not wait for a node that cannot be promoted", layout(3), async (bed) => {
  const writer = await SetWriter.start(bed);
  await bed.must("m0", "CONFIG SET cluster-replica-no-failover yes");
  bed.kill("r0b", "r0c");
  await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
  bed.kill("r0a");
  bed.restart("r0b", "r0c");
  await writer.untilAcked(BOUND_MS);
  expect(["r0b", "r0c"].flatMap((name) => bed.logged(name, "election won"))).toHaveLength(1);
});

bedScenario("a replica that has lost its data makes the master wait for the rival", layout(), async (bed) => {
  const { writer } = await electTwice(bed);
  bed.kill("m0");
  bed.pause("r0b");
  bed.heal();
  bed.restart("m0");
  await bed.until(() => bed.logged("r0a", WARNING).length > 0, BOUND_MS);
  expect(await writer.isAckedWithin(4 * NODE_TIMEOUT_MS)).toBe(false);
  bed.resume("r0b");
  await expectRecovery(bed, writer);
});

bedScenario("the master resumes once the rival is forgotten", layout(), async (bed) => {
  const { writer } = await electTwice(bed);
  bed.kill("m0", "r0b");
  bed.heal();
  bed.restart("m0");
  await bed.until(() => bed.logged("r0a", WARNING).length > 0, BOUND_MS);
  for (const name of bed.running) await bed.must(name, "CLUSTER FORGET $r0b");
  expect(await writer.isAckedWithin(BOUND_MS)).toBe(true);
});

bedScenario("the master resumes if no node has the rival's writes any more", layout(), async (bed) => {
  const { writer } = await electTwice(bed);
  bed.kill("m0", "r0b");
  bed.heal();
  bed.restart("m0", "r0b");
  expect(await writer.isAckedWithin(BOUND_MS)).toBe(true);
});
