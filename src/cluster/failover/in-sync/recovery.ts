// A master that has restarted, or has seen a newer record of its shard, may lack committed writes. It serves no client
// and no replica until it knows a node that has them all:
//
// 1. A listed process that has kept running has them all. So has the record's master if it is not behind that process.
// 2. If no such process is left, the node with the greatest position has all that still exist. The master waits for
//    every listed node, because any disk may be the only intact one.
//
// If that node is the master itself, it wins a new epoch. Otherwise it asks that node to take over.
import { forEachSlot } from "../../../base/slot-bitmap.ts";
import { isAhead, NO_POSITION, type Position } from "../../../log/position.ts";
import type { Header, NodeId } from "../../bus/message.ts";
import type { OwnMessage } from "../../bus/own-messages.ts";
import {
  type ClusterNode,
  hasFailed,
  hasNoAddress,
  isBarredFromFailover,
  isForeign,
  isMaster,
  isSuspectedOrFailed,
} from "../../node.ts";
import { becomeMaster, becomeReplicaOf } from "../../roles.ts";
import { type MasterStatus, type NodeStatus, recovering, SERVING } from "../../state/in-sync.ts";
import type { StepContext } from "../../step-context.ts";
import { isVoter } from "../majority.ts";
import { startForced } from "../manual-failover.ts";
import { campaignAsMaster } from "./campaign.ts";
import { resumeAsMaster } from "./list-changes.ts";
import {
  compareStamps,
  isElectable,
  learn,
  lists,
  listsProcess,
  NO_STAMP,
  ownRecord,
  ownShard,
} from "./records.ts";
import { declareFailure } from "./resignation.ts";
import { canReachQuorum, isReachable, neighboursOf, wantedVoters } from "./voter-sets.ts";

const ASK_EVERY_MS = 100;
/** Time to connect to a node that nodes.conf flags as failed, or does not contain. */
const CONNECT_MS = 300;
/** A wait is logged once it has lasted this long. */
const QUIET_MS = 1000;

type Recovering = Extract<MasterStatus, { kind: "recovering" }>;

interface Report extends NodeStatus {
  readonly node: ClusterNode;
}

type Verdict =
  | { readonly kind: "resume" }
  | { readonly kind: "wait"; readonly nodes: readonly ClusterNode[] }
  | { readonly kind: "yield"; readonly to: Report };

/** Advances the recovery. Call once the peers have had time to report newer claims. */
export function driveRecovery(step: StepContext): void {
  const { state, nowMs } = step;
  const { status } = state;
  if (status.kind !== "recovering" || state.isLoading || state.shardChange?.pending !== undefined) return;
  leaveTakenShard(step, status);
  if (!isMaster(state.myself)) return;
  const isDue = nowMs - status.askedAtMs >= ASK_EVERY_MS;
  if (isDue) {
    // The requests are repeated, because a node may have restarted since its reply.
    status.askedAtMs = nowMs;
    const shardId = state.shardIdOf(state.myself);
    for (const node of peersToCompare(step)) {
      sendShard(step, node, shardId);
      step.sendTo(node, { type: "statusRequest", shardId });
    }
  }
  const verdict = judge(step, status);
  noteWait(step, status, verdict.kind === "wait" ? verdict.nodes : []);
  if (verdict.kind === "yield" && (isDue || status.successor !== verdict.to.node.id))
    yieldTo(step, status, verdict.to);
  if (verdict.kind === "wait" && isDue && isCutOffFrom(step, status, verdict.nodes)) declareFailure(step);
  if (verdict.kind !== "resume") return;
  const own = step.keyspace.dataPosition?.() ?? NO_POSITION;
  restoreLostVoters(step);
  if (ownRecord(state) === undefined) state.status = SERVING;
  else if (campaignAsMaster(step)) resumeAsMaster(step, false);
  if (state.status === status) return;
  warnOfDiscardedWrites(step, status, own);
  step.markTopologyChanged();
  step.do({ type: "listChanged" });
}

/** An old copy of nodes.conf can lack the voter sets. No listed node has sent them, so no other candidate has any. */
function restoreLostVoters(step: StepContext): void {
  const { record, voters } = ownShard(step.state) ?? {};
  if (record?.isBinding !== true || (voters?.sets.length ?? 0) > 0) return;
  const sets = [wantedVoters(step, []) ?? [step.state.myself.id]];
  learn(step, record, { epoch: record.epoch, version: record.version, sets });
}

/** Returns true if only the other masters reach a listed node. A dead one has been flagged FAIL after two node timeouts. */
function isCutOffFrom(
  { state, nowMs }: StepContext,
  status: Recovering,
  nodes: readonly ClusterNode[],
): boolean {
  if (nowMs - status.sinceMs <= 2 * state.options.nodeTimeoutMs) return false;
  const { record, voters } = ownShard(state) ?? {};
  const isAlive = (node: ClusterNode): boolean =>
    lists(record, node.id) && !isReachable(node) && !hasFailed(node);
  return nodes.some(isAlive) && canReachQuorum(state, voters?.sets ?? []);
}

/**
 * Call for each heartbeat. A replica that the record names as master has an old copy of nodes.conf, from before its
 * promotion. It takes the role and the slots that its replicas report, and then recovers like any restarted master.
 */
export function restoreForgottenRole(step: StepContext, header: Header): void {
  const { state } = step;
  const { myself, slots } = state;
  if (header.master !== myself.id || isMaster(myself) || state.saveError !== undefined) return;
  const record = ownRecord(state);
  const knownEpoch = Math.max(myself.configEpoch, state.masterOf(myself)?.configEpoch ?? 0);
  if (record?.master !== myself.id || !record.isBinding || header.configEpoch <= knownEpoch) return;
  step.beginDurableChange();
  step.log("warning", "The cluster configuration file is outdated: this node was promoted to master later.");
  myself.configEpoch = header.configEpoch;
  becomeMaster(step);
  forEachSlot(header.slots, (slot) => slots.assign(slot, myself));
  state.election = { phase: "idle" };
  state.manual = { phase: "idle" };
  state.status = recovering(step.nowMs);
}

/** Two nodes compare their positions only under the same record, and a candidate needs the latest voter sets. */
function sendShard(step: StepContext, node: ClusterNode, shardId: string): void {
  const { record, voters } = step.state.shards.get(shardId) ?? {};
  if (record !== undefined) step.sendTo(node, { type: "record", record, voters });
}

/**
 * Handles a replaced master that its successor's claim has not made a replica. An informed successor lacks a slot only in
 * the middle of a migration, whose outcome that successor decides. After any other failover, the master forms a new
 * shard with the slots that it has left, unless it has restarted without their data.
 */
function leaveTakenShard(step: StepContext, status: Recovering): void {
  const { state } = step;
  const successor = state.nodes.get(ownRecord(state)?.master ?? "");
  if (successor === undefined || successor === state.myself || !isMaster(successor)) return;
  if (!state.areInOneShard(successor, state.myself)) return;
  const { slotCount } = state.myself;
  if (successor.slotCount === 0 && slotCount > 0) return;
  const hasNoData = step.keyspace.dataPosition?.()?.offset === 0 && step.keyspace.isEmpty();
  if (status.isSuccessorInformed || slotCount === 0 || hasNoData)
    return becomeReplicaOf(step, successor, true);
  state.leaveShardId();
  step.saveNow();
  step.markTopologyChanged();
  step.pending.announce = true;
}

function peersToCompare(step: StepContext): ClusterNode[] {
  const { myself, nodes } = step.state;
  const listed = ownRecord(step.state)?.list.flatMap(({ id }) => nodes.get(id) ?? []) ?? [];
  return [...new Set([...listed, ...neighboursOf(step).shardPeers])].filter((node) => node !== myself);
}

/** A foreign replica replies to no request, but its heartbeats have its offset. */
function reportOf(
  { state }: StepContext,
  status: Recovering,
  node: ClusterNode,
  own: Position,
): Report | undefined {
  const reply = status.replies.get(node.id);
  if (!isForeign(node)) return reply && { ...reply, node };
  const isCounted = node.masterId === state.myself.id && lists(ownRecord(state), node.id);
  const position = isCounted ? { epoch: own.epoch, offset: node.replicationOffset } : NO_POSITION;
  return { ...position, session: "", isMaster: false, node };
}

function judge(step: StepContext, status: Recovering): Verdict {
  const { state, keyspace } = step;
  const own = keyspace.dataPosition?.();
  if (own === undefined) return { kind: "resume" };
  const record = ownRecord(state);
  const peers = peersToCompare(step);
  const reports = peers.flatMap((node) => reportOf(step, status, node, own) ?? []);
  const reportFor = (node: ClusterNode): Report | undefined => reports.find((each) => each.node === node);
  const greatest = (among: readonly Report[]): Report | undefined =>
    among.toSorted((a, b) => Number(isAhead(b, a)) - Number(isAhead(a, b)))[0];

  // The master of a newer record is probably serving, and its claim will arrive.
  const elected = peers.find(({ id }) => id === record?.master);
  if (elected !== undefined && !hasFailed(elected) && (reportFor(elected)?.isMaster ?? true))
    return { kind: "wait", nodes: [] };
  if (isElectable(state)) return { kind: "resume" };
  const proven = reports.filter(({ node, session }) => listsProcess(record, node.id, session));
  // Under another master's record, writes can still commit after a reply.
  if (record?.master === state.myself.id && proven.some((report) => !isAhead(report, own)))
    return { kind: "resume" };
  const running = greatest(proven.filter(({ node }) => isReachable(node)));
  if (running !== undefined) return { kind: "yield", to: running };

  const missing = peers.filter(
    (node) => reportFor(node) === undefined && isWorthWaitingFor(step, status, node, own),
  );
  const isMeeting = state.handshakeCount > 0 && step.nowMs - status.sinceMs < QUIET_MS;
  if (missing.length > 0 || isMeeting) return { kind: "wait", nodes: missing };
  // A snapshot from a time without replicas has keys but no position. It may be newer than any unlisted node's data.
  const isComparable = own.offset > 0 || !own.hasKeys;
  const mayLead = ({ node }: Report): boolean =>
    lists(record, node.id) ||
    (!isBarredFromFailover(node) && !isGone(node) && (isComparable || record?.isBinding !== true));
  const best = greatest(reports.filter((report) => mayLead(report) && !hasLostData(step, report.node)));
  if (best === undefined || !isAhead(best, own)) return { kind: "resume" };
  return isReachable(best.node) ? { kind: "yield", to: best } : { kind: "wait", nodes: [best.node] };
}

/** Silence alone proves nothing: after a reboot, the network can come up later than this process. */
const isGone = (node: ClusterNode): boolean =>
  !node.linkUp && (isSuspectedOrFailed(node) || node.wasLinkRefused || hasNoAddress(node));

/** In a cluster without AOFs, a process that has ended has taken its writes with it. */
const hasLostData = ({ keyspace }: StepContext, node: ClusterNode): boolean =>
  !node.linkUp && node.wasLinkRefused && keyspace.isDurable?.() !== true;

function isWorthWaitingFor(step: StepContext, status: Recovering, node: ClusterNode, own: Position): boolean {
  const { state, keyspace, nowMs } = step;
  const record = ownRecord(state);
  if (hasLostData(step, node)) return false;
  if (lists(record, node.id)) return true;
  // A master without slots is a predecessor that has yet to learn of its replacement.
  if (isBarredFromFailover(node) || isVoter(node)) return false;
  // This master's AOF has lost writes from the time when the replica may have been listed.
  if (record?.isBinding === true && isAhead(record.floor, own) && keyspace.isDurable?.() === true)
    return true;
  const waitedMs = nowMs - status.sinceMs;
  // A test that has paused or partitioned a replica relies on the master serving after the delay of ../../health.ts.
  if (state.options.isTemporary === true && node.replicationOffsetAtMs === 0) return false;
  if (node.wasLinkRefused && !node.linkUp) return false;
  return waitedMs < CONNECT_MS || (!isGone(node) && !isSuspectedOrFailed(node));
}

function noteWait(step: StepContext, status: Recovering, nodes: readonly ClusterNode[]): void {
  const ids: NodeId[] = step.nowMs - status.sinceMs < QUIET_MS ? [] : nodes.map(({ id }) => id);
  if (ids.join() === status.waitingFor.join()) return;
  status.waitingFor = ids;
  if (ids.length > 0)
    step.log(
      "warning",
      `Serving no clients until node ${ids.join(" and node ")} replies, which may have acknowledged writes that this master lacks. If such a node is lost, run slotmesh recover.`,
    );
}

function warnOfDiscardedWrites(step: StepContext, status: Recovering, own: Position): void {
  for (const node of peersToCompare(step).filter(isBarredFromFailover))
    if (isAhead(status.replies.get(node.id) ?? own, own))
      step.log(
        "warning",
        `Replica ${node.id} may have writes that this master lost in its restart, but cannot be promoted. It will resynchronize to this master's data.`,
      );
}

function yieldTo(step: StepContext, status: Recovering, { node, epoch, offset, session }: Report): void {
  if (status.successor !== node.id)
    step.log(
      "warning",
      `Replica ${node.id} has writes that this master may have lost. Serving no clients until a majority of the masters has elected that replica. If no election succeeds although the masters are reachable, see the log of that replica.`,
    );
  status.successor = node.id;
  if (isForeign(node)) return declareFailure(step);
  const record = ownRecord(step.state);
  if (listsProcess(record, node.id, session)) step.sendTo(node, { type: "takeOver" });
  else step.sendTo(node, { type: "nomination", stamp: record ?? NO_STAMP, position: { epoch, offset } });
}

export function handleStatusRequest(step: StepContext, sender: ClusterNode, shardId: string): void {
  const { state, keyspace } = step;
  if (state.isLoading || state.replication.isLoadingFullSync === true) return; // the master asks again
  sendShard(step, sender, shardId);
  const stamp = state.shards.get(shardId)?.record ?? NO_STAMP;
  const isMember = state.myself.masterId === sender.id || state.shardIdOf(state.myself) === shardId;
  const position = (isMember ? keyspace.dataPosition?.() : undefined) ?? NO_POSITION;
  const session = (isMember ? state.replication.session : undefined) ?? "-";
  step.sendTo(sender, { type: "statusReply", stamp, position, session });
}

export function handleStatusReply(
  step: StepContext,
  sender: ClusterNode,
  header: Header,
  { stamp, position, session }: OwnMessage<"statusReply">,
): void {
  const { status } = step.state;
  if (status.kind !== "recovering" || compareStamps(stamp, ownRecord(step.state) ?? NO_STAMP) !== 0) return;
  const isServing = header.master === null && header.slots.some((byte) => byte !== 0);
  status.replies.set(sender.id, { ...position, session, isMaster: isServing });
  step.pending.health = true;
}

/** Replica: handles its master's request to run for election. */
export function handleTakeOver(
  step: StepContext,
  sender: ClusterNode,
  message: OwnMessage<"takeOver" | "nomination">,
): void {
  const { state, keyspace } = step;
  const { manual, myself, replication } = state;
  if (myself.masterId !== sender.id || state.isLoading || replication.isDiskFailing === true) return;
  if (message.type === "takeOver") return manual.phase === "idle" ? startForced(step) : undefined;
  // This process may have restarted with less data since its reply.
  if (isAhead(message.position, keyspace.dataPosition?.() ?? NO_POSITION)) return;
  const { nomination } = manual.phase === "ready" ? manual : { nomination: undefined };
  if (nomination === undefined || compareStamps(nomination, message.stamp) !== 0)
    startForced(step, message.stamp);
}
