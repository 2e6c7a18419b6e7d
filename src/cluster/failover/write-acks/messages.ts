// Sends slotmesh's own bus messages (../../bus/own-messages.ts), and converts the payloads of those about a failover.
import { type KINDS, ownMessage } from "../../bus/own-messages.ts";
import type { ClusterNode, InSyncList, QuorumDeclaration } from "../../node.ts";
import type { LogPosition, ReplicaStatus } from "../../state/failover.ts";
import type { StepContext } from "../../step-context.ts";
import { hasRecentData, hasShardData } from "../validity.ts";

/** Retry interval for status requests and vote requests, which are lost if a link is down at either end. */
export const ASK_EVERY_MS = 500;

/** The default cluster-replica-validity-factor. The configured one may accept data of any age. */
const RECENT_TIMEOUTS = 10;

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
  step.send(node.link, ownMessage(kind, text));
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
