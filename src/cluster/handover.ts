// Prepares a planned transfer of pinned databases, so that their subscribers can continue on the target exactly
// where they stopped on the source (docs/contributors/proxy.md).
//
// The target asks every node for a marker, which is the number of that node's last Pub/Sub message. The node sends
// the marker to the source and the target, and then forwards all its messages to both. A link keeps the order, so
// both can number the messages by counting them, and the messages keep the format that every peer reads.
import { pinnedDatabaseOf, pinnedSlotOf } from "../engine/pinned-slots.ts";
import type { NodeId } from "./bus/message.ts";
import type { OwnMessage } from "./bus/own-messages.ts";
import { ping } from "./gossip/heartbeats.ts";
import { type ClusterNode, isInHandshake, isSuspectedOrFailed } from "./node.ts";
import type { ClusterState } from "./state.ts";
import type { Handover, HandoverReport, StreamPosition } from "./state/handovers.ts";
import type { Link } from "./state/link.ts";
import type { StepContext } from "./step-context.ts";

/** How long a node forwards all its messages after a marker. */
export const FORWARD_ALL_MS = 30_000;
/** An older handover starts again, so that enough of FORWARD_ALL_MS remains after the transfer. */
const RENEW_MS = 10_000;
/** The transfer proceeds without the missing markers after this time. */
const MAX_WAIT_MS = 1000;

const markerWaitMs = ({ options }: ClusterState): number =>
  Math.min(MAX_WAIT_MS, options.manualFailoverTimeoutMs / 4);

const isLive = (node: ClusterNode): boolean => node.linkUp && !isSuspectedOrFailed(node);

/** True if the node cannot be asked for a marker yet, because its link or its first heartbeat is pending. */
const isConnecting = (node: ClusterNode): boolean =>
  ((!node.linkUp && !node.wasLinkRefused) || isInHandshake(node) || node.dataReceivedAtMs === 0) &&
  !isSuspectedOrFailed(node);

/** A new slotmesh peer can look like Redis 7.0 until its next heartbeat, and must not be taken for it. */
const isUnidentified = (node: ClusterNode, { startedAtMs }: Handover): boolean =>
  isLive(node) && node.dialect === "redis7.0" && node.pongReceivedAtMs < startedAtMs;

const databasesIn = (slots: readonly number[]): number[] =>
  slots.map(pinnedDatabaseOf).filter((database) => database !== undefined);

const ownStream = ({ state, nowMs }: StepContext): string =>
  (state.handovers.stream ??= `${state.myself.id}@${nowMs}`);

export const publisherOf = (stream: string): NodeId => stream.split("@", 1)[0]!;

const hasAllMarkers = ({ awaitedHere, awaitedAtSource }: Handover): boolean =>
  awaitedHere.size + awaitedAtSource.size === 0;

/** Target: starts the handover unless it has started. Returns true once the transfer may proceed. */
export function prepareHandover(step: StepContext, slots: readonly number[], source: NodeId): boolean {
  const { state, nowMs } = step;
  const databases = step.keyspace.pinsDatabases?.() === true ? databasesIn(slots) : [];
  if (databases.length === 0) return true;
  let handover = state.handovers.incoming.get(databases[0]!);
  if (handover?.source !== source || nowMs - handover.startedAtMs > RENEW_MS)
    handover = startHandover(step, databases, source);
  if (nowMs - handover.startedAtMs >= markerWaitMs(state)) return true;
  requestMarkers(step, handover, databases);
  const isPending = (node: ClusterNode): boolean =>
    node !== state.myself && (isConnecting(node) || isUnidentified(node, handover));
  return hasAllMarkers(handover) && ![...state.nodes.values()].some(isPending);
}

function startHandover(step: StepContext, databases: readonly number[], source: NodeId): Handover {
  const { handovers } = step.state;
  const handover: Handover = {
    id: `${ownStream(step)}#${++handovers.startedCount}`,
    source,
    startedAtMs: step.nowMs,
    askedAtMs: new Map(),
    awaitedHere: new Set(),
    awaitedAtSource: new Set(),
    starts: new Map([[ownStream(step), handovers.publishedCount]]),
    silent: new Set(),
  };
  for (const database of databases) handovers.incoming.set(database, handover);
  step.do({ type: "handoverStarted", handover, databases });
  return handover;
}

/** Asks each live peer, and repeats the request if a marker is late: a new node may not have all its links yet. */
function requestMarkers(step: StepContext, handover: Handover, databases: readonly number[]): void {
  const { state, nowMs } = step;
  const { id, source, askedAtMs, awaitedHere, awaitedAtSource } = handover;
  for (const peer of state.peers()) {
    if (isUnidentified(peer, handover) && peer.pingSentAtMs === 0) ping(step, peer);
    if (!isLive(peer) || peer.dialect !== "slotmesh") continue;
    const lastMs = askedAtMs.get(peer.id);
    if (lastMs === undefined) {
      awaitedHere.add(peer.id);
      if (peer.id !== source) awaitedAtSource.add(peer.id);
    } else {
      const isAwaited = awaitedHere.has(peer.id) || awaitedAtSource.has(peer.id);
      if (!isAwaited || nowMs - lastMs < markerWaitMs(state) / 5) continue;
      ping(step, peer); // the reply distinguishes another kind of server from a frozen node
    }
    askedAtMs.set(peer.id, nowMs);
    // This marker precedes the request on its link, so the source's own marker confirms it.
    if (peer.id === source) sendMarker(step, peer, id, state.myself.id);
    step.sendTo(peer, { type: "markerRequest", id, source, databases });
  }
}

function recordSilentPeers(
  { state, nowMs }: StepContext,
  { awaitedAtSource, silent, source }: Handover,
): void {
  for (const peer of state.peers()) {
    const silentMs = nowMs - Math.max(peer.pingSentAtMs || nowMs, peer.dataReceivedAtMs);
    const isFrozen = awaitedAtSource.has(peer.id) && silentMs >= markerWaitMs(state) / 2;
    if (peer.id !== source && (isFrozen || !isLive(peer))) silent.add(peer.id);
  }
}

/**
 * Target: call when this node takes the slots with all the source's writes, or gives up.
 * @param position the source's last message, if the transfer may have overtaken it
 */
export function endHandover(
  step: StepContext,
  slots: readonly number[],
  isTaken: boolean,
  position?: StreamPosition,
): void {
  const { incoming, lastBeforeTransfer } = step.state.handovers;
  for (const database of databasesIn(slots)) {
    const handover = incoming.get(database);
    if (handover !== undefined) {
      recordSilentPeers(step, handover);
      step.do({ type: "handoverEnded", id: handover.id, database, isTaken });
    }
    incoming.delete(database);
    if (position !== undefined) lastBeforeTransfer.set(database, position);
  }
}

export function handleMarkerRequest(
  step: StepContext,
  target: ClusterNode,
  { id, source, databases }: OwnMessage<"markerRequest">,
): void {
  const { handovers, myself, nodes } = step.state;
  sendMarker(step, target, id, target.id);
  if (source !== myself.id) return sendMarker(step, nodes.get(source), id, target.id);
  for (const database of databases)
    if (pinnedSlotOf(database) !== undefined) handovers.outgoing.set(database, id);
}

function sendMarker(step: StepContext, node: ClusterNode | undefined, id: string, target: NodeId): void {
  if (node?.linkUp !== true) return;
  const { handovers, links } = step.state;
  links.get(node.link!)!.forwardsAllUntilMs = step.nowMs + FORWARD_ALL_MS;
  step.sendTo(node, {
    type: "marker",
    id,
    target,
    stream: ownStream(step),
    number: handovers.publishedCount,
  });
}

/** Publisher: ends the numbering on a link when its time is over. Call it before a message is sent or skipped. */
export function expireNumbering(step: StepContext, node: ClusterNode, link: Link): void {
  if (link.forwardsAllUntilMs === undefined || step.nowMs < link.forwardsAllUntilMs) return;
  link.forwardsAllUntilMs = undefined;
  step.sendTo(node, { type: "markerEnd" });
}

export function handleMarkerEnd(link: Link, sender: ClusterNode): void {
  sender.lastPosition = link.position = undefined;
}

export function handleMarker(
  step: StepContext,
  link: Link,
  sender: ClusterNode,
  marker: OwnMessage<"marker">,
): void {
  const { myself, nodes } = step.state;
  const { id, stream, number } = marker;
  sender.lastPosition = link.position = { stream, number };
  const target = nodes.get(marker.target);
  if (target === undefined || target === sender) return;
  if (target !== myself) return void step.sendTo(target, { type: "markerSeen", id, publisher: sender.id });
  const handover = findIncoming(step, id);
  if (handover?.awaitedHere.delete(sender.id) !== true) return;
  handover.starts.set(stream, number);
  if (hasAllMarkers(handover)) step.do({ type: "handoverReady" });
}

export function handleMarkerSeen(step: StepContext, { id, publisher }: OwnMessage<"markerSeen">): void {
  const handover = findIncoming(step, id);
  if (handover?.awaitedAtSource.delete(publisher) === true && hasAllMarkers(handover))
    step.do({ type: "handoverReady" });
}

export function sendHandoverReport(step: StepContext, targetId: NodeId, report: HandoverReport): void {
  step.sendTo(step.state.nodes.get(targetId), { type: "handoverReport", ...report });
}

const findIncoming = ({ state }: StepContext, id: string): Handover | undefined =>
  [...state.handovers.incoming.values()].find((handover) => handover.id === id);

/** Counts a received Pub/Sub message. Returns its position if the link is numbered. */
export function countMessage(link: Link, sender: ClusterNode): StreamPosition | undefined {
  link.position &&= { stream: link.position.stream, number: link.position.number + 1 };
  return (sender.lastPosition = link.position);
}

/**
 * Source: returns the last received number of each stream. A live peer without a marker is listed under its id,
 * which names no stream, so the target refuses the ticket unless that peer was silent.
 */
export function streamPositions(state: Readonly<ClusterState>): Map<string, number> | undefined {
  const { stream, publishedCount } = state.handovers;
  if (stream === undefined) return undefined;
  const positions = new Map([[stream, publishedCount]]);
  for (const peer of state.peers()) {
    const { id, lastPosition } = peer;
    if (lastPosition !== undefined) positions.set(lastPosition.stream, lastPosition.number);
    else if (isLive(peer)) positions.set(id, 0);
  }
  return positions;
}
