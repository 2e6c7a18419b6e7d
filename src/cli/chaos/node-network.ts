// The node's side of network fault injection for `slotmesh chaos`. Applies the faults that the supervisor
// (the parent `slotmesh cluster` process) broadcasts: see network-faults.ts. This module is loaded only when
// the first fault arrives.
import { BUS_OFFSET } from "../../cluster/options.ts";
import { Network, type NetworkNode } from "../../io/network.ts";
import type { Node } from "../../server/node.ts";

/** A network fault. Nodes are identified by their client ports. */
export type NetworkFault =
  | { readonly type: "partition"; readonly groups: readonly (readonly number[])[] }
  | {
      readonly type: "delay";
      readonly from: readonly number[];
      readonly to: readonly number[];
      readonly ms: number;
    }
  | { readonly type: "drop"; readonly rate: number }
  | { readonly type: "heal" };

/** The message that the supervisor sends to each node process. */
export interface NetworkFaultMessage {
  /** Client ports of all nodes. */
  readonly ports: readonly number[];
  readonly fault: NetworkFault;
}

const nodesByPort = new Map<number, NetworkNode>();
const network = new Network(() => [...nodesByPort.values()]);

/**
 * Applies a network fault in this process.
 * @param node the node that this process runs
 */
export function applyNetworkFault(node: Node, { ports, fault }: NetworkFaultMessage): void {
  for (const port of ports)
    if (!nodesByPort.has(port))
      nodesByPort.set(port, {
        domain: port === node.port ? node.domain : undefined,
        ports: [port, port + BUS_OFFSET],
      });
  const nodesAt = (named: readonly number[]): readonly NetworkNode[] =>
    named.map((port) => nodesByPort.get(port)!);
  switch (fault.type) {
    case "partition":
      return network.partition(fault.groups.map(nodesAt));
    case "delay":
      return network.delay(nodesAt(fault.from), nodesAt(fault.to), fault.ms);
    case "drop":
      return network.setLossRate(fault.rate);
    case "heal":
      return network.heal();
  }
}
