// Dispatches incoming cluster bus packets by type, like Redis's clusterProcessPacket. The protocol decisions
// are made in the modules that this file calls. A "link" is one cluster bus connection, and is "outbound" if
// this node opened it. A "heartbeat" is a PING, PONG or MEET.
import { type Body, type BusMessage, type Header, type InterestBody, type LinkId } from "./bus/message.ts";
import { decodeOwnMessage, type OwnMessage } from "./bus/own-messages.ts";
import { handleInterest } from "./bus/pubsub.ts";
import { applyClaims, applyHeader, handleUpdate, updateAddress, updateOtherPort } from "./claims.ts";
import { handleAuthAck, handleElectionDenied } from "./failover/election.ts";
import { handleInvitation } from "./failover/failover-invitation.ts";
import { driveManual, handleManualStart, handlePausedMaster } from "./failover/manual-failover.ts";
import { handlePromiseRequest } from "./failover/in-sync/campaign.ts";
import { driveList, handleRecordReply } from "./failover/in-sync/list-changes.ts";
import { handleRecord, sendRecordOnNewLink } from "./failover/in-sync/records.ts";
import { handleStatusReply, handleStatusRequest, handleTakeOver } from "./failover/in-sync/recovery.ts";
import { handleAuthRequest } from "./failover/voting.ts";
import { handleFail, clearFailureIfNeeded } from "./failure.ts";
import { applyAttributes, attributesFor, dialectOf, noteRelease, setRelease } from "./gossip/attributes.ts";
import { applyExtensions, applyGossip } from "./gossip/gossip-section.ts";
import { admitPeer, completeHandshake, isExpectedPeer, confirmJoin } from "./gossip/handshake.ts";
import { broadcastPong, recordResponder, ping, sendHeartbeat } from "./gossip/heartbeats.ts";
import { answerProbe, handleProbeReply, isProbeRequest } from "./gossip/probes.ts";
import {
  countMessage,
  handleMarker,
  handleMarkerEnd,
  handleMarkerRequest,
  handleMarkerSeen,
} from "./handover.ts";
import { claimInbound } from "./links.ts";
import { type BusDialect, hasNoAddress, isInHandshake, type ClusterNode } from "./node.ts";
import {
  handleCancellation,
  handleGrant,
  handleReservationDenied,
  handleReserve,
  yieldToCandidate,
} from "./requests/reservations.ts";
import type { Link } from "./state/link.ts";
import type { StepContext } from "./step-context.ts";

type Heartbeat = Extract<Body, { type: "ping" | "pong" | "meet" }>;

export function handlePacket(step: StepContext, linkId: LinkId, message: BusMessage): void {
  const { state } = step;
  const link = state.links.get(linkId);
  if (link === undefined) return;
  link.lastReceivedAtMs = step.nowMs;
  link.receivedCount = (link.receivedCount ?? 0) + 1;
  const { header, body } = message;
  state.received.set(body.type, (state.received.get(body.type) ?? 0) + 1);
  if (link.probe !== undefined) return handleProbeReply(step, link, link.probe, header);
  if (isProbeRequest(link, header, body)) return answerProbe(step, link);
  const sender = senderOf(step, link, header);
  if (sender === state.myself) return handleOwnPacket(step, link, body);
  if ("gossip" in body && body.extensions.readsCompact) link.isShareable = true;
  if (sender !== undefined) {
    sender.dataReceivedAtMs = step.nowMs;
    if (link.receivedCount === 1) sender.isShuttingDown = false;
    if (sender.isJoinPending) confirmJoin(sender, link, body.type);
    claimInbound(step, link, sender, body.type);
    applyHeader(step, sender, header);
    handlePausedMaster(step, sender, header);
  } else if (link.inbound) link.unknownSenderId = header.sender;
  if (link.node !== undefined) link.node.dataReceivedAtMs = step.nowMs;
  dispatch(step, link, sender, header, body);
}

/**
 * Handles a packet that this node sent to itself: after a CLUSTER MEET with its own address, or because this
 * node now has the former address of a peer.
 */
function handleOwnPacket(step: StepContext, link: Link, body: Body): void {
  if (body.type === "ping" || body.type === "meet") sendHeartbeat(step, link, "pong", undefined);
  else if (link.node !== undefined && isInHandshake(link.node)) step.removeNode(link.node);
  else if (link.node?.link === link.id && !link.inbound) dropAddress(step, link.node);
}

/**
 * Returns the sender of a packet if the sender is a known node. If this node opened the link to reach one
 * node and a different node replies, the sender counts as unknown.
 */
function senderOf(step: StepContext, link: Link, header: Header): ClusterNode | undefined {
  const node = step.state.nodes.get(header.sender);
  if (node === undefined || isInHandshake(node)) return undefined;
  if (!link.inbound && link.node !== undefined && !isInHandshake(link.node) && link.node !== node)
    return undefined;
  return node;
}

function dispatch(
  step: StepContext,
  link: Link,
  sender: ClusterNode | undefined,
  header: Header,
  body: Body,
): void {
  switch (body.type) {
    case "ping":
    case "pong":
    case "meet":
      return handleHeartbeat(step, link, sender, header, body);
    case "unknown":
      return;
    case "interestRequest":
    case "interestReply":
    case "interestAdded":
    case "interestAck":
      if (sender !== undefined) handleInterest(step, link, body);
      return;
    default:
      if (sender !== undefined) dispatchFromKnown(step, link, sender, header, body);
  }
}

type Other = Exclude<Body, Heartbeat | InterestBody | { type: "unknown" }>;

function dispatchFromKnown(
  step: StepContext,
  link: Link,
  sender: ClusterNode,
  header: Header,
  body: Other,
): void {
  switch (body.type) {
    case "fail":
      return handleFail(step, sender, body.node);
    case "update":
      return handleUpdate(step, body);
    case "authRequest":
      yieldToCandidate(step, sender);
      return handleAuthRequest(step, sender, header);
    case "authAck":
      return handleAuthAck(step, sender, header);
    case "mfStart":
      handleInvitation(step, sender, header);
      handleManualStart(step, sender);
      return driveList(step);
    case "module": {
      const message = decodeOwnMessage(body);
      if (typeof message === "object") handleOwnMessage(step, link, sender, header, message);
      return;
    }
    case "publish":
    case "publishShard": {
      const { channel, payload } = body;
      const shard = body.type === "publishShard";
      const position = countMessage(link, sender);
      return step.do({ type: "deliver", shard, channel, payload, publisher: sender.id, position });
    }
    default:
      body satisfies never;
  }
}

function handleOwnMessage(
  step: StepContext,
  link: Link,
  sender: ClusterNode,
  header: Header,
  message: OwnMessage,
): void {
  if ("record" in message) {
    setRelease(step, sender, "current");
    if (step.state.saveError !== undefined) return; // the sender repeats the message
  }
  switch (message.type) {
    case "record":
    case "recordNotice":
      return handleRecord(step, sender, message);
    case "promiseRequest":
      return handlePromiseRequest(step, sender, message);
    case "recordReply":
      return handleRecordReply(step, sender, message);
    case "statusRequest":
      return handleStatusRequest(step, sender, message.shardId);
    case "statusReply":
      return handleStatusReply(step, sender, header, message);
    case "takeOver":
    case "nomination":
      return handleTakeOver(step, sender, message);
    case "shutdown":
      sender.isShuttingDown = true;
      return;
    case "reserve":
      return handleReserve(step, sender, header, message);
    case "grant":
      return handleGrant(step, sender, message.epoch);
    case "deny":
      handleElectionDenied(step, sender, message.epoch);
      return handleReservationDenied(step, sender, message.epoch);
    case "cancelReservation":
      return handleCancellation(step, sender, message.epoch);
    case "markerRequest":
      return handleMarkerRequest(step, sender, message);
    case "marker":
      handleMarker(step, link, sender, message);
      return driveManual(step);
    case "markerEnd":
      return handleMarkerEnd(link, sender);
    case "markerSeen":
      handleMarkerSeen(step, message);
      return driveManual(step);
    case "handoverReport":
      return step.do({ type: "handoverReported", report: message });
    default:
      message satisfies never;
  }
}

function handleHeartbeat(
  step: StepContext,
  link: Link,
  known: ClusterNode | undefined,
  header: Header,
  body: Heartbeat,
): void {
  const dialect = dialectOf(link, header, body.extensions.attributes, known?.dialect);
  if (known !== undefined && dialect === "slotmesh" && link.isRecordSent !== true)
    sendRecordOnNewLink(step, link, known, header);
  if (body.type !== "pong") {
    if (known !== undefined) known.dialect = dialect; // the reply must already carry the attributes
    replyToHeartbeat(step, link, known, header, body.type);
  }
  const sender = link.inbound ? known : identify(step, link, known, header, body.type);
  if (sender === undefined) return;
  noteRelease(step, sender, link, body.extensions.attributes);
  if (body.type === "ping") updateAddress(step, sender, link, header);
  updateOtherPort(step, sender, header);
  // Two slotmesh nodes share one link for both directions. On such a link, the peer's own PING counts as a
  // PONG, unless this node is waiting for the reply to a PING.
  const isAnswer = body.type === "pong" || (link.isShareable && sender.pingSentAtMs === 0);
  if (sender.link === link.id && isAnswer) {
    sender.pongReceivedAtMs = step.nowMs;
    sender.pingSentAtMs = 0;
    clearFailureIfNeeded(step, sender);
    recordResponder(step, sender);
  }
  applyClaims(step, sender, header);
  applyGossip(step, sender, body.gossip);
  applyExtensions(step, sender, body.extensions);
  updateDialect(step, sender, dialect);
  applyAttributes(step, sender, body.extensions.attributes);
}

/** Sends this node's attributes as soon as the peer is known to understand them. */
function updateDialect(step: StepContext, peer: ClusterNode, dialect: BusDialect): void {
  if (peer.dialect === dialect) return;
  peer.dialect = dialect;
  if (attributesFor(step.state, peer) !== undefined) broadcastPong(step, [peer]);
}

/**
 * Replies to a PING or MEET from any sender. A MEET from an unknown peer also starts a handshake. If too many
 * handshakes are in progress, the MEET gets no reply and the sender retries it.
 */
function replyToHeartbeat(
  step: StepContext,
  link: Link,
  sender: ClusterNode | undefined,
  header: Header,
  type: "ping" | "meet",
): void {
  learnOwnIp(step, link, type);
  if (sender === undefined && !admitPeer(step, link, header, type)) return;
  sendHeartbeat(step, link, "pong", sender);
  // The sender of a MEET needs proof that this node knows it, and otherwise repeats MEET on every new link.
  // The PONG is no proof, because unknown peers get a PONG too. So also send a PING.
  if (type === "meet" && sender !== undefined) ping(step, sender);
}

/** Learns this node's IP address from the local address of the link, unless cluster-announce-ip is set. */
function learnOwnIp(step: StepContext, link: Link, type: "ping" | "meet"): void {
  const { myself, options } = step.state;
  if (options.announceIp !== "" || link.localIp === "" || myself.ip === link.localIp) return;
  if (type !== "meet" && myself.ip !== "") return;
  myself.ip = link.localIp;
  step.log("notice", `Peers reach this node at ${myself.ip}, which is now its address`);
  step.saveSoon();
  step.markTopologyChanged();
}

/**
 * Identifies the sender of a heartbeat on an outbound link. Returns undefined if the heartbeat must be
 * ignored.
 * 1. During a handshake, the link's node has a placeholder id. The node gets the sender's id, or is removed
 *    if that id is already known or is not the expected one.
 * 2. After the handshake, an unexpected id means that another node now has this address.
 */
function identify(
  step: StepContext,
  link: Link,
  known: ClusterNode | undefined,
  header: Header,
  type: Heartbeat["type"],
): ClusterNode | undefined {
  const { node } = link;
  if (node === undefined) return known;
  if (isInHandshake(node)) {
    if (known !== undefined) {
      updateAddress(step, known, link, header);
      step.removeNode(node);
      return undefined;
    }
    if (!isExpectedPeer(step, node, header)) {
      step.removeNode(node);
      return undefined;
    }
    completeHandshake(step, node, link, header, type);
    return node;
  }
  if (node.id === header.sender) return node;
  dropAddress(step, node);
  return undefined;
}

/** Called when another node has replied at the address of `node`. */
function dropAddress(step: StepContext, node: ClusterNode): void {
  if (!hasNoAddress(node))
    step.log("debug", `PONG contains mismatching sender ID at ${node.ip}:${node.port}`);
  step.dropLink(node);
  step.state.clearAddress(node);
  step.saveSoon();
  step.markTopologyChanged();
}
