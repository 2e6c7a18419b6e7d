// The master's side of the in-sync protocol (records.ts): it writes its shard's records, and determines the nodes that
// a write waits for. server/replication/write-acks.ts does the waiting, and reports each replica's progress.
import { isAhead, NO_EPOCH, NO_POSITION, type Position } from "../../../log/position.ts";
import type { NodeId } from "../../bus/message.ts";
import type { OwnMessage } from "../../bus/own-messages.ts";
import {
  type ClusterNode,
  hasFailed,
  isBarredFromFailover,
  isForeign,
  isMaster,
  isSuspectedOrFailed,
} from "../../node.ts";
import type { ClusterState } from "../../state.ts";
import { type Member, NO_SESSION, recovering, SERVING } from "../../state/in-sync.ts";
import type { ReplicaProgress, ShardRecord, Term, VoterSets } from "../../state/in-sync.ts";
import type { StepContext } from "../../step-context.ts";
import { ASK_EVERY_MS } from "../majority.ts";
import { pingSuccessor } from "../manual-failover.ts";
import { campaignAsMaster, countPromise } from "./campaign.ts";
import { compareRecords, learn, lists, listsProcess, ownRecord, ownShard } from "./records.ts";
import { resignIfUnable } from "./resignation.ts";
import {
  canReachQuorum,
  hasQuorum,
  isReachable,
  neighboursOf,
  nextSets,
  wantedVoters,
} from "./voter-sets.ts";

/** How long a new master keeps a reachable node in the list that has not connected yet. */
const ATTACH_MS = 500;
const RESEND_MS = 200;

type State = Readonly<ClusterState>;

/** Returns the other processes that a write waits for, or undefined while this master may commit nothing. */
export function awaitedMembers(state: State): readonly Member[] | undefined {
  const { myself, status, term } = state;
  const record = ownRecord(state);
  if (record === undefined) return status.kind === "recovering" ? undefined : [];
  if (term?.isConfirmed !== true) return undefined;
  return [...record.list.filter(({ id }) => id !== myself.id), ...term.removing];
}

export const awaitedNodes = (state: State): readonly NodeId[] | undefined =>
  awaitedMembers(state)?.map(({ id }) => id);

/**
 * Like `awaitedMembers`, but without the nodes being removed while this master serves no keys. A drained master is forgotten,
 * so it gets no quorum, and must still redirect its clients.
 */
export function membersToCommitOn(state: State): readonly Member[] | undefined {
  return awaitedMembers(state)?.filter(
    (member) => servesKeys(state) || !state.term!.removing.includes(member),
  );
}

export const servesKeys = ({ myself, slots }: State): boolean =>
  myself.slotCount > 0 || slots.importing.size > 0;

/** Returns true if writes should wait for this replica. One that may not be elected is not waited for. */
export function mayList(state: State, node: ClusterNode | undefined): boolean {
  const { myself, options, status } = state;
  const record = ownRecord(state);
  if (node === undefined || record === undefined || isSuspectedOrFailed(node)) return false;
  if (!record.isBinding && options.writeAcks === 0) return false;
  if (isBarredFromFailover(node) && !(status.kind === "yielding" && status.to === node.id)) return false;
  return node.masterId === myself.id || lists(record, node.id);
}

/**
 * Call when this node has won `epoch` and is a master. The list stays, because its nodes have all committed writes.
 * @param predecessor see `Term`
 */
export function beginTerm(step: StepContext, epoch: number, predecessor?: NodeId): void {
  const { state } = step;
  const { record, voters } = ownShard(state) ?? {};
  const isBinding = record?.isBinding === true;
  const list = [
    ownMember(state),
    ...(isBinding ? record.list : []).filter(({ id }) => id !== state.myself.id),
  ];
  // The record may lack a node that the previous master had just added, and that has the last copy of some writes.
  const floor = raisedFloor(record, record && step.keyspace.dataPosition?.());
  writeFirstRecord(step, { epoch, list, floor }, isBinding ? voters!.sets : []);
  state.term = { ...newTerm(step, isBinding), predecessor };
  driveList(step);
}

/**
 * For CLUSTER FAILOVER TAKEOVER and CLUSTER RECOVER: writes a record that no voter has agreed to. A recovering master
 * continues to compare its data with the nodes that it reaches.
 */
export function overrideRecord(step: StepContext): void {
  const { state } = step;
  const { myself, nodes, status } = state;
  const record = ownRecord(state);
  if (record === undefined) return;
  const isReplicaLeft = ({ id }: Member): boolean =>
    isReachable(nodes.get(id)) && nodes.get(id)!.masterId === myself.id;
  const epoch = Math.max(myself.configEpoch, record.epoch + 1);
  state.currentEpoch = Math.max(state.currentEpoch, epoch);
  const own = status.kind === "recovering" ? { id: myself.id, session: NO_SESSION } : ownMember(state);
  const list = [own, ...record.list.filter(isReplicaLeft)];
  writeFirstRecord(step, { epoch, list, floor: NO_POSITION }, [[myself.id]]);
  if (status.kind === "recovering") state.status = recovering(step.nowMs);
  else state.term = newTerm(step, false);
  driveList(step);
}

const ownMember = ({ myself, replication }: State): Member => ({
  id: myself.id,
  session: replication.session ?? NO_SESSION,
});

function raisedFloor(record: ShardRecord | undefined, { epoch, offset }: Position = NO_POSITION): Position {
  const floor = record?.floor ?? NO_POSITION;
  return epoch !== NO_EPOCH && isAhead({ epoch, offset }, floor) ? { epoch, offset } : floor;
}

function writeFirstRecord(
  step: StepContext,
  fields: Pick<ShardRecord, "epoch" | "list" | "floor">,
  sets: VoterSets["sets"],
): void {
  const { state } = step;
  const [master, shardId] = [state.myself.id, state.shardIdOf(state.myself)];
  store(step, { ...fields, shardId, version: 0, master, isBinding: sets.length > 0 }, sets);
  state.campaign = undefined;
  step.markTopologyChanged();
}

function store(step: StepContext, record: ShardRecord, sets: VoterSets["sets"]): void {
  const { shards } = step.state;
  const { shardId, epoch, version } = record;
  step.beginDurableChange();
  const promisedEpoch = Math.min(shards.get(shardId)?.promisedEpoch ?? 0, epoch);
  shards.set(shardId, { record, promisedEpoch, voters: { epoch, version, sets } });
  step.do({ type: "listChanged" });
}

function newTerm(step: StepContext, needsQuorum: boolean): Term {
  const { state, nowMs } = step;
  const others = ownRecord(state)!.list.slice(1);
  return {
    predecessor: undefined,
    startedAtMs: nowMs,
    attaching: others.map(({ id }) => id),
    isConfirmed: !needsQuorum,
    removing: [],
    hasChangedVoters: false,
    pendingSinceMs: needsQuorum ? nowMs : undefined,
    acks: new Map([[state.myself.id, true]]),
    sentAtMs: -Infinity,
    uninformed: new Set(neighboursOf(step).voters),
    challenge: undefined,
    shortSinceMs: undefined,
    hadEnough: false,
    resignedAtMs: -Infinity,
    resignationCount: 0,
  };
}

function update({ state }: StepContext, changes: Partial<Term>): void {
  state.term = { ...state.term!, ...changes };
}

/** Master: advances its shard's record. Call at every tick, and when a replica's progress has changed. */
export function driveList(step: StepContext): void {
  const { state } = step;
  const { myself, status } = state;
  if (!isMaster(myself) || state.isLoading || status.kind === "recovering") return;
  if (state.term === undefined) return beginFirstTerm(step);
  const isResigning = resignIfUnable(step);
  updateAttaching(step);
  if (ownShard(state)!.promisedEpoch > ownRecord(state)!.epoch) challenge(step, false);
  if (state.term.challenge === undefined && state.saveError === undefined) {
    do countAcks(step);
    while (writeNextRecord(step));
  } else if (nextList(step) !== undefined)
    update(step, { pendingSinceMs: state.term.pendingSinceMs ?? step.nowMs });
  sendRecord(step);
  updateBlocked(step);
  updateYielding(step);
  if (!isResigning && status.kind !== "yielding") renewIfChallenged(step);
}

/** A shard gets its first record with its first replica. No other node can be elected before that. */
function beginFirstTerm(step: StepContext): void {
  const { state } = step;
  const { myself, saveError, status } = state;
  if (ownRecord(state) !== undefined) {
    if (status.kind !== "serving") return;
    state.status = recovering(step.nowMs); // the winner of a manual failover has not announced itself
    step.markTopologyChanged();
  } else if (saveError !== undefined) {
    if (status.kind === "yielding") state.status = { ...status, isListed: true };
  } else if (neighboursOf(step).shardPeers.some(({ masterId }) => masterId === myself.id))
    beginTerm(step, myself.configEpoch);
}

function updateAttaching(step: StepContext): void {
  const { nodes, term } = step.state;
  const isExpected = (id: NodeId): boolean =>
    step.nowMs - term!.startedAtMs < ATTACH_MS && isReachable(nodes.get(id)) && !progressOf(step, id);
  if (term!.attaching.every(isExpected)) return;
  update(step, { attaching: term!.attaching.filter(isExpected) });
  step.do({ type: "listChanged" });
}

const progressOf = ({ keyspace }: StepContext, id: NodeId): ReplicaProgress | undefined =>
  keyspace.replicaProgress?.(id);

/** Returns true if writes need not wait long for the node. */
function isResponsive(step: StepContext, id: NodeId): boolean {
  const { myself, term } = step.state;
  return (
    id === myself.id ||
    term!.attaching.includes(id) ||
    (progressOf(step, id)?.phase ?? "lagging") !== "lagging"
  );
}

/** Returns true if a replica has all that it needs to run for election: the voter sets. A foreign one needs none. */
function hasRecord({ nodes, term }: ClusterState, id: NodeId): boolean {
  const node = nodes.get(id);
  return term!.acks.get(id) === true || (node !== undefined && isForeign(node));
}

/** Returns the list that the next record should have, or undefined if it is the current one. */
function nextList(step: StepContext): readonly Member[] | undefined {
  const { state } = step;
  const { myself, nodes, options, term } = state;
  const record = ownRecord(state)!;
  const joining = neighboursOf(step).shardPeers.flatMap((node) => {
    const progress = progressOf(step, node.id);
    if (progress?.phase !== "inSync" || listsProcess(record, node.id, progress.session)) return [];
    const isReady = term!.pendingSinceMs === undefined && mayList(state, node) && hasRecord(state, node.id);
    return isReady ? [{ id: node.id, session: progress.session }] : [];
  });
  const list = [...record.list.filter(({ id }) => !joining.some((member) => member.id === id)), ...joining];
  const leaving = list
    .filter(({ id }) => id !== myself.id && !(isResponsive(step, id) && mayList(state, nodes.get(id))))
    .toSorted((a, b) => Number(nodes.has(a.id)) - Number(nodes.has(b.id))) // forgotten nodes first
    .slice(0, Math.max(0, list.length - 1 - options.writeAcks));
  const staying = list.filter((member) => !leaving.includes(member));
  // A replica that misses an export must not be elected. `cluster-write-acks` keeps the node listed, so its process is removed.
  const isExporting = (step.keyspace.leavingSlots?.().size ?? 0) > 0 && hasOnlyFailedReplicas(state);
  const outdated = isExporting
    ? staying.filter(({ id, session }) => id !== myself.id && session !== NO_SESSION)
    : [];
  return joining.length + leaving.length + outdated.length === 0
    ? undefined
    : staying.map((member) => (outdated.includes(member) ? { id: member.id, session: NO_SESSION } : member));
}

/** Returns true if `cluster-write-acks` requires replicas, and all of them have failed or left. */
const hasOnlyFailedReplicas = (state: State): boolean =>
  state.options.writeAcks > 0 && state.replicasOf(state.myself).every(hasFailed);

/** Returns true if an export need not wait for the required replicas: all have failed, and none can be elected by itself. */
export const mayExportWithoutReplicas = (state: State): boolean =>
  hasOnlyFailedReplicas(state) &&
  awaitedMembers(state)?.every(({ session }) => session === NO_SESSION) === true;

/** Returns true if every node that could run for election has the current voter sets. */
function mayChangeVoters({ state }: StepContext, sets: VoterSets["sets"]): boolean {
  // A forgotten node may still run. Only a shard that has lost its quorum goes on without that node.
  const isGivenUp = (id: NodeId): boolean => !state.nodes.has(id) && !canReachQuorum(state, sets);
  return awaitedNodes(state)?.every((id) => hasRecord(state, id) || isGivenUp(id)) === true;
}

/** Writes the next version of the record, if it must change. Returns false otherwise. */
function writeNextRecord(step: StepContext): boolean {
  const { state, nowMs } = step;
  const { record, voters } = ownShard(state)!;
  const term = state.term!;
  const { sets } = voters!;
  const wanted = wantedVoters(step, record.list);
  const isBinding = wanted !== undefined;
  const list = nextList(step);
  let newSets: VoterSets["sets"] | undefined;
  if (!isBinding) newSets = record.isBinding ? [] : undefined;
  else if (list === undefined && mayChangeVoters(step, sets)) newSets = nextSets(sets, wanted);
  if (list === undefined && newSets === undefined) return false;

  const next = { ...record, version: record.version + 1, list: list ?? record.list };
  // A new session removes the old one. Any user of PSYNC can claim a session, so the old process may still be running.
  const removed = record.list.filter(({ id, session }) => !listsProcess(next, id, session));
  const isNowBinding = (newSets ?? sets).length > 0;
  const floor = raisedFloor(record, removed.length > 0 ? step.keyspace.committedPosition?.() : undefined);
  store(step, { ...next, isBinding: isNowBinding, floor }, newSets ?? sets);
  if (list !== undefined) logListChange(step, record, next);
  // If only the sets change, the present voters have all that they need.
  const informed = new Set(list === undefined && record.isBinding === isNowBinding ? sets.flat() : []);
  const newcomers = neighboursOf(step).voters.filter((id) => !informed.has(id));
  update(step, {
    acks: new Map([[state.myself.id, true]]),
    sentAtMs: -Infinity,
    removing: [...term.removing, ...removed],
    hasChangedVoters: term.hasChangedVoters || newSets !== undefined,
    pendingSinceMs: term.pendingSinceMs ?? (removed.length > 0 ? nowMs : undefined),
    uninformed: new Set([...term.uninformed, ...newcomers]),
  });
  return true;
}

function logListChange(step: StepContext, before: ShardRecord, after: ShardRecord): void {
  for (const { id } of before.list.filter((member) => !lists(after, member.id)))
    step.log("notice", `Removing node ${id} from the in-sync list.`);
  for (const { id } of after.list.filter((member) => !lists(before, member.id)))
    step.log("notice", `Replica ${id} is in the in-sync list.`);
}

/**
 * Returns true if no node can be elected without the record. That takes a quorum, or the consent of every node that could
 * run. The latter lets a replica leave although the stored voters have just been replaced and stopped.
 */
function isDecided(state: ClusterState): boolean {
  const isAcked = (id: NodeId): boolean => state.term!.acks.has(id);
  const sets = ownShard(state)!.voters!.sets.slice(0, state.term!.hasChangedVoters ? 1 : 2);
  return hasQuorum(sets, isAcked) || awaitedNodes(state)?.every(isAcked) === true;
}

/** Ends the wait for the removed nodes once the record is decided. */
function countAcks(step: StepContext): void {
  const { state, nowMs } = step;
  const { pendingSinceMs, sentAtMs } = state.term!;
  if (pendingSinceMs === undefined) {
    // A master that may not remove a silent replica checks that it still has a quorum, or it would serve stale reads.
    const isDue = nowMs - sentAtMs > state.options.nodeTimeoutMs / 4 && sentAtMs !== -Infinity;
    if (isDue && !awaitedNodes(state)!.every((id) => isResponsive(step, id)) && nextList(step) === undefined)
      update(step, { acks: new Map([[state.myself.id, true]]), pendingSinceMs: nowMs, sentAtMs: -Infinity });
  } else if (isDecided(state)) {
    update(step, { isConfirmed: true, removing: [], pendingSinceMs: undefined });
    step.do({ type: "listChanged" });
  }
}

/** Sends the record to the nodes that need it and have not acknowledged it. */
function sendRecord(step: StepContext): void {
  const { state, nowMs } = step;
  const { acks, pendingSinceMs, sentAtMs, uninformed } = state.term!;
  if (nowMs - sentAtMs < RESEND_MS) return;
  const { record, voters } = ownShard(state)!;
  const members = new Set([...neighboursOf(step).shardPeers, ...record.list].map(({ id }) => id));
  const deciding = new Set(pendingSinceMs === undefined ? [] : voters!.sets.flat());
  const messageFor = (id: NodeId): OwnMessage | undefined => {
    if (members.has(id)) return acks.get(id) === true ? undefined : { type: "record", record, voters };
    if (acks.has(id)) return undefined;
    return pendingSinceMs !== undefined
      ? { type: "record", record, voters: undefined }
      : { type: "recordNotice", record };
  };
  let isSent = sentAtMs === -Infinity;
  for (const id of new Set([...members, ...deciding, ...uninformed])) {
    const [node, message] = [state.nodes.get(id), messageFor(id)];
    if (node !== undefined && message !== undefined && !isForeign(node))
      isSent = step.sendTo(node, message) || isSent;
  }
  if (isSent) update(step, { sentAtMs: nowMs });
}

export function handleRecordReply(
  step: StepContext,
  sender: ClusterNode,
  reply: OwnMessage<"recordReply">,
): void {
  const { state } = step;
  learn(step, reply.record);
  const record = ownRecord(state);
  if (record?.shardId !== reply.record.shardId) return;
  countPromise(step, sender, reply);
  if (state.status.kind === "recovering") step.pending.health = true;
  if (state.term === undefined) return;
  if (reply.promisedEpoch > record.epoch) challenge(step, false);
  else if (compareRecords(reply.record, record) === 0) {
    state.term.acks.set(sender.id, reply.hasVoters);
    state.term.uninformed.delete(sender.id);
  }
  driveList(step);
}

/**
 * Notes that this master needs a new epoch to change its record. Writes continue meanwhile, because the challenger is
 * listed and acknowledges none once it has won.
 * @param isClaim true if the challenger claims this master's slots, so that a greater configEpoch is needed too
 */
export function challenge(step: StepContext, isClaim: boolean): void {
  const { term } = step.state;
  if (term === undefined || (term.challenge !== undefined && !isClaim)) return;
  update(step, { challenge: { sinceMs: term.challenge?.sinceMs ?? step.nowMs, isClaim } });
}

function renewIfChallenged(step: StepContext): void {
  const found = step.state.term!.challenge;
  // The challenger gets the time to finish.
  if (found === undefined || step.nowMs - found.sinceMs < ASK_EVERY_MS) return;
  if (campaignAsMaster(step)) resumeAsMaster(step, found.isClaim);
}

/** Call when a master has won its own campaign. */
export function resumeAsMaster(step: StepContext, isClaimed: boolean): void {
  const { state } = step;
  const { campaign, myself, nodes } = state;
  const record = ownRecord(state)!;
  step.beginDurableChange();
  // A foreign replica that has won an earlier epoch reads no record. Only a greater configEpoch beats its claim.
  const mayHaveWon = ({ id }: Member): boolean => id !== myself.id && nodes.get(id)?.release !== "current";
  if (isClaimed || (record.isBinding && record.list.some(mayHaveWon))) {
    myself.configEpoch = Math.max(myself.configEpoch, campaign!.epoch);
    step.pending.announce = true;
  }
  step.log("notice", `Continuing as the master of this shard in epoch ${campaign!.epoch}.`);
  state.status = SERVING;
  beginTerm(step, campaign!.epoch);
}

/** Lets a manual failover proceed once its replica can be elected. */
function updateYielding(step: StepContext): void {
  const { state } = step;
  const { nodes, status, term } = state;
  if (status.kind !== "yielding" || status.isListed) return;
  const record = ownRecord(state)!;
  const successor = nodes.get(status.to);
  const isListed = listsProcess(record, status.to, progressOf(step, status.to)?.session);
  const isKnown =
    successor !== undefined && isForeign(successor)
      ? [...term!.uninformed].every((id) => id === state.myself.id || !isReachable(nodes.get(id)))
      : hasRecord(state, status.to);
  if (record.isBinding && !(isListed && isKnown)) return;
  state.status = { ...status, isListed: true };
  pingSuccessor(step);
}

/** Stops serving before the voters can have elected a successor, which takes them the whole node timeout. */
function updateBlocked(step: StepContext): void {
  const { state, nowMs } = step;
  const { options, status, term } = state;
  const limitMs = Math.max(options.nodeTimeoutMs / 2, ASK_EVERY_MS);
  const isBlocked =
    nowMs - (term!.pendingSinceMs ?? nowMs) > limitMs &&
    membersToCommitOn(state)?.every(({ id }) => isResponsive(step, id)) !== true;
  if (status.kind !== (isBlocked ? "serving" : "blocked")) return;
  state.status = isBlocked ? { kind: "blocked" } : SERVING;
  step.pending.health = true;
  step.do({ type: "listChanged" });
  if (!isBlocked) return;
  const obstacle =
    state.saveError === undefined
      ? "no majority of the masters has agreed to go on without it. If those masters are lost, run slotmesh recover."
      : `this master cannot save a list without it: ${state.saveError}`;
  step.log("warning", `Serving no clients: a node of the in-sync list does not reply, and ${obstacle}`);
}
