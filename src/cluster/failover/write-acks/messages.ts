// Cluster bus messages that only slotmesh nodes exchange. They are sent as MODULE messages, which
// redis-server counts and ignores. They serve four features:
//
// - Failover with cluster-write-acks, where a write is acknowledged only after enough replicas have it. A
//   "candidate" is a replica that tries to replace its master.
// - Atomic slot migration. Before a master takes slots from another master, it "reserves" a new epoch: it
//   asks the masters to vote for that epoch, so that no election can use the same one.
// - The return of a master that is flagged FAIL (../reinstatement.ts), has restarted (../restart.ts) or was not
//   replaced in time (../../failover-abort.ts).
// - The handover of pinned databases (../../handover.ts).
import { byteText, bytesOf } from "../../../base/byte-text.ts";
import { hasRecentData, hasShardData } from "../validity.ts";
import type { ClusterNode, InSyncList, QuorumDeclaration } from "../../node.ts";
import type { LogPosition, ReplicaStatus } from "../../state/failover.ts";
import type { StepContext } from "../../step-context.ts";
import type { Body } from "../../bus/message.ts";

export type ModuleMessage = Extract<Body, { type: "module" }>;

const MODULE_ID = bytesOf("slotmesh");

/** Retry interval for status requests and vote requests, which are lost if a link is down at either end. */
export const ASK_EVERY_MS = 500;

/** The default cluster-replica-validity-factor. The configured one may accept data of any age. */
const RECENT_TIMEOUTS = 10;

export const KINDS = {
  /**
   * Asks a node for its replication status. Payload: a token that the reply echoes, `askedAtMs` from a master and
   * `askedAtMs/untilEpoch` from a candidate (see fencing.ts).
   */
  statusRequest: 1,
  /**
   * Reply to `statusRequest`. Payload: `token replId epoch offset completeness`. A reply to the sender's master can
   * continue with the last write: `replId offset isRecent`.
   */
  statusReply: 2,
  /** The sender no longer relies on the receiver's fence. */
  withdraw: 3,
  /**
   * Sent to a voter before a vote request: the candidate has every acknowledged write. Payload: empty if it has
   * a list quorum (eligibility.ts), otherwise the epoch of its list and the ids of the cleared nodes.
   */
  inSync: 4,
  /**
   * A master that may lack writes asks a replica to take over. Payload: the ids of that replica and of the complete
   * replicas if all nodes have replied, otherwise empty.
   */
  takeOver: 5,
  /**
   * A master requests a vote to reserve its currentEpoch (see ../../requests/reservations.ts). Payload: the
   * id of the node that it takes the slots from, then the slot bitmap.
   */
  reserve: 6,
  /** Vote for a reservation. Payload: `epoch`. */
  grant: 7,
  /**
   * The sender has already used its vote for this epoch. Sent in reply to an election vote request or a
   * `reserve`. Payload: `epoch`.
   */
  deny: 8,
  /** The sender no longer needs a reserved epoch. Payload: `epoch`. */
  cancelReservation: 9,
  /** Asks a candidate to send `withdraw` if it did not replace the master. Payload: `masterId`. */
  outcomeRequest: 10,
  /** A master that has returned asks the receiver to clear its FAIL flag. */
  reinstate: 11,
  /** The sender has voted for a replica of the receiver. Payload: `candidateId validMs`. */
  voteNotice: 12,
  /** The target of a handover asks for a `marker`. Payload: `handoverId sourceId database...`. */
  markerRequest: 13,
  /** Payload: `handoverId targetId stream number`. An empty payload ends the numbering on the link. */
  marker: 14,
  /** The source of a handover has received a `marker`. Payload: `handoverId publisherId`. */
  markerSeen: 15,
  /** The source has issued its tickets. Payload: `handoverId database subscriberCount term...`. */
  handoverReport: 16,
  /** Follows `inSync` if the candidate has a shard quorum. Payload: `missingCount epoch id...`. */
  shardQuorum: 17,
  /** A master asks its replica to give up a manual failover. */
  abortFailover: 18,
  /** The sender has not won the elections for which it has requested votes. Payload: `masterId`. */
  concede: 19,
} as const;

export function isSlotmeshMessage({ moduleId }: ModuleMessage): boolean {
  return byteText(moduleId) === byteText(MODULE_ID);
}

/** @param untilEpoch a candidate's bound for the fence */
export const requestStatus = (step: StepContext, node: ClusterNode, untilEpoch?: number): void =>
  sendToPeer(step, node, "statusRequest", `${step.nowMs}${untilEpoch === undefined ? "" : `/${untilEpoch}`}`);

/** A master sets no bound. */
export function parseToken(token: string): Pick<ReplicaStatus, "askedAtMs" | "untilEpoch"> {
  const [askedAtMs, untilEpoch = ""] = token.split("/");
  return {
    askedAtMs: Number(askedAtMs),
    untilEpoch: /^\d+$/.test(untilEpoch) ? Number(untilEpoch) : Infinity,
  };
}

export function sendToPeer(step: StepContext, node: ClusterNode, kind: keyof typeof KINDS, text = ""): void {
  if (node.link === undefined || !node.linkUp) return;
  const body = { type: "module", moduleId: MODULE_ID, kind: KINDS[kind], payload: bytesOf(text) } as const;
  step.send(node.link, body);
}

export const NO_POSITION: LogPosition = { replId: "-", epoch: -1, offset: 0, isInSync: false };

/** The last number of a status. A replica that is complete only because of its files reports COMPLETE to its master. */
const [INCOMPLETE, IN_SYNC, COMPLETE] = ["0", "1", "2"];

/** Returns the position of this node's data. A recovering master has that of its files, even without a list. */
export function positionOf({ state, keyspace }: StepContext): LogPosition {
  const { acked, offset } = state.replication;
  const loaded = state.recovery === undefined ? undefined : keyspace.dataPosition?.();
  if (acked === undefined) return { ...NO_POSITION, ...loaded };
  return { ...acked, offset: loaded?.offset ?? offset };
}

/**
 * Replies to a `statusRequest`.
 * @param position NO_POSITION if this node has no data from the master that the request is about
 */
export function sendStatus(
  step: StepContext,
  node: ClusterNode,
  token: string,
  position = positionOf(step),
): void {
  const { hasNeverReplicated, myself, replication } = step.state;
  // A node that has never replicated has acknowledged no write, so the node is complete.
  let completeness = hasNeverReplicated ? COMPLETE : INCOMPLETE;
  if (position.epoch >= 0 && replication.acked?.isComplete === true)
    completeness = replication.acked.isInSync || myself.masterId !== node.id ? IN_SYNC : COMPLETE;
  const words = [token, position.replId, position.epoch, position.offset, completeness];
  const hasItsData = step.state.myself.masterId === node.id && hasShardData(step.state);
  const lastWrite = hasItsData ? step.keyspace.dataPosition?.() : undefined;
  const isRecent = step.state.hasSyncedWithMaster && hasRecentData(step, RECENT_TIMEOUTS);
  if (lastWrite !== undefined) words.push(lastWrite.replId, lastWrite.offset, isRecent ? 1 : 0);
  sendToPeer(step, node, "statusReply", words.join(" "));
}

export const formatInSyncList = (list: InSyncList | undefined): string =>
  list === undefined ? "" : [list.epoch, ...list.inSyncReplicas].join(" ");

export function parseInSyncList(text: string, maxReplicas: number): InSyncList | undefined {
  if (text === "") return undefined;
  const [epoch, ...inSyncReplicas] = text.split(" ", maxReplicas + 1);
  return { epoch: Number(epoch) || 0, inSyncReplicas };
}

export function parseShardQuorum(
  text: string,
  maxNodes: number,
): Omit<QuorumDeclaration, "epoch" | "hasListQuorum"> {
  const at = text.indexOf(" ");
  return { missingCount: Number(text.slice(0, at)), shard: parseInSyncList(text.slice(at + 1), maxNodes) };
}

export function parseReplicaStatus(text: string): ReplicaStatus {
  const [token = "", replId = "", epoch, offset, completeness, writeId, writeOffset, isRecent] =
    text.split(" ");
  return {
    ...parseToken(token),
    replId,
    epoch: Number(epoch),
    offset: Number(offset),
    isInSync: completeness === IN_SYNC,
    isComplete: completeness === IN_SYNC || completeness === COMPLETE,
    ...(writeId !== undefined && {
      lastWrite: { replId: writeId, offset: Number(writeOffset), isRecent: isRecent === "1" },
    }),
  };
}
