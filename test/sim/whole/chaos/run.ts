// One run of the whole-node simulator: forms a cluster, exposes it to clients, faults and an operator, lets it
// recover, and checks the result.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster, ownsSlot, untilSolved, viewOf } from "../cluster.ts";
import { runRollingRestart } from "../hosts/rolling-restart.ts";
import { isAsynchronous } from "../judge/observations.ts";
import { repairSlot } from "../migrations.ts";
import { Router } from "../router.ts";
import { BulkClient } from "./bulk-client.ts";
import { check } from "./checker.ts";
import { Faults, MAX_CLOCK_OFFSET_MS } from "./faults.ts";
import { readFinalState } from "./final-state.ts";
import { Ballast, exerciseFullNode } from "./full-memory.ts";
import { acknowledged, SHORT_TTL_MS, TagHistory } from "./history.ts";
import { Judges } from "./judges.ts";
import { Losses } from "./losses.ts";
import { Operator } from "./operator.ts";
import { Pace } from "./pace.ts";
import { chooseHistories, placementProblem } from "./placement.ts";
import { isRollingRestart, profileOf } from "./profiles.ts";
import { ProxyLoad } from "./proxy/load.ts";
import { checkSearches } from "./search/checker.ts";
import { Indexes } from "./search/indexes.ts";
import { PinnedIndexes } from "./search/pinned-indexes.ts";
import { Searchers } from "./search/searchers.ts";
import { Survivors } from "./survivors.ts";
import { SyncMonitor } from "./sync-monitor.ts";
import { Workload } from "./workload.ts";

/** Virtual time that a shard gets to show that it can serve without a node that never returns. */
const TAKEOVER_MS = 10_000;
/** Virtual time that the cluster gets for each step of its recovery. */
const RECOVERY_MS = 40_000;

/** What happened in a run, to show that the run tested something. */
export type Counts = Record<string, number>;

/** The scenario that the seed selects. It adds its numbers to `counts`. */
export function runChaos(sim: Simulation, counts: Counts = {}): Promise<void> {
  return isRollingRestart(sim.seed) ? runRollingRestart(sim, counts) : runCluster(sim, counts);
}

async function runCluster(sim: Simulation, counts: Counts): Promise<void> {
  const profile = profileOf(sim.seed, sim.random);
  sim.note(`* profile ${JSON.stringify(profile)}`);
  const cluster = await Cluster.start(sim, profile);
  const histories = chooseHistories(sim, profile.pinsDatabases);
  // The clients search database 0, so no search may show a document of a pinned database.
  const searched = histories.filter(({ isPinned }) => !isPinned);
  const pace = new Pace(sim);
  const losses = new Losses(cluster, profile.guarantee, histories);
  const workload = new Workload(cluster, histories, profile.fillsMemory, profile.keyType, pace);
  const indexes = new Indexes(cluster, profile, losses);
  await indexes.createPermanent();
  const pinnedIndexes = new PinnedIndexes(cluster, histories);
  await pinnedIndexes.create(indexes);
  await workload.addInitialDocuments();
  const monitor = new SyncMonitor(cluster);
  const judges = new Judges(cluster, profile.guarantee);
  const faults = new Faults(cluster, profile, monitor, losses, judges, pace);
  const proxyLoad = new ProxyLoad(cluster, faults, pace);
  const calmFromMs = sim.nowMs;
  await proxyLoad.start(histories);
  await proxyLoad.runCalmPhase();
  // A database that starts empty must get its first write during the faults.
  for (const history of histories) history.usedFromMs += sim.nowMs - calmFromMs;
  const unusedTags = unusedTagPerShard(histories);
  const ballast = profile.fillsMemory ? new Ballast(cluster, sim.random.pick(unusedTags)) : undefined;
  if (!isAsynchronous(profile)) await judges.start(unusedTags);
  judges.hasOtherFault = (slot) => slot === ballast?.slot;
  // Leave a little room, so that the clients reach the ceiling during the faults.
  await ballast?.removeLast(await ballast.fill(), sim.random.between(1, 10));
  pace.start();
  workload.start();
  const bulk = new BulkClient(cluster, histories, unusedTags);
  const sendingBulk = sim.spawn(bulk.run(pace));

  const operator = new Operator(cluster, profile, faults, histories, workload, losses, pace);
  operator.onMigration = (slots) => proxyLoad.onMigration(slots);
  const searchers = new Searchers(cluster, profile, searched, operator.periods, losses, pace);
  void sim.spawn(monitor.run());
  searchers.start();
  const changingIndexes = sim.spawn(indexes.changeTransient(pace));
  const operating = sim.spawn(operator.run());
  await faults.run();
  sim.note("* the faults have ended");
  bulk.stop();
  const stoppingProxies = sim.spawn(proxyLoad.stop());
  await Promise.all([workload.stop(), sendingBulk, changingIndexes]);
  await searchers.stop();
  const { absent } = faults;
  const hasSuccessor = (): boolean => cluster.shardOf(absent!).some((one) => one !== absent && one.isMaster);
  const mustServe = async (): Promise<boolean> => {
    if (isAsynchronous(profile)) return hasSuccessor() || faults.wasSparedByOtherFaults();
    await judges.awaitProgress(); // a replica may not know yet that it is no longer listed
    return judges.isProgressDue;
  };
  // If the shard's other nodes have lost their data, only the absent node can have the acknowledged writes.
  if (absent !== undefined && !(await sim.poll(mustServe, TAKEOVER_MS, 250))) faults.endOutage();
  await Promise.all([operating, judges.awaitProgress(), stoppingProxies]);
  monitor.stop();
  judges.stop();
  losses.stop();
  const survivors = new Survivors(cluster);
  if (faults.absent !== undefined) survivors.giveUp(faults.absent);

  // Until it is repaired, an open slot may redirect in a circle.
  const intact = histories.filter(({ wasInterrupted }) => !wasInterrupted);
  const probed = [...intact, ...unusedTags.map((tag) => new TagHistory(tag, slotOf(tag)))];
  await untilSolved(sim, RECOVERY_MS, async () => {
    await operator.forgetRemovedNodes();
    const memoryProblem = await ballast?.remove();
    await operator.mergeSplitShards(survivors);
    return memoryProblem ?? (await survivors.healthProblem()) ?? (await writeProblem(cluster, probed));
  });
  for (const { slot, wasInterrupted } of histories) if (wasInterrupted) await repairSlot(cluster, slot);
  await untilSolved(sim, RECOVERY_MS, () => writeProblem(cluster, histories));
  await untilSolved(sim, RECOVERY_MS, () => lagProblem(cluster));
  // This check is not retried, because a master soon reconnects a silent replica, which hides the lag.
  for (const { host, isMaster } of cluster.servers) if (!isMaster) sim.stepClock(host, -60_000);
  const lag = await lagProblem(cluster);
  if (lag !== undefined) throw new Error(`after a clock step, ${lag}`);
  // The cluster has recovered with wrong clocks. A last step takes all clocks past every short expiry.
  // MIGRATE sends a relative TTL, so it can postpone an expiry by the difference between two clocks.
  for (const { host } of cluster.servers) sim.clockOffsetsMs.set(host, 3 * MAX_CLOCK_OFFSET_MS);
  await sim.sleep(SHORT_TTL_MS);
  await untilSolved(
    sim,
    RECOVERY_MS,
    async () =>
      (await survivors.healthProblem()) ??
      (await copyProblem(cluster, histories)) ??
      placementProblem(cluster, histories),
  );
  await untilSolved(sim, RECOVERY_MS, () => indexes.agreementProblem());
  await untilSolved(sim, RECOVERY_MS, () => searchers.finalProblem(indexes.names));
  await untilSolved(sim, RECOVERY_MS, () => pinnedIndexes.problem());

  const problems = checkSearches(searchers.searches, searched);
  problems.unshift(...judges.problems());
  problems.push(...(await bulk.problems()));
  for (const history of histories) problems.push(...check(history, await readFinalState(cluster, history)));
  const shown = [...problems.slice(0, 8), ...(await proxyLoad.problems())];
  if (shown.length > 0) throw new Error(`${shown.join("\n")}\nprofile ${profile.name}`);
  if (ballast !== undefined && survivors.isComplete) await exerciseFullNode(cluster, ballast);

  const add = (name: string, count: number): void => void (counts[name] = (counts[name] ?? 0) + count);
  for (const part of [faults.counts, operator.counts, indexes.counts, searchers.counts(), proxyLoad.counts()])
    for (const [name, count] of Object.entries(part)) add(name, count);
  for (const { writes, wasInterrupted, isPinned, isDurable, seriesReads } of histories) {
    add("closedBucketReads", seriesReads.filter(({ sums = [] }) => sums.length > 0).length);
    if (isPinned) add("pinnedWrites", acknowledged(writes).length);
    for (const { outcome } of writes) add(outcome, 1);
    if (wasInterrupted) add("interruptedSlots", 1);
    else if (profile.guarantee === "none") add("asynchronousSlots", 1);
    else add(isDurable ? "verifiedSlots" : "excusedSlots", 1);
  }
  if (!survivors.isComplete) add("missingNodes", 1);
  for (const { starts } of cluster.servers) add("restarts", starts - 1);
  add(
    "resumedFromAof",
    sim.lines.filter((line) => line.includes("Restored the replication position")).length,
  );
}

/** Returns a hash tag for each of the three initial shards. The operator does not move these tags' slots. */
function unusedTagPerShard(histories: readonly TagHistory[]): string[] {
  const tags = new Map<number, string>();
  for (let i = 0; tags.size < 3; i++) {
    const slot = slotOf(`p${i}`);
    if (histories.every((history) => history.slot !== slot))
      tags.set(Math.floor((3 * slot + 1) / SLOT_COUNT), `p${i}`);
  }
  return [...tags.values()];
}

/** Each hash tag and pinned database must accept writes again. */
async function writeProblem(cluster: Cluster, histories: readonly TagHistory[]): Promise<string | undefined> {
  const probe = async (history: TagHistory): Promise<string | undefined> => {
    const { slot, database } = history;
    const router = new Router(cluster);
    const reply = await router.send(slot, [["SET", history.key("probe"), 1]], database);
    router.close();
    return reply === "OK" ? undefined : `a write to slot ${slot} in database ${database} gets ${reply}`;
  };
  return (await Promise.all(histories.map(probe))).find((problem) => problem !== undefined);
}

/** Idle replicas must keep acknowledging, or `min-replicas-to-write` would refuse writes. */
async function lagProblem({ servers, sim }: Cluster): Promise<string | undefined> {
  await sim.sleep(2000);
  for (const server of servers) {
    const lags = String(await server.call("INFO", "replication")).match(/(?<=lag=)-?\d+/g) ?? [];
    if (lags.some((lag) => lag !== "0" && lag !== "1"))
      return `the replicas of ${server.name} lag by ${lags} s`;
  }
  return undefined;
}

/** Replicas must equal their masters, and a master must have neither open slots nor keys of other slots. */
async function copyProblem(cluster: Cluster, histories: readonly TagHistory[]): Promise<string | undefined> {
  for (const shard of cluster.shards) {
    const digests = await Promise.all(shard.map((server) => server.call("DEBUG", "DIGEST")));
    if (new Set(digests).size > 1) return `the data of ${shard.map(({ name }) => name)} differs: ${digests}`;
    const master = shard.find(({ isMaster }) => isMaster)!;
    const own = (await viewOf(master)).find(({ id }) => id === master.id)!;
    if (own.openSlots.length > 0) return `${master.name} has the open slots ${own.openSlots}`;
    for (const { slot } of histories) {
      const count = await master.call("CLUSTER", "COUNTKEYSINSLOT", slot);
      if (count !== 0 && !ownsSlot(own, slot))
        return `${master.name} has ${count} keys of slot ${slot}, which it does not own`;
    }
  }
  return undefined;
}
