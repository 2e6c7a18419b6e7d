// Wins an epoch of a shard. A replica does that during its election, in addition to Redis's vote for its configEpoch.
// A master does it alone: after a restart, and when another candidate has taken promises from it.
//
// A promise is the voter's refusal of all records of earlier epochs. So once a quorum has promised, the old master can
// remove no node from its list, and commits nothing without the winner.
import { NO_EPOCH } from "../../../log/position.ts";
import type { NodeId } from "../../bus/message.ts";
import type { OwnMessage } from "../../bus/own-messages.ts";
import type { ClusterNode } from "../../node.ts";
import { hasNextEpoch } from "../../packet-validation.ts";
import type { ClusterState } from "../../state.ts";
import type { StoredShard } from "../../state/in-sync.ts";
import type { StepContext } from "../../step-context.ts";
import { ASK_EVERY_MS, backoffMs } from "../majority.ts";
import { compareRecords, learn, lists, ownShard, sendRecordReply } from "./records.ts";
import { canReachQuorum, hasQuorum, neighboursOf } from "./voter-sets.ts";

// --- The candidate ---

function promise(step: StepContext, stored: StoredShard, promisedEpoch: number, promisedTo: NodeId): void {
  step.beginDurableChange();
  step.state.shards.set(stored.record.shardId, { ...stored, promisedEpoch, promisedTo });
}

/** Starts to collect promises for `state.currentEpoch`, which the caller has just incremented. */
export function startCampaign(step: StepContext): void {
  const { state } = step;
  const { currentEpoch: epoch, myself } = state;
  const stored = ownShard(state);
  if (stored !== undefined) promise(step, stored, epoch, myself.id);
  state.campaign = { epoch, promises: new Set([myself.id]), askedAtMs: -Infinity, retryAtMs: Infinity };
}

/** Asks the voters that have not promised yet. The cluster's masters are asked too, because their votes depend on it. */
export function requestPromises(step: StepContext): void {
  const { campaign, nodes } = step.state;
  const { record, voters } = ownShard(step.state) ?? {};
  if (campaign === undefined || record === undefined) return;
  if (step.nowMs - campaign.askedAtMs < ASK_EVERY_MS) return;
  campaign.askedAtMs = step.nowMs;
  const message: OwnMessage = record.isBinding
    ? { type: "promiseRequest", record, epoch: campaign.epoch }
    : { type: "record", record, voters: undefined };
  for (const id of new Set([...(voters?.sets.flat() ?? []), ...neighboursOf(step).voters]))
    if (!campaign.promises.has(id)) step.sendTo(nodes.get(id), message);
}

/** Returns true if this node has since promised a later epoch, or has a record or data of such an epoch. */
function isOvertaken({ state, keyspace }: StepContext, epoch: number): boolean {
  const stored = ownShard(state);
  if (stored === undefined) return false;
  const dataEpoch = keyspace.dataPosition?.()?.epoch ?? NO_EPOCH;
  return stored.promisedEpoch > epoch || Math.max(stored.record.epoch, dataEpoch) >= epoch;
}

export function hasWon(step: StepContext): boolean {
  const { state } = step;
  const { campaign } = state;
  const { record, voters } = ownShard(state) ?? {};
  if (campaign === undefined || isOvertaken(step, campaign.epoch)) return false;
  if (record?.isBinding !== true) return true;
  return !!voters?.sets.length && hasQuorum(voters.sets, (id) => campaign.promises.has(id));
}

/** Returns true if the campaign needs a new epoch, and that attempt is due. */
export function mustRetry(step: StepContext): boolean {
  const { campaign } = step.state;
  if (campaign === undefined) return false;
  if (isOvertaken(step, campaign.epoch)) scheduleRetry(step);
  return step.nowMs >= campaign.retryAtMs;
}

/** The other candidate gets the time to finish. */
function scheduleRetry(step: StepContext): void {
  const campaign = step.state.campaign!;
  campaign.retryAtMs = Math.min(campaign.retryAtMs, step.nowMs + ASK_EVERY_MS / 5 + backoffMs(step));
}

export function countPromise(step: StepContext, sender: ClusterNode, reply: OwnMessage<"recordReply">): void {
  const { campaign } = step.state;
  if (campaign === undefined || reply.promisedEpoch < campaign.epoch) return;
  if (reply.isPromised && reply.promisedEpoch === campaign.epoch) campaign.promises.add(sender.id);
  else scheduleRetry(step);
}

/** Master: advances its own campaign. Returns true once it has won. */
export function campaignAsMaster(step: StepContext): boolean {
  const { state } = step;
  if (state.saveError !== undefined) return false;
  if (state.campaign === undefined || mustRetry(step)) {
    const { record, voters } = ownShard(state)!;
    // A master without a quorum would only raise the epoch again and again.
    if (record.isBinding && !canReachQuorum(state, voters?.sets ?? [])) return false;
    if (!hasNextEpoch(state.currentEpoch)) return false;
    step.beginDurableChange();
    state.currentEpoch++;
    startCampaign(step);
  }
  if (hasWon(step)) return true;
  requestPromises(step);
  return false;
}

// --- The voter ---

export function handlePromiseRequest(
  step: StepContext,
  sender: ClusterNode,
  { record, epoch }: OwnMessage<"promiseRequest">,
): void {
  learn(step, record);
  const stored = step.state.shards.get(record.shardId)!;
  const isUpToDate = compareRecords(record, stored.record) === 0;
  if (isUpToDate && epoch > Math.max(stored.promisedEpoch, record.epoch))
    promise(step, stored, epoch, sender.id);
  sendRecordReply(step, sender, record.shardId);
}

/** Returns the binding record that a candidate has not yet been promised this epoch for, if there is one. */
function findUnpromised(state: ClusterState, candidate: ClusterNode): StoredShard | undefined {
  const all = [...state.shards.values()];
  if (all.some((each) => each.promisedTo === candidate.id && each.promisedEpoch === state.currentEpoch))
    return undefined;
  const [stored] = all
    .filter(
      ({ record }) => record.master === candidate.masterId || record.shardId === state.shardIdOf(candidate),
    )
    .toSorted((a, b) => compareRecords(b.record, a.record));
  return stored?.record.isBinding === true ? stored : undefined;
}

export const NO_PROMISE = "it has no promise for this epoch";

/** Returns the reason why a candidate must not get Redis's vote. A slotmesh candidate asks for the promise first. */
export function reasonNotToElect(state: ClusterState, candidate: ClusterNode): string | undefined {
  const stored = findUnpromised(state, candidate);
  if (stored === undefined) return undefined;
  if (!lists(stored.record, candidate.id)) return "it is not in the in-sync list of its shard";
  const isFree = candidate.release !== "current" && stored.promisedEpoch < state.currentEpoch;
  return isFree ? undefined : NO_PROMISE;
}

/** Call with each vote. A foreign candidate asks for no promise, so the vote implies one. */
export function promiseWithVote(step: StepContext, candidate: ClusterNode): void {
  const stored = findUnpromised(step.state, candidate);
  if (stored !== undefined) promise(step, stored, step.state.currentEpoch, candidate.id);
}
