// Defines how `slotmesh cluster` starts and checks its nodes in cluster mode, where masters divide the slots
// among themselves and may have replicas. Implements the `Formation` interface (see formation.ts).
import { isUnreachable, type NodeLine, type NodeView } from "../../admin/node-view.ts";
import { rangeText } from "../../base/slot-bitmap.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { join, untilHealthy } from "../../local-cluster/join.ts";
import { makeNodeConfiguration, makeNodeDirectories } from "../../local-cluster/node-directories.ts";
import type { ClusterPlan } from "./cluster-plan.ts";
import type { Formation, Member, MemberFactory, Ready, ReadyNode } from "./formation.ts";
import { withBusPorts } from "./ports.ts";

export class ClusterFormation implements Formation {
  constructor(private readonly plan: ClusterPlan) {}

  get ports(): Formation["ports"] {
    return withBusPorts(this.plan.ports);
  }

  prepare(dir: string, factory: MemberFactory): readonly Member[] {
    const { ports, file } = this.plan;
    const dirs = makeNodeDirectories(dir, ports.length);
    return ports.map((port, i) => {
      const own = dirs[i]!;
      return factory.server(port, own, makeNodeConfiguration(own, file));
    });
  }

  async untilReady(links: readonly CommandLink[], timeoutMs: number): Promise<Ready> {
    const { masters, ports } = this.plan;
    const { view, externalNodes, created } = await join(links, { masters, timeoutMs });
    const managed = view.nodes.filter((node) => !externalNodes.includes(node));
    const unreachable = externalNodes.filter(isUnreachable).map(({ ip, port }) => `${ip}:${port}`);
    return {
      headline: created ? "created a new cluster:" : "restarted the existing cluster:",
      rows: [
        ...ports.map((port) => rowOf(port, managed, view)),
        ...externalNodes.map((node) => rowOf(node.port, [node], view)),
      ],
      summary:
        unreachable.length === 0
          ? "all 16384 slots served"
          : `without ${unreachable.join(", ")} (unreachable; must be started separately)`,
      next: `-c -p ${ports[0]}`,
    };
  }

  async untilHealthy(links: readonly CommandLink[], timeoutMs: number): Promise<void> {
    await untilHealthy(links, timeoutMs + 2 * this.plan.nodeTimeoutMs); // a failed master that was not replaced keeps its FAIL flag for two node timeouts
  }
}

function rowOf(port: number, among: readonly NodeLine[], { nodes }: NodeView): ReadyNode {
  const line = among.find((node) => node.port === port);
  if (line === undefined) return { port, role: "-", serves: "removed from the cluster", jsonFields: {} };
  const { masterId, slots } = line;
  if (masterId !== undefined) {
    const replicaOf = nodes.find(({ id }) => id === masterId)?.port ?? masterId;
    return { port, role: "replica", serves: `replica of ${replicaOf}`, jsonFields: { replicaOf } };
  }
  const jsonFields = { slots: slots.map(({ start, end }) => [start, end]) };
  return { port, role: "master", serves: `slots ${slots.map(rangeText).join(" ")}`, jsonFields };
}
