// The checks that end every run of a sweep.
import { untilSolved } from "../cluster.ts";
import { isBarred } from "../judge/observations.ts";
import { type JudgedCluster, RECOVERY_MS } from "./judged-cluster.ts";
import { bar, removeLostNodes, repeatForgetting } from "./membership.ts";

/** Checks progress under the current faults, ends them all, and checks progress, recovery and durability. */
export async function finish(judged: JudgedCluster): Promise<void> {
  const { cluster, judge, destroyed, problems } = judged;
  const { sim } = cluster;
  await judge.awaitProgress();
  sim.note("* all faults end");
  const survivors = cluster.servers.filter((server) => !destroyed.has(server));
  judged.heal();
  for (const server of survivors) {
    server.volume.hang(0);
    server.start().process!.isPaused = false;
  }
  // A process that is blocked in an fsync continues only at the time when the disk was to resume.
  await sim.sleep(Math.max(0, ...survivors.map(({ process }) => process!.localMs - sim.nowMs)));
  await judge.awaitProgress();
  for (const server of survivors.filter(isBarred)) await bar(server, "no");
  await removeLostNodes(judged);
  await untilSolved(sim, RECOVERY_MS, async () => {
    for (const server of survivors) server.start(); // a SHUTDOWN may have waited for the faults to end
    await repeatForgetting(judged);
    // Reading the nodes' state is much cheaper than asking them, so RESP only confirms the result.
    return judged.convergenceProblem() ?? (await cluster.healthProblem());
  }).catch((error: Error) => problems.push(`no recovery: ${error.message}`));
  await judge.verify();
}
