// Cluster bus messages that only slotmesh nodes exchange. They are sent as MODULE messages, which
// redis-server counts and ignores. They serve four features:
//
// - Failover with cluster-write-acks, where a write is acknowledged only after enough replicas have it. A
//   "candidate" is a replica that tries to replace its master.
// - Atomic slot migration. Before a master takes slots from another master, it "reserves" a new epoch: it
//   asks the masters to vote for that epoch, so that no election can use the same one.
// - The return of a master that is flagged FAIL (../failover/reinstatement.ts), has restarted (../failover/restart.ts) or was not
//   replaced in time (../failover-abort.ts).
// - The handover of pinned databases (../handover.ts).
import { byteText, bytesOf } from "../../base/byte-text.ts";
import type { Body } from "./message.ts";

export type ModuleMessage = Extract<Body, { type: "module" }>;

const MODULE_ID = bytesOf("slotmesh");

export const KINDS = {
  /**
   * Asks a node for its replication status. Payload: a token that the reply echoes, `askedAtMs` from a master and
   * `askedAtMs/untilEpoch` from a candidate (../failover/write-acks/fencing.ts).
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
   * a list quorum (../failover/write-acks/eligibility.ts), otherwise the epoch of its list and the ids of the cleared nodes.
   */
  inSync: 4,
  /**
   * A master that may lack writes asks a replica to take over. Payload: the ids of that replica and of the complete
   * replicas if all nodes have replied, otherwise empty.
   */
  takeOver: 5,
  /**
   * A master requests a vote to reserve its currentEpoch (see ../requests/reservations.ts). Payload: the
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

export const ownMessage = (kind: keyof typeof KINDS, text: string): ModuleMessage => ({
  type: "module",
  moduleId: MODULE_ID,
  kind: KINDS[kind],
  payload: bytesOf(text),
});
