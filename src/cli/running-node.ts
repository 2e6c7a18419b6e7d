// The state that the `slotmesh cluster` process keeps for each node process that it starts.
import { addressText } from "../client/address.ts";
import type { Child } from "../io/children.ts";
import type { Member } from "./cluster/formation.ts";

export interface RunningNode extends Member {
  readonly logPath: string;
  child: Child;
  /**
   * `paused` and `down` mean that `slotmesh chaos` paused or stopped the node. `crashed` means that a restart
   * is pending. `ended` means that the node exited and is not restarted automatically.
   */
  state: "running" | "paused" | "crashed" | "starting" | "ended" | "down";
}

export const portOf = ({ port }: RunningNode): number => port;

/**
 * Returns the nodes that an argument names. Throws an Error that lists the valid ports if a port is unknown.
 * @param text comma-separated ports or addresses, or `all`
 */
export function nodesNamed(text: string, nodes: readonly RunningNode[]): readonly RunningNode[] {
  if (text === "all") return nodes;
  return text.split(",").map((word) => {
    const node = nodes.find(({ port }) => String(port) === word.split(":").at(-1));
    if (node !== undefined && (!word.includes(":") || addressText(node.target()) === word)) return node;
    throw new Error(
      `'${word}' is not a node of this cluster, whose ports are ${nodes.map(portOf).join(", ")}`,
    );
  });
}
