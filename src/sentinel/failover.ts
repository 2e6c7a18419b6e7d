// Runs a Sentinel failover: elect a leader, promote a replica, reconfigure the other replicas to replicate
// from the promoted replica, and finally switch the master's address. Each phase starts as soon as the
// previous phase is confirmed.
import { sendCommand, requestInfo, sendHellos } from "./connections.ts";
import { askPeers, canElect, countVotes } from "./election.ts";
import type { Address, Failover, Master, Peer, Replica, Server } from "./instance.ts";
import { isConnected } from "./link.ts";
import { beginConfigEpoch, changeAddress } from "./masters.ts";
import { bestReplica } from "./promotion.ts";
import type { StepContext } from "./step-context.ts";

/**
 * Before starting a failover, a sentinel waits this long for each reachable sentinel with a smaller ID.
 * Staggering the candidates avoids split votes.
 */
const STAGGER_MS = 100;
/** Maximum time that replica selection waits for the replicas to report their final offsets. */
const OFFSETS_TIMEOUT_MS = 500;
/** Maximum random delay before a retry after a split vote. */
const RETRY_MS = 1000;

export function startFailover(step: StepContext, master: Master, isForced: boolean): void {
  const { state, nowMs } = step;
  const epoch = ++state.currentEpoch;
  master.failover = { phase: "electing", epoch, isForced, isRequestSent: false, sinceMs: nowMs };
  master.lastAttemptAtMs = nowMs;
  master.awaitsVoters = false;
  step.save();
  step.emitEvent("warning", "+new-epoch", String(epoch), master);
  step.emitInstanceEvent("warning", "+try-failover", master);
}

/**
 * Starts a failover if the master is ODOWN. Two attempts are normally at least twice the `failover-timeout`
 * apart. That wait is skipped in two cases: the sentinel that this sentinel voted for is down, or the last
 * election had too few reachable sentinels and enough of them are back.
 */
export function startWhenDue(step: StepContext, master: Master): void {
  const { nowMs, state } = step;
  if (!master.isObjectivelyDown || master.failover.phase !== "none" || !state.isSaved) return;
  const lostLeader = findLostLeader(step, master);
  const openSinceMs = Math.max(master.objectivelyDownSinceMs, lostLeader?.downSinceMs ?? 0);
  if (nowMs - openSinceMs < rankOf(step, master) * STAGGER_MS) return;
  const waitMs = master.settings.failoverTimeoutMs * 2;
  const haveVotersReturned = master.awaitsVoters && canElect(master);
  if (nowMs - master.lastAttemptAtMs < waitMs && lostLeader === undefined && !haveVotersReturned) {
    if (master.delayLoggedForMs === master.lastAttemptAtMs) return;
    master.delayLoggedForMs = master.lastAttemptAtMs;
    const seconds = Math.ceil((master.lastAttemptAtMs + waitMs - nowMs) / 1000);
    return step.log(
      "warning",
      `Next failover delay: the next attempt is in ${seconds} seconds at the earliest`,
    );
  }
  startFailover(step, master, false);
}

/** Returns this sentinel's rank: the number of reachable sentinels with a smaller ID. */
function rankOf({ state }: StepContext, master: Master): number {
  return [...master.sentinels.values()].filter(({ name, isDown }) => !isDown && name < state.id).length;
}

/**
 * Returns the sentinel that this sentinel voted for, if that sentinel is down and so cannot complete its
 * failover. Otherwise returns undefined.
 */
function findLostLeader(
  { state }: StepContext,
  { votedFor = state.id, sentinels }: Master,
): Peer | undefined {
  const leader = sentinels.get(votedFor);
  return leader?.isDown === true ? leader : undefined;
}

export function advanceFailover(step: StepContext, master: Master): void {
  const { failover } = master;
  switch (failover.phase) {
    case "none":
      return;
    case "electing":
      return elect(step, master, failover);
    case "promoting":
      return promote(step, master, failover);
    case "promoted":
      return reconfigure(step, master, failover);
    default:
      failover satisfies never;
  }
}

type In<Phase extends Failover["phase"]> = Extract<Failover, { readonly phase: Phase }>;

function elect(step: StepContext, master: Master, failover: In<"electing">): void {
  const { state, nowMs } = step;
  const { epoch, isForced, isRequestSent, sinceMs } = failover;
  const outcome = countVotes(step, master, epoch);
  if (outcome === "overtaken") {
    master.failover = { ...failover, epoch: state.currentEpoch, isRequestSent: false };
    return advanceFailover(step, master);
  }
  // This sentinel's own vote counts only once it is on disk. Otherwise the sentinel could vote again in the
  // same epoch after a crash.
  if (!state.isSaved) return;
  if (!isRequestSent) {
    master.failover = { ...failover, isRequestSent: true };
    askPeers(step, master, true);
  }
  if (outcome !== "won" && !isForced) {
    const timeoutMs = Math.min(state.timings.electionTimeout, master.settings.failoverTimeoutMs);
    if (outcome !== "split" && nowMs - sinceMs <= timeoutMs) return;
    if (outcome === "split")
      master.lastAttemptAtMs = nowMs + step.random() * RETRY_MS - master.settings.failoverTimeoutMs * 2;
    master.awaitsVoters = !canElect(master);
    return abort(step, master, "-failover-abort-not-elected");
  }
  if (awaitsOffsets(master) && nowMs - sinceMs < OFFSETS_TIMEOUT_MS) return;
  step.emitInstanceEvent("warning", "+elected-leader", master);
  if (state.crashes.has("crash-after-election")) return step.addEffect({ type: "crash" });
  step.emitInstanceEvent("warning", "+failover-state-select-slave", master);
  const replica = bestReplica(step, master);
  if (replica === undefined) return abort(step, master, "-failover-abort-no-good-slave");
  step.emitInstanceEvent("warning", "+selected-slave", replica);
  master.failover = { phase: "promoting", epoch, isForced, replica, isRequestSent: false, sinceMs: nowMs };
  step.emitInstanceEvent("notice", "+failover-state-send-slaveof-noone", replica);
  advanceFailover(step, master);
}

/** Returns true if a reachable replica has a pending INFO request, whose reply will update its offset. */
function awaitsOffsets({ replicas }: Master): boolean {
  return [...replicas.values()].some(
    ({ isDown, link }) => !isDown && link.pendingReplies.some(({ type }) => type === "info"),
  );
}

function promote(step: StepContext, master: Master, failover: In<"promoting">): void {
  const { nowMs } = step;
  const { replica, isRequestSent, sinceMs } = failover;
  if (!isRequestSent && isConnected(replica)) {
    sendReplicaOf(step, replica, undefined);
    step.emitInstanceEvent("notice", "+failover-state-wait-promotion", replica);
    master.failover = { ...failover, isRequestSent: true, sinceMs: nowMs };
    return sendCommand(step, replica, ["INFO"], { type: "info", instance: replica });
  }
  if (nowMs - sinceMs > master.settings.failoverTimeoutMs)
    abort(step, master, "-failover-abort-slave-timeout");
}

/**
 * Called when the selected replica reports the master role. Saves the new configuration and announces it to
 * the other sentinels.
 */
export function confirmPromotion(step: StepContext, replica: Replica): void {
  const { master } = replica;
  const { failover } = master;
  if (failover.phase !== "promoting" || failover.replica !== replica) return;
  const { epoch, isForced } = failover;
  beginConfigEpoch(master, epoch);
  master.failover = { phase: "promoted", epoch, isForced, replica, sinceMs: step.nowMs };
  step.save();
  step.emitInstanceEvent("warning", "+promoted-slave", replica);
  if (step.state.crashes.has("crash-after-promotion")) return step.addEffect({ type: "crash" });
  step.emitInstanceEvent("warning", "+failover-state-reconf-slaves", master);
  queueReconfigScript(step, master, "leader", master.address, replica.address);
  sendHellos(step, master);
}

/** Queues the `client-reconfig-script`, which redirects clients to the new master. */
export function queueReconfigScript(
  step: StepContext,
  master: Master,
  role: "leader" | "observer",
  from: Address,
  to: Address,
): void {
  const { reconfigScript } = master.settings;
  if (reconfigScript === "") return;
  const { state } = step;
  const formatAddress = (address: Address): string[] => [state.announcedHost(address), String(address.port)];
  state.scripts.add([
    reconfigScript,
    master.name,
    role,
    "start",
    ...formatAddress(from),
    ...formatAddress(to),
  ]);
}

function reconfigure(
  step: StepContext,
  master: Master,
  { replica: promoted, sinceMs }: In<"promoted">,
): void {
  const { nowMs, state } = step;
  const others = [...master.replicas.values()].filter((replica) => replica !== promoted);
  const isInProgress = ({ reconfiguration: at }: Replica): boolean =>
    at === "asked" || at === "synchronising";
  for (const replica of others) {
    // Treat a replica that timed out as done. If its INFO still shows the wrong master after the failover,
    // the sentinel sends SLAVEOF again (info.ts).
    if (
      replica.reconfiguration !== "asked" ||
      nowMs - replica.reconfigSentAtMs <= state.timings.replicaReconfTimeout
    )
      continue;
    step.emitInstanceEvent("notice", "-slave-reconf-sent-timeout", replica);
    replica.reconfiguration = "done";
  }
  let freeSlots = master.settings.parallelSyncs - others.filter(isInProgress).length;
  for (const replica of others) {
    if (freeSlots <= 0) break;
    if (replica.reconfiguration !== "not asked" || !isConnected(replica)) continue;
    reconfigureReplica(step, replica, promoted, "+slave-reconf-sent");
    freeSlots--;
  }
  const hasTimedOut = nowMs - sinceMs > master.settings.failoverTimeoutMs;
  const hasPendingReplicas = others.some((replica) => replica.reconfiguration !== "done" && !replica.isDown);
  // If the promoted replica is down too, finish now. It is then recorded as the master, so that a new
  // failover can replace it.
  if (hasPendingReplicas && !hasTimedOut && !promoted.isDown) return;
  if (hasTimedOut) step.emitInstanceEvent("warning", "+failover-end-for-timeout", master);
  step.emitInstanceEvent("warning", "+failover-end", master);
  for (const replica of hasTimedOut ? others : []) {
    if (replica.reconfiguration === "not asked" && isConnected(replica))
      reconfigureReplica(step, replica, promoted, "+slave-reconf-sent-be");
  }
  switchMaster(step, master, master.address, promoted.address);
}

function reconfigureReplica(step: StepContext, replica: Replica, promoted: Replica, event: string): void {
  sendReplicaOf(step, replica, promoted.address);
  replica.reconfiguration = "asked";
  replica.reconfigSentAtMs = step.nowMs;
  step.emitInstanceEvent("notice", event, replica);
  requestInfo(step, replica);
}

/**
 * Emits +switch-master and changes the master's address. The old master is monitored as a replica from now
 * on.
 */
export function switchMaster(step: StepContext, master: Master, from: Address, to: Address): void {
  const { state } = step;
  const formatAddress = (address: Address): string => `${state.announcedHost(address)} ${address.port}`;
  const text = `${master.name} ${formatAddress(from)} ${formatAddress(to)}`;
  step.emitEvent("warning", "+switch-master", text, master);
  changeAddress(step, master, to);
}

/**
 * Abandons the election because this sentinel's vote could not be saved. Remaining a candidate would only
 * take votes from other sentinels.
 */
export function withdraw(step: StepContext, master: Master): void {
  if (master.failover.phase === "electing") abort(step, master, "-failover-abort-not-elected");
}

/** Aborts the failover. Allowed only before the promotion is confirmed. */
function abort(step: StepContext, master: Master, event: string): void {
  step.emitInstanceEvent("warning", event, master);
  master.failover = { phase: "none" };
}

/**
 * Makes a server a replica of `master`, or a master if `master` is undefined. Also rewrites the server's
 * configuration file and disconnects its clients, so that they look up the master again. The replies are
 * ignored: a later INFO shows the result.
 */
export function sendReplicaOf(step: StepContext, server: Server, master: Address | undefined): void {
  const { state } = step;
  const target = master === undefined ? ["NO", "ONE"] : [state.announcedHost(master), String(master.port)];
  for (const request of [
    ["MULTI"],
    ["SLAVEOF", ...target],
    ["CONFIG", "REWRITE"],
    ["CLIENT", "KILL", "TYPE", "normal"],
    ["CLIENT", "KILL", "TYPE", "pubsub"],
    ["EXEC"],
  ])
    sendCommand(step, server, request);
}
