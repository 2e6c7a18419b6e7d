// Scripted replication for the cluster state machine. No data is replicated here: test/sim/whole runs the real
// replication. At every tick, a replica that can reach its master takes the master's position and acknowledges it.
// Tests set a master's offset.
import type { NodeId } from "../../src/cluster/bus/message.ts";
import { awaitedNodes, mayList } from "../../src/cluster/failover/in-sync/list-changes.ts";
import { isMasterDeposed, lists, ownShard } from "../../src/cluster/failover/in-sync/records.ts";
import type { ReplicationFacts } from "../../src/cluster/state.ts";
import { NO_SESSION, type ReplicaProgress } from "../../src/cluster/state/in-sync.ts";
import type { SimNode } from "./sim-node.ts";

/** The limits of src/replication/replica-pace.ts. */
const LAG_MS = 1000;
const SILENCE_MS = 2000;

/**
 * Updates the node's link to its master and returns its status. Called on every tick.
 * @param master the node's master, if it is running and reachable
 * @param nowMs virtual time
 * @param clockMs the node's wall clock
 */
export function pollMasterLink(
  node: SimNode,
  master: SimNode | undefined,
  nowMs: number,
  clockMs: number,
): ReplicationFacts {
  if (master === undefined || (node.link === "up" && !master.acks.has(node.id))) node.link = "down";
  else if (!node.stuck) {
    const { isLoading, status } = master.state;
    if (master.isResponsive && !isLoading && status.kind !== "recovering" && !node.state.isLoading) {
      node.link = node.link === "down" ? "connecting" : "up";
      if (node.link === "up") node.syncFrom(master);
    }
    // A paused master reads the buffered acknowledgements when it resumes.
    if (node.link === "up" && !isMasterDeposed(node.state)) master.acks.set(node.id, { node, atMs: nowMs });
    else if (node.link === "up") master.acks.getOrInsert(node.id, { node, atMs: -Infinity });
  }
  const masterLinkUp = node.link === "up";
  if (masterLinkUp) node.masterSeenAtMs = nowMs;
  const { offset, masterSeenAtMs, session, writesPaused } = node;
  const masterLastSeenAtMs =
    masterSeenAtMs === undefined ? 0 : clockMs - (nowMs - masterSeenAtMs) - node.staleMs;
  return { offset, masterLinkUp, masterLastSeenAtMs, writesPaused, session };
}

export function progressOf(master: SimNode, id: NodeId, nowMs: number): ReplicaProgress | undefined {
  const { node, atMs = 0 } = master.acks.get(id) ?? {};
  if (node === undefined) return undefined;
  const isLagging = nowMs - atMs > (node.offset < master.offset ? LAG_MS : SILENCE_MS);
  return {
    session: node.supportsCompact ? node.session! : NO_SESSION,
    phase: isLagging ? "lagging" : "inSync",
  };
}

/** Returns true if the node serves the slot, and every node that a write waits for acknowledges the node's stream. */
export function canCommit(master: SimNode, slot: number, nowMs: number): boolean {
  const isAcknowledging = (id: NodeId): boolean => progressOf(master, id, nowMs)?.phase === "inSync";
  return master.machine.serveHere[slot] === 1 && awaitedNodes(master.state)?.every(isAcknowledging) === true;
}

/** Returns true if the replica is connected, and its master has finished listing it, if it may be listed. */
export function hasJoinedList(replica: SimNode, { state }: SimNode): boolean {
  if (replica.link !== "up") return false;
  if (!mayList(state, state.nodes.get(replica.id))) return true;
  const { record, voters } = ownShard(state)!;
  const { acks, uninformed } = state.term!;
  // A foreign candidate brings no record, so the voters need it.
  const isKnown = replica.supportsCompact
    ? acks.has(replica.id)
    : [...uninformed].every((id) => id === state.myself.id);
  return lists(record, replica.id) && voters!.sets.length === 1 && isKnown;
}
