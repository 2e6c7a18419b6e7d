// Network fault injection for an embedded cluster. Validates the arguments of `partition`, `delay` and
// `drop`, and converts the node handles of the public API to internal nodes.
import { Network, type NetworkNode, type PartitionMember } from "../io/network.ts";
import { findMember, type Member } from "./member.ts";
import { readAmount, readNumber } from "./validation/arguments.ts";
import { invalid } from "./validation/values.ts";

export class ClusterNetwork {
  readonly #network: Network;

  /** @param members returns the cluster's current members */
  constructor(private readonly members: () => readonly Member[]) {
    this.#network = new Network(() => members().map(({ node }) => node));
  }

  partition(groups: readonly unknown[]): void {
    const places = groups.map((group, i): PartitionMember[] => {
      const name = `group ${i + 1} of partition`;
      if (!Array.isArray(group)) throw invalid(name, "an array such as [node]", group);
      return group.map((each: unknown) =>
        each === "clients" ? each : this.#node(`each node in ${name}`, each),
      );
    });
    const all = places.flat();
    if (new Set(all).size < all.length) throw new Error("a node can be in only one group of a partition");
    this.#network.partition(places);
  }

  heal(): void {
    this.#network.heal();
  }

  isPartitioned(from: NetworkNode, to: NetworkNode): boolean {
    return this.#network.isPartitioned(from, to);
  }

  delay(from: unknown, to: unknown, ms: unknown): void {
    this.#network.delay(this.#nodes("from", from), this.#nodes("to", to), readAmount("ms", ms));
  }

  drop(rate: unknown): void {
    this.#network.setLossRate(
      readNumber("rate", rate, "a number from 0 to less than 1", (n) => n >= 0 && n < 1),
    );
  }

  #nodes(name: string, handles: unknown): readonly NetworkNode[] {
    return [handles].flat().map((handle) => this.#node(name, handle));
  }

  #node(name: string, handle: unknown): NetworkNode {
    return findMember(this.members(), name, handle).node;
  }
}
