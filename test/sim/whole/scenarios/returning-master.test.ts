// A master returns while its peers still flag it FAIL. No election may undo a write that it then acknowledges.
import { expect } from "bun:test";
import { hasFailed } from "../../../../src/cluster/node.ts";
import { variants } from "../../../support/repetitions.ts";
import { CONFIG_SAVED_MS, connect } from "../steps.ts";
import { SetWriter } from "./support/set-writer.ts";
import {
  bedScenario,
  DURABLE,
  keyIn,
  type Layout,
  NODE_TIMEOUT_MS,
  type Testbed,
} from "./support/testbed.ts";

const VOTERS = ["m1", "m2"];
const DELAY_MS = 30;

const layout = (replicas: number): Layout => ({
  replicas: [replicas, 0, 0],
  delayMs: DELAY_MS,
  directives: DURABLE,
});

const flagsMaster = (bed: Testbed, name: string): boolean =>
  hasFailed(bed.state(name).nodes.get(bed.server("m0").id)!);

const untilVoting = (bed: Testbed): Promise<void> =>
  bed.until(() => bed.state("r0a").election.phase === "voting", 3 * NODE_TIMEOUT_MS);

/** Delays the votes for r0a, and returns once they are on their way. */
async function delayVotes(bed: Testbed, delayMs: number): Promise<void> {
  await untilVoting(bed);
  for (const name of VOTERS)
    bed.sim.network.route(bed.server(name).host, bed.server("r0a").host).extraDelayMs = delayMs;
  await bed.until(() => VOTERS.every((name) => bed.logged(name, "auth granted").length > 0), 1000);
}

/** Writes until every election has ended. Rejects if an acknowledged write is lost. */
async function keepWriting(bed: Testbed): Promise<void> {
  // A master that has not noticed its partition serves until it learns of the election, within two round trips.
  await bed.until(() => bed.server("m0").node?.cluster?.state.ok !== true, 5 * DELAY_MS);
  const writer = await SetWriter.start(bed, 0, 2 * NODE_TIMEOUT_MS);
  await writer.untilAcked(5000);
}

/** Kills all nodes, and restarts all but m0. */
async function restartWithoutMaster(bed: Testbed): Promise<void> {
  await bed.sim.sleep(CONFIG_SAVED_MS);
  bed.kill(...bed.names);
  bed.restart(...bed.names.filter((name) => name !== "m0"));
}

for (const replicas of [1, 2])
  for (const lateMs of variants([3000, 1900, 2000, 2100, 2200, 5500, 6000, 9000], 0))
    bedScenario(
      `a master of ${replicas} replicas that starts ${lateMs} ms after the other nodes loses no write`,
      layout(replicas),
      async (bed) => {
        const writer = await SetWriter.start(bed, 0, 0);
        await restartWithoutMaster(bed);
        await bed.sim.sleep(lateMs);
        bed.restart("m0");
        await writer.untilAcked(1000);
        await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
        await writer.untilAcked(1000);
      },
    );

bedScenario(
  "a master whose replica stays down is not flagged FAIL once it serves",
  layout(1),
  async (bed) => {
    bed.kill("r0a");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    bed.kill("m0");
    await bed.until(() => VOTERS.every((name) => flagsMaster(bed, name)), 2 * NODE_TIMEOUT_MS);
    bed.restart("m0");
    await bed.until(() => bed.running.every((name) => bed.state(name).ok), 1000);
  },
);

const ABSENCES: Record<string, readonly [leave: (bed: Testbed) => void, back: (bed: Testbed) => void]> = {
  crash: [(bed) => bed.kill("m0"), (bed) => bed.restart("m0")],
  pause: [(bed) => bed.pause("m0"), (bed) => bed.resume("m0")],
  partition: [(bed) => bed.partition("m0"), (bed) => bed.heal()],
};

for (const [absence, [leave, comeBack]] of Object.entries(ABSENCES)) {
  bedScenario(`a master returns from a ${absence} while the votes are in transit`, layout(1), async (bed) => {
    await bed.sim.sleep(CONFIG_SAVED_MS);
    leave(bed);
    await delayVotes(bed, 800);
    comeBack(bed);
    await keepWriting(bed);
  });

  bedScenario(`a master returns from a ${absence} while the candidate is paused`, layout(1), async (bed) => {
    await bed.sim.sleep(CONFIG_SAVED_MS);
    leave(bed);
    await untilVoting(bed);
    bed.pause("r0a");
    await bed.sim.sleep(100);
    comeBack(bed);
    void bed.sim.sleep(1.5 * NODE_TIMEOUT_MS).then(() => bed.resume("r0a"));
    await keepWriting(bed);
  });
}

bedScenario("a master restarts during the election of a manual failover", layout(1), async (bed) => {
  await bed.sim.sleep(CONFIG_SAVED_MS);
  await bed.must("r0a", "CLUSTER FAILOVER");
  await delayVotes(bed, 800);
  bed.kill("m0");
  bed.restart("m0");
  await keepWriting(bed);
});

bedScenario(
  "a master that restarts without data does not stop the election of its replica",
  { replicas: [1, 0, 0] },
  async (bed) => {
    await bed.fill("m0", 1, 10);
    await bed.sim.sleep(CONFIG_SAVED_MS);
    bed.kill("m0");
    await delayVotes(bed, 800);
    bed.server("m0").directives = { ...bed.server("m0").directives, requirepass: "blocks-the-sync" };
    bed.restart("m0");
    await bed.until(() => bed.isMaster("r0a"), 2000);
    expect(bed.keyCount("r0a", 1)).toBe(10);
  },
);

bedScenario("a master that only its replica can reach is replaced", layout(1), async (bed) => {
  for (const name of VOTERS) bed.cut("m0", name);
  await bed.until(() => bed.isMaster("r0a"), 2 * NODE_TIMEOUT_MS);
});

bedScenario(
  "a master that was replaced during a pause of under a second rejects the writes in its sockets",
  { replicas: [1, 0, 0], delayMs: 1, directives: { "cluster-node-timeout": 300 } },
  async (bed) => {
    const connection = await connect(bed.server("m0"));
    bed.pause("m0");
    const reply = connection.call("SET", keyIn(0, "k"), 1);
    await bed.until(() => bed.isMaster("r0a"), 3000);
    bed.resume("m0");
    expect(await reply).toMatch(/^-(CLUSTERDOWN|MOVED)/);
  },
);
