// Prepares a planned transfer of pinned databases, so that their subscribers can continue on the target exactly
// where they stopped on the source (docs/contributors/proxy.md).
//
// The target asks every node for a marker, which is the number of that node's last Pub/Sub message. The node sends
// the marker to the source and the target, and then forwards all its messages to both. A link keeps the order, so
// both can number the messages by counting them, and the messages keep the format that every peer reads.
import { pinnedDatabaseOf, pinnedSlotOf } from "../engine/pinned-slots.ts";
import type { NodeId } from "./bus/message.ts";
import { sendToPeer } from "./failover/write-acks/messages.ts";
import { type ClusterNode, isSuspectedOrFailed } from "./node.ts";
import type { ClusterState } from "./state.ts";
import type { Handover, StreamPosition } from "./state/handovers.ts";
import type { Link } from "./state/link.ts";
import type { StepContext } from "./step-context.ts";

/** How long a node forwards all its messages after a marker. */
export const FORWARD_ALL_MS = 30_000;
/** An older handover starts again, so that enough of FORWARD_ALL_MS remains after the transfer. */
const RENEW_MS = 10_000;
/** The transfer proceeds without the missing markers after this time. Earlier releases send none. */
const MAX_WAIT_MS = 1000;

const livePeers = (state: Readonly<ClusterState>): ClusterNode[] =>
  state.peers().filter((node) => node.linkUp && !isSuspectedOrFailed(node));

const databasesIn = (slots: readonly number[]): number[] =>
  slots.map(pinnedDatabaseOf).filter((database) => database !== undefined);

const ownStream = ({ state, nowMs }: StepContext): string =>
  (state.handovers.stream ??= `${state.myself.id}@${nowMs}`);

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
  const waitMs = Math.min(MAX_WAIT_MS, state.options.manualFailoverTimeoutMs / 4);
  return hasAllMarkers(handover) || nowMs - handover.startedAtMs >= waitMs;
}

function startHandover(step: StepContext, databases: readonly number[], source: NodeId): Handover {
  const { handovers, nodes } = step.state;
  const peers = livePeers(step.state).filter(({ dialect }) => dialect === "slotmesh");
  const ids = peers.map(({ id }) => id);
  const handover: Handover = {
    id: `${ownStream(step)}#${++handovers.startedCount}`,
    source,
    startedAtMs: step.nowMs,
    awaitedHere: new Set(ids),
    awaitedAtSource: new Set(ids.filter((id) => id !== source)),
    starts: new Map([[ownStream(step), handovers.publishedCount]]),
  };
  for (const database of databases) handovers.incoming.set(database, handover);
  step.do({ type: "handoverStarted", handover, databases });
  // This marker precedes the request on its link, so the source's own marker confirms it.
  sendMarker(step, nodes.get(source), handover.id, step.state.myself.id);
  for (const peer of peers)
    sendToPeer(step, peer, "markerRequest", [handover.id, source, ...databases].join(" "));
  return handover;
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
    const id = incoming.get(database)?.id;
    if (id !== undefined) step.do({ type: "handoverEnded", id, database, isTaken });
    incoming.delete(database);
    if (position !== undefined) lastBeforeTransfer.set(database, position);
  }
}

export function handleMarkerRequest(step: StepContext, target: ClusterNode, text: string): void {
  const { handovers, myself, nodes } = step.state;
  const [id = "", source = "", ...databases] = text.split(" ");
  sendMarker(step, target, id, target.id);
  if (source !== myself.id) return sendMarker(step, nodes.get(source), id, target.id);
  for (const database of databases.map(Number))
    if (pinnedSlotOf(database) !== undefined) handovers.outgoing.set(database, id);
}

function sendMarker(step: StepContext, node: ClusterNode | undefined, id: string, target: NodeId): void {
  if (node?.linkUp !== true) return;
  const { handovers, links } = step.state;
  links.get(node.link!)!.forwardsAllUntilMs = step.nowMs + FORWARD_ALL_MS;
  sendToPeer(step, node, "marker", `${id} ${target} ${ownStream(step)} ${handovers.publishedCount}`);
}

/** Publisher: ends the numbering on a link when its time is over. Call it before a message is sent or skipped. */
export function expireNumbering(step: StepContext, node: ClusterNode, link: Link): void {
  if (link.forwardsAllUntilMs === undefined || step.nowMs < link.forwardsAllUntilMs) return;
  link.forwardsAllUntilMs = undefined;
  sendToPeer(step, node, "marker");
}

export function handleMarker(step: StepContext, link: Link, sender: ClusterNode, text: string): void {
  const { myself, nodes } = step.state;
  const [id = "", targetId = "", stream = "", count] = text.split(" ");
  const number = Number(count);
  link.position = Number.isSafeInteger(number) ? { stream, number } : undefined;
  const target = nodes.get(targetId);
  if (link.position === undefined || target === undefined || target === sender) return;
  if (target !== myself) return sendToPeer(step, target, "markerSeen", `${id} ${sender.id}`);
  const handover = findIncoming(step, id);
  if (handover?.awaitedHere.delete(sender.id) !== true) return;
  handover.starts.set(stream, number);
  if (hasAllMarkers(handover)) step.do({ type: "handoverReady" });
}

export function handleMarkerSeen(step: StepContext, text: string): void {
  const [id = "", publisher = ""] = text.split(" ");
  const handover = findIncoming(step, id);
  if (handover?.awaitedAtSource.delete(publisher) === true && hasAllMarkers(handover))
    step.do({ type: "handoverReady" });
}

const findIncoming = ({ state }: StepContext, id: string): Handover | undefined =>
  [...state.handovers.incoming.values()].find((handover) => handover.id === id);

/** Counts a received Pub/Sub message. Returns its position if the link is numbered. */
export function countMessage(link: Link): StreamPosition | undefined {
  return (link.position &&= { stream: link.position.stream, number: link.position.number + 1 });
}

/** Source: returns the last received number of each stream, or undefined if a live peer has sent no marker. */
export function streamPositions(state: Readonly<ClusterState>): Map<string, number> | undefined {
  const { stream, publishedCount } = state.handovers;
  if (stream === undefined) return undefined;
  const positions = new Map([[stream, publishedCount]]);
  const unnumbered = new Set(livePeers(state));
  for (const { node, position } of state.links.values()) {
    if (node === undefined || position === undefined) continue;
    if (unnumbered.delete(node)) positions.set(position.stream, position.number);
  }
  return unnumbered.size === 0 ? positions : undefined;
}
