// The in-sync protocol keeps every committed write across failovers. test/model/ checks these rules:
//
// 1. Each shard has a *record* that lists the nodes with every committed write. A write commits once all of them have it.
// 2. The master waits for a replica before it lists it, and until a quorum of the shard's voters has acknowledged a
//    record without it (list-changes.ts).
// 3. Only a listed process runs for election. It needs the promises of a quorum, and a node promises nothing to a
//    candidate with an older record than its own (campaign.ts). The winner commits nothing until a quorum has its record.
// 4. A record names the voters of its shard, so no change in the cluster's masters can create a second quorum. The
//    master replaces the voters in steps, each of which every listed node has acknowledged (voter-sets.ts).
// 5. A restarted process is not the listed one, because an old or truncated disk looks intact (recovery.ts).
//
// This file has the queries about records, and what every node does with the records that it receives.
import type { Header, NodeId } from "../../bus/message.ts";
import { encodeOwnMessage, type OwnMessage } from "../../bus/own-messages.ts";
import { ping } from "../../gossip/heartbeats.ts";
import { type ClusterNode, isForeign, isMaster } from "../../node.ts";
import { RECOVERY_EPOCH_GAP } from "../../packet-validation.ts";
import type { ClusterState } from "../../state.ts";
import { recovering, type ShardRecord, type Stamp, type StoredShard } from "../../state/in-sync.ts";
import type { VoterSets } from "../../state/in-sync.ts";
import type { Link } from "../../state/link.ts";
import type { StepContext } from "../../step-context.ts";
import { endManual } from "../manual-failover.ts";

type State = Readonly<ClusterState>;

/** Precedes the stamp of every record. */
export const NO_STAMP: Stamp = { epoch: -1, version: 0 };

export const compareStamps = (a: Stamp, b: Stamp): number => a.epoch - b.epoch || a.version - b.version;

/** Two masters share a stamp only after an override, which takes its epoch without a vote. */
export const compareRecords = (a: ShardRecord, b: ShardRecord): number =>
  compareStamps(a, b) || Number(a.master > b.master) - Number(a.master < b.master);

export const ownShard = (state: State): StoredShard | undefined =>
  state.shards.size === 0 ? undefined : state.shards.get(state.shardIdOf(state.myself));

/** Undefined if this node's shard has never had a replica, or if its master is foreign. */
export const ownRecord = (state: State): ShardRecord | undefined => ownShard(state)?.record;

export const lists = (record: ShardRecord | undefined, id: NodeId): boolean =>
  record?.list.some((member) => member.id === id) === true;

/** Returns true if the record lists this very process of the node, which then has every committed write. */
export const listsProcess = (record: ShardRecord | undefined, id: NodeId, session?: string): boolean =>
  record?.list.some((member) => member.id === id && member.session === session) === true;

/** Returns true if this node has every committed write of its shard, and knows the shard's voters. */
export function isElectable(state: State): boolean {
  const { record, voters } = ownShard(state) ?? {};
  return listsProcess(record, state.myself.id, state.replication.session) && voters !== undefined;
}

/**
 * Replica: returns true if another node than its master has won the shard. This replica then acknowledges no write,
 * because that node may have compared its data with this replica's.
 */
export function isMasterDeposed(state: State): boolean {
  const record = ownRecord(state);
  return record?.isBinding === true && record.master !== state.myself.masterId;
}

/**
 * Stores a record and voter sets, each only if it is newer than what this node has.
 * @param mayWait true if no node relies on this node to have the record on disk
 */
export function learn(step: StepContext, record: ShardRecord, voters?: VoterSets, mayWait = false): void {
  const { state } = step;
  const stored = state.shards.get(record.shardId);
  const isNewer = stored === undefined || compareRecords(record, stored.record) > 0;
  const hasNewVoters = voters && (stored?.voters === undefined || compareStamps(voters, stored.voters) > 0);
  if (!isNewer && hasNewVoters !== true) return;
  const isOwn = record.shardId === state.shardIdOf(state.myself);
  if (mayWait && !isOwn) step.saveSoon();
  else step.beginDurableChange();
  state.currentEpoch = Math.max(state.currentEpoch, record.epoch);
  state.shards.set(record.shardId, {
    promisedEpoch: 0,
    ...stored,
    record: isNewer ? record : stored.record,
    ...(hasNewVoters === true && { voters }),
  });
  if (isNewer && isOwn) onOwnRecordReplaced(step, record, stored?.record);
}

function onOwnRecordReplaced(
  step: StepContext,
  record: ShardRecord,
  previous: ShardRecord | undefined,
): void {
  const { state } = step;
  if (state.campaign !== undefined) state.campaign.askedAtMs = -Infinity;
  // This node may have ignored that master's claim (see `isUnelectedClaim`).
  const master = state.nodes.get(record.master);
  if (master !== undefined && master !== state.shardMasterOf(state.myself)) ping(step, master);
  if (!isMaster(state.myself)) return;
  const wasLeaving = state.term?.removing.some(({ id }) => id === record.master) === true; // that removal was never decided
  state.term = undefined;
  step.do({ type: "listChanged" });
  // The claim follows the record, and paused clients are then redirected without an error.
  if (state.status.kind === "yielding" && state.status.to === record.master) return;
  endManual(step);
  const wasInformed =
    state.status.kind === "recovering" &&
    (state.status.successor === record.master ||
      (state.status.isSuccessorInformed && previous?.master === record.master));
  const isListed =
    previous?.master === state.myself.id &&
    previous.isBinding &&
    (wasLeaving || lists(previous, record.master));
  state.status = recovering(step.nowMs, wasInformed || isListed);
  step.markTopologyChanged();
}

/** Sends a node what this node has saved about a shard. */
export function sendRecordReply(step: StepContext, node: ClusterNode, shardId: string): void {
  const { record, promisedEpoch, promisedTo, voters } = step.state.shards.get(shardId)!;
  const hasVoters = voters !== undefined && compareStamps(voters, record) === 0;
  step.sendTo(node, {
    type: "recordReply",
    record,
    promisedEpoch,
    isPromised: promisedTo === node.id,
    hasVoters,
  });
}

/** A master whose directory was replaced with an old copy must learn of its record before it serves. */
export function sendRecordOnNewLink(step: StepContext, link: Link, peer: ClusterNode, header: Header): void {
  const { shards } = step.state;
  link.isRecordSent = true;
  const record = shards.size > 0 ? shards.get(step.state.shardIdOf(peer))?.record : undefined;
  if (record !== undefined && (header.master === null || record.master === peer.id))
    step.send(link.id, encodeOwnMessage({ type: "recordNotice", record }));
}

export function handleRecord(
  step: StepContext,
  sender: ClusterNode,
  message: OwnMessage<"record" | "recordNotice">,
): void {
  const { record } = message;
  if (message.type === "recordNotice") learn(step, record, undefined, true);
  else learn(step, record, message.voters);
  const isOutdated = compareRecords(record, step.state.shards.get(record.shardId)!.record) < 0;
  if ((isOutdated && message.type === "record") || sender.id === record.master)
    sendRecordReply(step, sender, record.shardId);
}

/**
 * Returns true if a claim to the slots of this node's shard comes from a node that the record does not name as master.
 * Such a node may have a greater configEpoch and still lack committed writes: it was replaced and has taken an epoch
 * without a vote, or it has won an election and stalled. The master of a newer record sends that record first.
 */
export function isUnelectedClaim(
  state: State,
  claimant: ClusterNode,
  { configEpoch, slots }: Pick<Header, "configEpoch" | "slots">,
): boolean {
  if (state.saveError !== undefined) return false; // this node may have had to ignore that record
  const master = state.shardMasterOf(state.myself);
  if (master === undefined || master === claimant || configEpoch < master.configEpoch) return false;
  // The survivors of `slotmesh recover` send no record to the nodes that they have given up.
  if (configEpoch - master.configEpoch >= RECOVERY_EPOCH_GAP / 2) return false;
  if (claimant.release !== "current" || !isInOwnShard(state, claimant)) return false;
  const record = ownRecord(state);
  if (record?.isBinding !== true || record.master === claimant.id) return false;
  return slots.some((byte, at) => (byte & master.slots[at]!) !== 0);
}

/** A master that was replaced while it was down still appears as a master, and its replicas as its replicas. */
export const isInOwnShard = (state: State, node: ClusterNode): boolean =>
  state.isReplicaInShard(node) || state.areInOneShard(node, state.myself);

/** Call for a heartbeat of a master with slots. A foreign master keeps no list, so Redis's rules apply to its shard. */
export function releaseForeignShard(step: StepContext, master: ClusterNode): void {
  const { state } = step;
  if (!isForeign(master) || state.saveError !== undefined) return;
  for (const { record } of state.shards.values()) {
    const isItsShard = lists(record, master.id) || record.shardId === state.shardIdOf(master);
    const isReplaced = record.master === master.id || (state.nodes.get(record.master)?.slotCount ?? 0) === 0;
    if (!record.isBinding || !isItsShard || !isReplaced) continue;
    const stamp = { epoch: Math.max(record.epoch, master.configEpoch), version: record.version + 1 };
    learn(step, { ...record, ...stamp, master: master.id, list: [], isBinding: false });
  }
}
