// The supervisor's side of network fault injection for `slotmesh chaos`. The supervisor is the `slotmesh
// cluster` process. It validates each fault and broadcasts the fault to all node processes. Each node applies
// the fault to the connections that it opens (node-network.ts).
import { nodesNamed, portOf, type RunningNode } from "../running-node.ts";
import type { NetworkFault, NetworkFaultMessage } from "./node-network.ts";

export class NetworkFaults {
  /** The faults since the last heal, to be replayed to processes that start later. */
  readonly #faults: NetworkFault[] = [];

  constructor(private readonly nodes: readonly RunningNode[]) {}

  /**
   * Partitions the network. This method, `delay` and `drop` each take the fault's command-line arguments and
   * return a one-line result. They throw an Error for invalid arguments.
   */
  partition(args: readonly string[]): string {
    const groups = args.map((ports) => this.#portsNamed(ports));
    const named = groups.flat();
    if (named.length === 0) throw new Error("list the nodes of each group, as in: partition 8001,8004 8002");
    if (new Set(named).size < named.length) throw new Error("a node can be in only one group");
    const others = this.nodes.map(portOf).filter((port) => !named.includes(port));
    this.#broadcast({ type: "partition", groups });
    const parts = [...groups, ...(others.length > 0 ? [others] : [])];
    return `${parts.map((part) => part.join(", ")).join(" | ")}: these groups cannot reach each other`;
  }

  delay([from = "", to = "", ms = "", ...more]: readonly string[]): string {
    if (!/^\d{1,9}$/.test(ms) || more.length > 0)
      throw new Error("specify senders, receivers and milliseconds, as in: delay 8001 8002 50");
    this.#broadcast({
      type: "delay",
      from: this.#portsNamed(from),
      to: this.#portsNamed(to),
      ms: Number(ms),
    });
    return `traffic from ${from} to ${to} is delayed by ${ms} ms`;
  }

  drop([text = "", ...more]: readonly string[]): string {
    const rate = text === "" ? NaN : Number(text);
    if (!(rate >= 0 && rate < 1) || more.length > 0)
      throw new Error("specify a loss rate from 0 to less than 1, as in: drop 0.01");
    this.#broadcast({ type: "drop", rate });
    return `a fraction of ${rate} of the traffic between nodes is dropped and retransmitted`;
  }

  heal(): void {
    if (this.#faults.length > 0) this.#broadcast({ type: "heal" });
    this.#faults.length = 0;
  }

  /** The messages that give a newly started process the current faults. */
  get activeFaultMessages(): readonly NetworkFaultMessage[] {
    return this.#faults.map((fault) => this.#messageOf(fault));
  }

  #portsNamed(text: string): readonly number[] {
    return nodesNamed(text, this.nodes).map(portOf);
  }

  #broadcast(fault: NetworkFault): void {
    this.#faults.push(fault);
    for (const { child } of this.nodes) child.send(this.#messageOf(fault));
  }

  #messageOf(fault: NetworkFault): NetworkFaultMessage {
    return { ports: this.nodes.map(portOf), fault };
  }
}
