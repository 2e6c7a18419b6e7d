// Cluster bus messages that only slotmesh nodes exchange. They are sent as MODULE messages, which
// redis-server counts and ignores. They serve four features:
//
// - Failover with cluster-write-acks, where a write is acknowledged only after enough replicas have it. A
//   "candidate" is a replica that tries to replace its master.
// - Atomic slot migration. Before a master takes slots from another master, it "reserves" a new epoch: it
//   asks the masters to vote for that epoch, so that no election can use the same one.
// - The return of a master that is flagged FAIL (../reinstatement.ts) or has restarted (../restart.ts).
// - The handover of pinned databases (../../handover.ts).
import { byteText, bytesOf } from "../../../resp/byte-text.ts";
import type { Body } from "../../bus/message.ts";
import type { ClusterNode, InSyncList } from "../../node.ts";
import type { AckedWrites } from "../../state.ts";
import type { StepContext } from "../../step-context.ts";
import type { ReplicaStatus } from "../../state/failover.ts";
import { hasNeverSynced, hasRecentData } from "../validity.ts";

export type ModuleMessage = Extract<Body, { type: "module" }>;

const MODULE_ID = bytesOf("slotmesh");

/** Retry interval for status requests and vote requests, which are lost if a link is down at either end. */
export const ASK_EVERY_MS = 500;

/** The default cluster-replica-validity-factor. The configured one may accept data of any age. */
const RECENT_TIMEOUTS = 10;

export const KINDS = {
  /** Asks a replica for its replication status. Payload: `askedAtMs`, a token that the reply echoes. */
  statusRequest: 1,
  /**
   * Reply to `statusRequest`. Payload: `askedAtMs replId epoch offset isInSync`. A reply to the sender's master can
   * continue with the last write: `replId offset isRecent`.
   */
  statusReply: 2,
  /** The sender is no longer a candidate. */
  withdraw: 3,
  /**
   * Sent to a voter before a vote request: the candidate has every acknowledged write. Payload: the epoch and the
   * ids of its in-sync list if that list may be outdated (eligibility.ts), otherwise empty.
   */
  inSync: 4,
  /**
   * A restarted master asks a replica to take over. Payload: the ids of the remaining in-sync replicas if all
   * replicas have replied, otherwise empty.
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
} as const;

export function isSlotmeshMessage({ moduleId }: ModuleMessage): boolean {
  return byteText(moduleId) === byteText(MODULE_ID);
}

export const requestStatus = (step: StepContext, node: ClusterNode): void =>
  sendToPeer(step, node, "statusRequest", `${step.nowMs}`);

export function sendToPeer(step: StepContext, node: ClusterNode, kind: keyof typeof KINDS, text = ""): void {
  if (node.link === undefined || !node.linkUp) return;
  const body = { type: "module", moduleId: MODULE_ID, kind: KINDS[kind], payload: bytesOf(text) } as const;
  step.send(node.link, body);
}

/**
 * Replies to a `statusRequest`.
 * @param acked this replica's cluster-write-acks state for the master that the request is about; undefined if
 * the replica has no data from that master
 */
export function sendStatus(
  step: StepContext,
  node: ClusterNode,
  requestToken: string,
  acked: AckedWrites | undefined,
): void {
  const { offset } = step.state.replication;
  const words = [
    requestToken,
    acked?.replId ?? "-",
    acked?.epoch ?? 0,
    offset,
    acked?.isInSync === true ? 1 : 0,
  ];
  const hasItsData = step.state.myself.masterId === node.id && !hasNeverSynced(step.state);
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

export function parseReplicaStatus(text: string): ReplicaStatus {
  const [askedAtMs, replId = "", epoch, offset, isInSync, writeId, writeOffset, isRecent] = text.split(" ");
  return {
    askedAtMs: Number(askedAtMs),
    replId,
    epoch: Number(epoch),
    offset: Number(offset),
    isInSync: isInSync === "1",
    ...(writeId !== undefined && {
      lastWrite: { replId: writeId, offset: Number(writeOffset), isRecent: isRecent === "1" },
    }),
  };
}
