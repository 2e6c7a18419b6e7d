// Scripted replication status for the cluster state machine. No data is replicated here: test/sim/whole runs
// the real replication. A replica that can reach its master reports the master's offset, which tests set.
import type { ReplicationFacts } from "../../src/cluster/state.ts";
import type { SimNode } from "./sim-node.ts";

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
  if (master === undefined) node.link = "down";
  else if (master.isResponsive && !node.stuck) {
    node.link = node.link === "down" ? "connecting" : "up";
    if (node.link === "up") [node.offset, node.origin] = [master.offset, master.origin];
  }
  const masterLinkUp = node.link === "up";
  if (masterLinkUp) node.masterSeenAtMs = nowMs;
  const { offset, masterSeenAtMs, writesPaused } = node;
  const masterLastSeenAtMs =
    masterSeenAtMs === undefined ? 0 : clockMs - (nowMs - masterSeenAtMs) - node.staleMs;
  return { offset, masterLinkUp, masterLastSeenAtMs, writesPaused };
}
