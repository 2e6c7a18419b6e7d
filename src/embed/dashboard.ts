// Implements `cluster.dashboard()`, including the faults that the page can inject into embedded nodes.
import type { NodeAddress } from "../admin/monitor/source.ts";
import { pausedNodeError, untilTakenOver } from "../admin/takeover.ts";
import type { Target } from "../client/resp-client.ts";
import { Dashboard } from "../http/dashboard.ts";
import type { FaultRequest } from "../http/protocol.ts";
import { nowMs, Sequence } from "../io/clock.ts";
import type { Member } from "./cluster-handle.ts";
import type { Cluster } from "./cluster.ts";
import type { EmbeddedNode } from "./node.ts";
import { READY_TIMEOUT_MS } from "./readiness.ts";

export function startDashboard(cluster: Cluster): Promise<Dashboard> {
  const { members } = cluster;
  const faults = new Sequence();
  const targetOf = ({ host, port }: NodeAddress): Target => ({
    ...(members.find(({ node }) => node.port === port) ?? members[0]!).node.clientSettings,
    host,
    port,
  });
  return Dashboard.start(
    { kind: "cluster", seeds: members.map(({ node: { host, port } }) => ({ host, port })), targetOf },
    { canChange: true, injectFault: (kind, ports) => faults.run(() => injectFault(cluster, kind, ports)) },
  );
}

async function injectFault(
  cluster: Cluster,
  kind: FaultRequest["kind"],
  ports: readonly number[],
): Promise<string> {
  const chosen = ports.map((port) => memberAt(cluster, port));
  const each = async (result: string, work: (node: EmbeddedNode) => unknown): Promise<string> => {
    await Promise.all(chosen.map(async ({ node }) => await work(node)));
    return ports.map((port) => `${port} ${result}`).join("; ");
  };
  switch (kind) {
    case "kill":
      return each("was killed", (node) => node.kill());
    case "pause":
      return each("is paused", (node) => node.pause());
    case "resume":
      return each("was resumed", (node) => node.resume());
    case "restart":
      return each("was restarted", (node) => restartSafely(cluster, node));
    case "partition":
      cluster.network.partition([chosen.map(({ handle }) => handle)]);
      return `${ports.join(", ")} cannot reach the other nodes`;
    case "heal":
      await heal(cluster);
      return "all faults are undone";
    default:
      return kind satisfies never;
  }
}

function memberAt({ members }: Cluster, port: number): Member {
  const member = members.find(({ node }) => node.port === port);
  if (member === undefined) throw new Error(`the node on port ${port} does not run in this process`);
  return member;
}

async function heal(cluster: Cluster): Promise<void> {
  const nodes = cluster.members.map(({ node }) => node);
  cluster.heal();
  for (const node of nodes) node.resume();
  await Promise.all(nodes.filter(({ isRunning }) => !isRunning).map((node) => restartSafely(cluster, node)));
}

/** A running node keeps its keys. A stopped master waits until its replica, which has the keys, is promoted. */
async function restartSafely({ members }: Cluster, node: EmbeddedNode): Promise<void> {
  if (node.isRunning) return node.restartWithData();
  const running = (): EmbeddedNode[] => members.map((each) => each.node).filter(({ isRunning }) => isRunning);
  const paused = running().find(({ domain }) => domain.isPaused);
  if (paused !== undefined) throw pausedNodeError(node.port, paused.port);
  const others = (): Target[] => running().map(({ clientSettings }) => clientSettings);
  if (!(await untilTakenOver(node.port, others, nowMs() + READY_TIMEOUT_MS)))
    throw new Error(
      `node ${node.port} is not restarted, because its replica has the data but was not promoted`,
    );
  await node.restart();
}
