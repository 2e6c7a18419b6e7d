// The network between the nodes of a cluster, for whoever holds the cluster to break.
import { Network, type NetworkNode } from "../io/network.ts";
import type { ClusterMember } from "./api.ts";
import type { Member } from "./cluster-handle.ts";

export type Group = readonly (ClusterMember | "clients")[];
export type Members = ClusterMember | readonly ClusterMember[];

export class ClusterNetwork {
  readonly #network: Network;

  /** @param members of the cluster at the moment */
  constructor(private readonly members: () => readonly Member[]) {
    this.#network = new Network(() => members().map(({ node }) => node));
  }

  partition(groups: readonly Group[]): void {
    const all = groups.flat();
    if (new Set(all).size < all.length) throw new Error("a node is in one group of a partition only");
    this.#network.partition(
      groups.map((group) => group.map((each) => (each === "clients" ? each : this.#node(each)))),
    );
  }

  heal(): void {
    this.#network.heal();
  }

  delay(from: Members, to: Members, ms: number): void {
    if (!(ms >= 0 && ms < Infinity)) throw new Error(`a delay is 0 or more milliseconds, not ${ms}`);
    this.#network.delay(this.#nodes(from), this.#nodes(to), ms);
  }

  drop(rate: number): void {
    if (!(rate >= 0 && rate < 1)) throw new Error(`the rate is from 0 to less than 1, not ${rate}`);
    this.#network.lose(rate);
  }

  #nodes(members: Members): readonly NetworkNode[] {
    return [members].flat().map((member) => this.#node(member));
  }

  #node(member: ClusterMember): NetworkNode {
    const found = this.members().find(({ handle }) => handle === member);
    if (found === undefined) throw new Error(`port ${member.port} is no node of this cluster`);
    return found.node;
  }
}
