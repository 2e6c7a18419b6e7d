// Verifies a candidate address of a known node. A probe is a separate connection that carries one PING and its
// reply. The node's own link and address stay as they are until the probe succeeds.
//
// The candidate may be a load balancer, another node, or a second network interface of the node. Three rules make
// that harmless:
// 1. The PING has a random sender id. Every server replies to it, and none takes the connection for a link of
//    this node or learns an address from it.
// 2. A slotmesh node replies with its own address: the announced IP, or else the local address of the
//    connection. If that is not the candidate, the connection was forwarded, and the reported address is probed
//    instead.
// 3. A reply shows that the node is running, so the known address is probed next. It stays if it works too.
import { type Body, FLAG_HANDSHAKE, type Header, type LinkId } from "../bus/message.ts";
import { updateAddress } from "../claims.ts";
import { addressKey, type BusAddress, type ClusterNode, hasNoAddress, isSuspectedOrFailed } from "../node.ts";
import type { Link, Probe } from "../state/link.ts";
import type { StepContext } from "../step-context.ts";

/** Limit of concurrent probes for one node. */
const MAX_PROBES = 8;
const PROBE_TIMEOUT_MS = 5000;
/** After a node has replied at a candidate address, its known address has this long to reply too. */
const KNOWN_ADDRESS_WAIT_MS = 500;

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
  const probed = new Set(probesOf(step, node).map(({ probe }) => addressKey(probe!)));
  const start = Math.floor(step.state.random() * candidates.length);
  for (const { ip, busPort } of [...candidates.slice(start), ...candidates.slice(0, start)]) {
    const key = addressKey({ ip, busPort });
    if (probed.size >= MAX_PROBES) return;
    if (probed.has(key) || key === addressKey(node)) continue;
    probed.add(key);
    openProbe(step, { nodeId: node.id, ip, busPort, isReported });
  }
}

const probesOf = ({ state }: StepContext, node: ClusterNode): Link[] =>
  [...state.links.values()].filter(({ probe }) => probe?.nodeId === node.id);

function openProbe(step: StepContext, probe: Probe): void {
  const { nodeId, ip, busPort } = probe;
  const id = ++step.lastLinkId;
  const times = { createdAtMs: step.nowMs, lastReceivedAtMs: step.nowMs };
  step.state.links.set(id, {
    id,
    inbound: false,
    node: undefined,
    ...times,
    remoteIp: ip,
    localIp: "",
    probe,
  });
  step.do({ type: "connect", link: id, node: nodeId, ip, port: busPort });
}

function closeProbes(step: StepContext, node: ClusterNode): void {
  for (const { id } of probesOf(step, node)) step.closeLink(id);
}

const isResponding = (node: ClusterNode): boolean =>
  node.linkUp && node.pingSentAtMs === 0 && !hasNoAddress(node);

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

/** Ends a probe, unless the reply proves that the address is the node's own. `settleProbes` may then adopt it. */
export function handleProbeReply(step: StepContext, link: Link, probe: Probe, header: Header): void {
  if (link.probeReply !== undefined) return;
  const node = step.state.nodes.get(probe.nodeId);
  if (node === undefined || header.sender !== node.id) return step.closeLink(link.id);
  if (isResponding(node) || addressKey(probe) === addressKey(node)) return closeProbes(step, node);
  // Other servers do not reveal forwarding, so the known address gets the whole node timeout to recover.
  const isOwn =
    header.ip === ""
      ? hasNoAddress(node) || isSuspectedOrFailed(node)
      : addressKey(header) === addressKey(probe);
  if (!isOwn) {
    step.closeLink(link.id);
    if (header.ip !== "" && !probe.isReported) startProbes(step, node, [header], true);
  } else if (hasNoAddress(node)) adopt(step, node, link, header);
  else {
    link.probeReply = { header, atMs: step.nowMs };
    openProbe(step, { ...probe, ip: node.ip, busPort: node.busPort });
  }
}

function adopt(step: StepContext, node: ClusterNode, link: Link, header: Header): void {
  closeProbes(step, node);
  if (!isResponding(node)) updateAddress(step, node, link, header);
}

/** Adopts the verified candidates whose wait is over, and closes the probes that got no reply. */
export function settleProbes(step: StepContext): void {
  const { state, nowMs } = step;
  for (const link of state.links.values()) {
    const { probe, probeReply } = link;
    if (probe === undefined) continue;
    const node = state.nodes.get(probe.nodeId);
    if (node !== undefined && probeReply !== undefined) {
      if (nowMs - probeReply.atMs >= KNOWN_ADDRESS_WAIT_MS) adopt(step, node, link, probeReply.header);
    } else if (nowMs - link.createdAtMs > PROBE_TIMEOUT_MS) step.closeLink(link.id);
  }
}
