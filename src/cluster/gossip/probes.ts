// Verifies a candidate address of a known node. A probe is a separate connection that carries one PING and its
// reply. The node's own link and address stay as they are until the probe succeeds.
//
// The candidate may be a load balancer, or belong to another node or cluster. Two rules make that harmless:
// 1. The PING has a random sender id. Every server replies to it, and none takes the connection for a link of
//    this node or learns an address from it.
// 2. A slotmesh node replies with its own address: the announced IP, or else the local address of the
//    connection. If that is not the candidate, the connection was forwarded, and the reported address is probed
//    instead.
import { type Body, FLAG_HANDSHAKE, type Header, type LinkId } from "../bus/message.ts";
import { updateAddress } from "../claims.ts";
import { addressKey, type BusAddress, type ClusterNode, hasNoAddress, isSuspectedOrFailed } from "../node.ts";
import type { Link, Probe } from "../state/link.ts";
import type { StepContext } from "../step-context.ts";

/** Limit of concurrent probes for one node. */
const MAX_PROBES = 8;
const PROBE_TIMEOUT_MS = 5000;

const heartbeat = (type: "ping" | "pong"): Body => ({ type, gossip: [], extensions: {} });

/**
 * Probes the candidates, except the node's current address. If there are too many, each call starts at a random
 * one, so that all of them are tried in the end.
 */
export function startProbes(
  step: StepContext,
  node: ClusterNode,
  candidates: readonly BusAddress[],
  isReported = false,
): void {
  const { state, nowMs } = step;
  const probed = new Set<string>();
  for (const { probe } of state.links.values()) if (probe?.nodeId === node.id) probed.add(addressKey(probe));
  const start = Math.floor(state.random() * candidates.length);
  for (const { ip, busPort } of [...candidates.slice(start), ...candidates.slice(0, start)]) {
    const key = addressKey({ ip, busPort });
    if (probed.size >= MAX_PROBES) return;
    if (probed.has(key) || key === addressKey(node)) continue;
    probed.add(key);
    const id = ++step.lastLinkId;
    const times = { createdAtMs: nowMs, lastReceivedAtMs: nowMs };
    const probe = { nodeId: node.id, ip, busPort, isReported };
    state.links.set(id, { id, inbound: false, node: undefined, ...times, remoteIp: ip, localIp: "", probe });
    step.do({ type: "connect", link: id, node: node.id, ip, port: busPort });
  }
}

/** Sends the PING of a probe. FLAG_HANDSHAKE marks it, because no node sets that flag on itself. */
export function sendProbe(step: StepContext, link: LinkId): void {
  const header = { ...step.header(), sender: step.state.randomId(), flags: FLAG_HANDSHAKE };
  step.sendMessage(link, { header, body: heartbeat("ping") });
}

export const isProbeRequest = (link: Link, { flags }: Header, { type }: Body): boolean =>
  link.inbound && type === "ping" && flags === FLAG_HANDSHAKE;

export function answerProbe(step: StepContext, link: Link): void {
  const header = step.header();
  step.sendMessage(link.id, {
    header: { ...header, ip: header.ip || link.localIp },
    body: heartbeat("pong"),
  });
}

/** Ends a probe, and adopts its address if the reply proves that the address is the node's own. */
export function handleProbeReply(step: StepContext, link: Link, probe: Probe, header: Header): void {
  step.closeLink(link.id);
  const node = step.state.nodes.get(probe.nodeId);
  if (node === undefined || header.sender !== node.id) return;
  if (node.linkUp && node.pingSentAtMs === 0 && !hasNoAddress(node)) return; // the known address works again
  if (header.ip === "") {
    // Other servers do not reveal forwarding, so the known address gets the whole node timeout to recover.
    if (hasNoAddress(node) || isSuspectedOrFailed(node)) updateAddress(step, node, link, header);
  } else if (addressKey(header) === addressKey(probe)) updateAddress(step, node, link, header);
  else if (!probe.isReported) startProbes(step, node, [header], true);
}

/** Closes the probes that got no reply. */
export function expireProbes(step: StepContext): void {
  for (const { id, probe, createdAtMs } of step.state.links.values())
    if (probe !== undefined && step.nowMs - createdAtMs > PROBE_TIMEOUT_MS) step.closeLink(id);
}
