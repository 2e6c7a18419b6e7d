// A master with cluster-write-acks logs the two cases in which a failover can discard its acknowledged writes.
import { expect } from "bun:test";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { bedScenario, NODE_TIMEOUT_MS } from "./support/testbed.ts";

const WARNING = "has taken over although it was not in sync";

for (const isInSync of [true, false])
  bedScenario(
    `a takeover by a replica that is ${isInSync ? "in sync causes no" : "not in sync causes a"} warning`,
    withAcks(1, [2, 0, 0]),
    async (bed) => {
      const writer = await SetWriter.start(bed);
      if (!isInSync) bed.partition("r0b");
      await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
      writer.stop();
      await bed.must("r0b", "CLUSTER FAILOVER TAKEOVER");
      bed.heal();
      await bed.until(() => !bed.isMaster("m0"), NODE_TIMEOUT_MS);
      expect(bed.logged("m0", WARNING)).toHaveLength(isInSync ? 0 : 1);
    },
  );

bedScenario(
  "an excluded replica that a second majority has elected causes a warning",
  { replicas: [2, 1, 0], directives: { "cluster-write-acks": 1, "cluster-require-full-coverage": "no" } },
  async (bed) => {
    const writer = await SetWriter.start(bed);
    bed.kill("r0b");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    // m0 does not learn that r1a has replaced m1, so both count as voters.
    bed.pause("m1");
    await bed.until(
      () => ["m0", "m2"].every((name) => bed.state(name).lastVoteEpoch > 0),
      4 * NODE_TIMEOUT_MS,
    );
    bed.partition("m0", "m1", "r0b");
    bed.pause("r0a");
    bed.resume("m1");
    bed.restart("r0b");
    expect(await writer.untilAcked(10 * NODE_TIMEOUT_MS + 10_000)).toBe("r0b");
    // The second majority moves on to later epochs, so that its winner's claim prevails.
    const isLater = (name: string): boolean =>
      bed.state(name).myself.configEpoch > bed.state("r0b").currentEpoch;
    while (!["r1a", "m2"].every(isLater))
      for (const name of ["r1a", "m2"]) {
        await bed.must(name, "CLUSTER BUMPEPOCH");
        await bed.sim.sleep(NODE_TIMEOUT_MS);
      }
    bed.resume("r0a");
    await bed.until(() => bed.isMaster("r0a"), 10 * NODE_TIMEOUT_MS);
    bed.heal();
    await bed.until(() => !bed.isMaster("r0b"), 4 * NODE_TIMEOUT_MS);
    expect(bed.logged("r0b", WARNING)).toHaveLength(1);
  },
);
