// Starts the dashboard of `slotmesh cluster --dashboard`, with the supervisor's credentials and faults.
import type { Target } from "../../client/resp-client.ts";
import { Dashboard } from "../../dashboard/dashboard.ts";
import type { NodeAddress } from "../../dashboard/polling/source.ts";
import { type Faults, RESTART_SAFELY } from "../chaos/faults.ts";
import type { RunningNode } from "../running-node.ts";
import type { ClusterPlan } from "./cluster-plan.ts";

export function startOwnDashboard(
  plan: ClusterPlan,
  nodes: readonly RunningNode[],
  faults: Faults,
): Promise<Dashboard> {
  const isSentinel = plan.sentinelPorts.length > 0;
  const seeds = (isSentinel ? plan.sentinelPorts : plan.ports).map((port) => ({
    host: plan.host,
    port,
    isSentinel,
  }));
  // A node that was added later is assumed to accept the first node's credentials.
  const targetOf = ({ host, port }: NodeAddress): Target => ({
    ...(nodes.find((node) => node.port === port) ?? nodes[0]!).target(),
    host,
    port,
  });
  return Dashboard.start(
    { kind: isSentinel ? "sentinel" : "cluster", seeds, targetOf },
    {
      canChange: true,
      injectFault: (kind, ports) =>
        faults.execute(
          kind === "heal" ? [kind] : [kind === "restart" ? RESTART_SAFELY : kind, ports.join(",")],
        ),
    },
  );
}
