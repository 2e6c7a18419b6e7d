// A partition during a promotion leaves two majorities of the masters. One excludes r0a, the only in-sync replica of
// m0. The other elects r0a under a later epoch. The writes that the first side has acknowledged must survive.
import { expect } from "bun:test";
import { SetWriter } from "./support/set-writer.ts";
import { bedScenario, DURABLE, NODE_TIMEOUT_MS, type Testbed } from "./support/testbed.ts";

const BOUND_MS = 10 * NODE_TIMEOUT_MS + 10_000;
const WARNING = "reports that this shard had another master";

const layout = (replicas = 2, directives = {}) => ({
  replicas: [replicas, 1, 0],
  directives: { "cluster-write-acks": 1, "cluster-require-full-coverage": "no", ...directives },
});

/** Returns the writer and the master on the first side. The partition is still in force. */
async function electTwice(bed: Testbed) {
  const others = bed.names.filter((name) => name.startsWith("r0") && name !== "r0a");
  const writer = await SetWriter.start(bed);
  bed.kill(...others);
  await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
  // m0 does not learn that r1a has replaced m1, so both count as voters.
  bed.pause("m1");
  await bed.until(() => ["m0", "m2"].every((name) => bed.state(name).lastVoteEpoch > 0), 4 * NODE_TIMEOUT_MS);
  bed.partition("m0", "m1", ...others);
  bed.pause("r0a");
  bed.resume("m1");
  bed.restart(...others);
  const rival = await writer.untilAcked(BOUND_MS);
  expect(others).toContain(rival);
  const isLater = (name: string): boolean =>
    bed.state(name).myself.configEpoch > bed.state(rival).currentEpoch + 100;
  while (!["r1a", "m2"].every(isLater))
    for (const name of ["r1a", "m2"]) {
      await bed.must(name, "CLUSTER BUMPEPOCH");
      await bed.sim.sleep(NODE_TIMEOUT_MS);
    }
  bed.resume("r0a");
  await bed.until(() => bed.isMaster("r0a"), 10 * NODE_TIMEOUT_MS);
  return { writer, rival };
}

/** Waits until the first side has yielded to r0a, and then until the shard accepts writes and has all earlier ones. */
async function expectRecovery(bed: Testbed, writer: SetWriter) {
  await bed.until(() => bed.logged("r0a", WARNING).length > 0, BOUND_MS);
  expect(await writer.untilAcked(BOUND_MS)).not.toBe("r0a");
}

for (const replicas of [2, 3])
  bedScenario(`a master with older data yields, with ${replicas} replicas`, layout(replicas), async (bed) => {
    const { writer } = await electTwice(bed);
    bed.heal();
    await expectRecovery(bed, writer);
    await bed.untilAgreed(BOUND_MS);
  });

for (const lost of ["m0", "r0b"])
  bedScenario(`the writes survive although ${lost} never returns`, layout(), async (bed) => {
    const { writer } = await electTwice(bed);
    bed.kill(lost);
    bed.heal();
    await expectRecovery(bed, writer);
  });

for (const restarted of [["r0a"], ["m0", "r0b"], ["m0", "r0a", "r0b"]])
  bedScenario(`the writes survive a restart of ${restarted.join(", ")}`, layout(2, DURABLE), async (bed) => {
    const { writer } = await electTwice(bed);
    bed.kill(...restarted);
    bed.restart(...restarted);
    await bed.sim.sleep(4 * NODE_TIMEOUT_MS);
    bed.heal();
    await expectRecovery(bed, writer);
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
