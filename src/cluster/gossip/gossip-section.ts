// Applies the gossip section and the extensions of a known node's heartbeat: failure reports, new nodes,
// address changes, forgotten nodes and the hostname.
import {
  FLAG_FAIL,
  FLAG_MASTER,
  FLAG_NOADDR,
  FLAG_PFAIL,
  FLAG_REPLICA,
  type Extensions,
  type Forgotten,
  type GossipEntry,
} from "../bus/message.ts";
import { isAddress } from "../packet-validation.ts";
import {
  addFailureReport,
  countFailureReports,
  dropFailureReport,
  markFailedOnQuorum,
  suspectIfSilent,
} from "../failure.ts";
import { connectOrWait, openLink } from "../links.ts";
import { confirmSuspicion } from "./fail-broadcast.ts";
import { addNews } from "./heartbeats.ts";
import { isUnreachable } from "./hostnames.ts";
import {
  dropFlags,
  hasFailed,
  isMaster,
  isSuspectedOrFailed,
  setAddress,
  type ClusterNode,
} from "../node.ts";
import { BLACKLIST_MS } from "../state.ts";
import type { StepContext } from "../step-context.ts";

/** Number of peers that this node notifies when it learns of a new node through gossip. */
const NEWS_FANOUT = 8;
/**
 * Time allowed for a CLUSTER FORGET to reach all nodes. If this node added the forgotten node within this
 * time after the FORGET, it is assumed to have acted on outdated gossip. If it added the node later, the node
 * is assumed to have joined again.
 */
export const FORGET_PROPAGATION_MS = 2000;
/** A gossiped timestamp may be this far ahead of the local clock. */
const CLOCK_SLACK_MS = 500;

/** Applies a gossip section. */
export function applyGossip(step: StepContext, sender: ClusterNode, gossip: readonly GossipEntry[]): void {
  for (const entry of gossip) {
    sender.pendingNews?.delete(entry.id);
    const node = step.state.nodes.get(entry.id);
    if (node === undefined) addGossipedNode(step, sender, entry);
    else if (node !== step.state.myself) updateKnownNode(step, sender, node, entry);
  }
}

function updateKnownNode(
  step: StepContext,
  sender: ClusterNode,
  node: ClusterNode,
  entry: GossipEntry,
): void {
  const { nowMs } = step;
  const reportsFailing = (entry.flags & (FLAG_PFAIL | FLAG_FAIL)) !== 0;
  if (reportsFailing) {
    if (isMaster(sender)) addFailureReport(step, node, sender);
    suspectIfSilent(step, node); // check the local timeout now instead of at the next tick
    markFailedOnQuorum(step, node);
    if (!hasFailed(entry)) confirmSuspicion(step, sender, node);
  } else if (isMaster(sender)) dropFailureReport(step, node, sender);
  // If the sender received a PONG from `node` more recently than this node did, take over that time, so that
  // this node can postpone its own PING. Do this only if no node suspects `node` and no PING is outstanding.
  // Gossip never clears a local PFAIL or FAIL flag; only a reply from `node` itself does.
  // A replica keeps pinging its master, because the offset in the reply reveals a silent replication link.
  const isTrusted = !reportsFailing && !isSuspectedOrFailed(node) && node.pingSentAtMs === 0;
  if (isTrusted && node.id !== step.state.myself.masterId && countFailureReports(step, node) === 0) {
    const pongAtMs = step.state.clock.fromWall(entry.pongReceivedAtSec * 1000);
    if (pongAtMs <= nowMs + CLOCK_SLACK_MS && pongAtMs > node.pongReceivedAtMs)
      node.pongReceivedAtMs = pongAtMs;
  }
  // Adopt a gossiped address only if the local node cannot reach `node` and the sender can. The flags alone do
  // not show that: a master stays FAIL for a while after it has replied at a new address, and a sender with an
  // outdated address reports no failure until the node timeout.
  const moved = node.ip !== entry.ip || node.port !== entry.port || node.busPort !== entry.busPort;
  if (
    isSuspectedOrFailed(node) &&
    isUnreachable(step, node) &&
    !reportsFailing &&
    entry.pingSentAtSec === 0 &&
    (entry.flags & FLAG_NOADDR) === 0 &&
    moved &&
    hasUsableAddress(entry)
  ) {
    step.dropLink(node);
    setAddress(node, entry);
    dropFlags(node, FLAG_NOADDR);
    step.saveSoon();
    step.markTopologyChanged();
    openLink(step, node);
  }
}

/**
 * Returns true if the entry has a valid address. The sender may be relaying an address that it never
 * validated.
 */
function hasUsableAddress({ ip, port, busPort }: GossipEntry): boolean {
  return ip !== "" && isAddress(ip) && port !== 0 && busPort !== 0;
}

/** Adds an unknown node from a gossip entry. No handshake is needed, because the sender is trusted. */
function addGossipedNode(step: StepContext, sender: ClusterNode, entry: GossipEntry): void {
  const { state, nowMs } = step;
  if ((entry.flags & FLAG_NOADDR) !== 0 || !hasUsableAddress(entry) || !state.canAddNode) return;
  if (state.isBlacklisted(entry.id, nowMs)) {
    sender.needsForgottenList = true;
    return;
  }
  const role = (entry.flags & FLAG_REPLICA) !== 0 ? FLAG_REPLICA : FLAG_MASTER;
  const node = state.addNode(entry.id, role, nowMs);
  setAddress(node, entry);
  forwardNews(step, node, sender);
  step.saveSoon();
  step.markTopologyChanged();
  connectOrWait(step, node);
}

/**
 * Applies a CLUSTER FORGET that was run on another node. The FORGET is ignored in these cases:
 * 1. The forgotten node is this node's master.
 * 2. The forgotten node has joined again since the FORGET. An unreachable node that has never sent a packet has not
 *    joined: outdated gossip has added it, after a restart had cleared this node's blacklist.
 * 3. The forgotten node owns slots and has not failed. Such a FORGET is probably a mistake, and would remove
 *    that node's data from the cluster. The node that ran the FORGET later adds the forgotten node again from
 *    gossip.
 */
function applyForgotten(step: StepContext, { id, forSec }: Forgotten): void {
  const { state, nowMs } = step;
  const node = state.nodes.get(id);
  if (node === undefined || node === state.myself || node === state.masterOf(state.myself)) return;
  if (node.slotCount > 0 && !hasFailed(node)) return;
  const forMs = Math.min(forSec * 1000, BLACKLIST_MS);
  const forgottenAtMs = nowMs + forMs - BLACKLIST_MS;
  const isOnlyGossiped = node.replicationOffsetAtMs === 0 && isSuspectedOrFailed(node);
  if (node.knownSinceMs > forgottenAtMs + FORGET_PROPAGATION_MS && !isOnlyGossiped) return;
  step.log("notice", `Removing node ${id}: CLUSTER FORGET was run on another node.`);
  step.removeNode(node);
  state.forget(id, nowMs, forMs);
}

/**
 * Applies a heartbeat's extensions: forgotten nodes and the sender's hostname. An absent hostname clears the
 * stored one.
 */
export function applyExtensions(step: StepContext, sender: ClusterNode, extensions: Extensions): void {
  for (const one of extensions.forgotten ?? []) applyForgotten(step, one);
  const hostname = extensions.hostname ?? "";
  if (sender.hostname === hostname) return;
  sender.hostname = hostname;
  step.saveSoon();
  step.markTopologyChanged();
}

function forwardNews(step: StepContext, newcomer: ClusterNode, sender: ClusterNode): void {
  const peers = step.state.peers();
  const start = Math.floor(step.state.random() * peers.length);
  let left = NEWS_FANOUT;
  for (let i = 0; i < peers.length && left > 0; i++) {
    const node = peers[(start + i) % peers.length]!;
    if (node === newcomer || node === sender) continue;
    addNews(step, node, newcomer);
    left--;
  }
}
