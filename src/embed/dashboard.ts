// Implements `handle.dashboard()`, including the faults that the page can inject into embedded nodes.
import type { Target } from "../client/resp-client.ts";
import { Dashboard } from "../dashboard/dashboard.ts";
import type { NodeAddress } from "../dashboard/polling/source.ts";
import type { FaultRequest } from "../dashboard/protocol.ts";
import { Sequence } from "../io/clock.ts";
import { dataNodesOf, type HandleNodes } from "./deployment.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { admitLibrary, INTERNAL_USER } from "./nodes/users.ts";
import { allNodesOf, restartPolicyOf } from "./restarts.ts";

const KINDS = { server: "standalone", cluster: "cluster", sentinels: "sentinel" } as const;

export function startDashboard(deployment: HandleNodes): Promise<Dashboard> {
  const faults = new Sequence();
  const isSentinel = deployment.kind === "sentinels";
  const entryNodes = isSentinel ? deployment.sentinels : dataNodesOf(deployment);
  const seeds = entryNodes.map(({ host, port }) => ({ host, port, isSentinel }));
  const targetOf = ({ host, port }: NodeAddress): Target => {
    // A node of another process is assumed to accept the first node's credentials.
    const node = nodeAt(deployment, port) ?? dataNodesOf(deployment)[0]!;
    if (deployment.kind === "server") return singleServerTarget(node, { host, port });
    return { ...node.clientSettings, host, port };
  };
  return Dashboard.start(
    { kind: KINDS[deployment.kind], seeds, targetOf },
    {
      canChange: true,
      injectFault: (kind, ports) => faults.run(() => injectFault(deployment, kind, ports)),
      excludedFaults: deployment.kind === "cluster" ? undefined : ["partition"],
    },
  );
}

/** @param address the server, its master, or an address that one of its replicas announced */
function singleServerTarget(node: EmbeddedNode, address: NodeAddress): Target {
  // A restart or a reset removes the internal user, so check before each connection.
  if (node.isRunning) admitLibrary(node.running.layers.access.acl.users, node.running.config);
  const own = node.clientSettings;
  if (node.login.name !== INTERNAL_USER) return { ...own, ...address };
  // The internal password opens every node of this process, and no other process accepts it.
  return address.port === own.port ? own : { ...address, tls: own.tls };
}

const nodeAt = (deployment: HandleNodes, port: number): EmbeddedNode | undefined =>
  allNodesOf(deployment).find((node) => node.port === port);

async function injectFault(
  deployment: HandleNodes,
  kind: FaultRequest["kind"],
  ports: readonly number[],
): Promise<string> {
  const chosen = ports.map((port) => {
    const node = nodeAt(deployment, port);
    if (node === undefined) throw new Error(`the node on port ${port} does not belong to this handle`);
    return node;
  });
  const each = async (result: string, work: (node: EmbeddedNode) => unknown): Promise<string> => {
    await Promise.all(chosen.map(async (node) => await work(node)));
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
      return each("was restarted", (node) => restartPolicyOf(deployment).restart(node));
    case "partition": {
      if (deployment.kind !== "cluster") throw new Error("only a cluster can be partitioned");
      const { network, members } = deployment.cluster;
      network.partition([members.filter(({ node }) => chosen.includes(node)).map(({ handle }) => handle)]);
      return `${ports.join(", ")} cannot reach the other nodes`;
    }
    case "heal":
      await restartPolicyOf(deployment).heal();
      return "all faults are undone";
    default:
      return kind satisfies never;
  }
}
