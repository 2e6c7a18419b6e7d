// Implements `cluster.dashboard()`, including the faults that the page can inject into embedded nodes.
import type { NodeAddress } from "../admin/monitor/source.ts";
import { RestartPolicy } from "../admin/restart-policy.ts";
import { NOT_PROMOTED, untilTakenOver } from "../admin/takeover.ts";
import type { Target } from "../client/resp-client.ts";
import { Dashboard } from "../http/dashboard.ts";
import type { FaultRequest } from "../http/protocol.ts";
import { nowMs, Sequence } from "../io/clock.ts";
import type { Member } from "./cluster-handle.ts";
import type { Cluster } from "./cluster.ts";
import type { Deployment } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";

/** Time allowed for the automatic failover of a stopped master, before a takeover is forced. */
const FAILOVER_TIMEOUT_MS = 30_000;

export function startDashboard(deployment: Deployment): Promise<Dashboard> {
  if (deployment.kind !== "cluster") throw new Error("dashboard() supports only a cluster yet");
  const { cluster } = deployment;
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
      return each("was restarted", (node) => restartPolicyOf(cluster).restart(node));
    case "partition":
      cluster.network.partition([chosen.map(({ handle }) => handle)]);
      return `${ports.join(", ")} cannot reach the other nodes`;
    case "heal":
      await restartPolicyOf(cluster).heal();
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

function restartPolicyOf(cluster: Cluster): RestartPolicy<EmbeddedNode> {
  const all = (): EmbeddedNode[] => cluster.members.map(({ node }) => node);
  const running = (): Target[] =>
    all()
      .filter(({ isRunning }) => isRunning)
      .map(({ clientSettings }) => clientSettings);
  return new RestartPolicy({
    all,
    isStopped: ({ isRunning }) => !isRunning,
    isPaused: ({ isRunning, domain }) => isRunning && domain.isPaused,
    resume: (node) => node.resume(),
    healNetwork: () => cluster.heal(),
    untilReplaced: async ({ port }) =>
      (await untilTakenOver(port, running, nowMs() + FAILOVER_TIMEOUT_MS)) ? undefined : NOT_PROMOTED,
    start: (node) => node.restart(),
    restartWithData: (node) => node.restartWithData(),
  });
}
