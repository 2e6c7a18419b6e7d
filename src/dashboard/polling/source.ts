// The interface between the monitor and the kinds of deployment that it can watch.
import type { Address } from "../../client/address.ts";
import type { CommandLink } from "../../client/command-link.ts";
import type { Target } from "../../client/resp-client.ts";
import type { Health, Member, Migration, Snapshot } from "./model.ts";

export interface NodeAddress extends Address {
  /** An announced hostname, which is tried if `host` cannot be reached. */
  readonly hostname?: string | undefined;
  readonly isSentinel?: boolean;
}

export interface MonitorTarget {
  readonly kind: Snapshot["kind"];
  /** The servers or sentinels through which the other nodes are discovered. */
  readonly seeds: readonly NodeAddress[];
  /** Further addresses that may receive the password, although no master has verified them. */
  readonly trusted?: readonly Address[];
  /** Adds credentials and TLS settings. Called for each new connection. */
  readonly targetOf: (address: NodeAddress) => Target;
}

/** What one node knows about the topology. */
export interface Report {
  /** The member ID of the node that answered. */
  readonly id: string;
  readonly address: NodeAddress;
  /** True if the node was solo when the monitor started, and now has slots or peers. */
  readonly hasJoinedCluster?: boolean;
}

export interface LocatedMember extends Omit<Member, "name"> {
  /** Where to connect. For a seed, this can differ from the announced `host` and `port`. */
  readonly address: NodeAddress;
}

export interface Topology {
  readonly members: readonly LocatedMember[];
  readonly migrations: readonly Migration[];
  /** False if some keys have no master that accepts commands. */
  readonly isServing: boolean;
}

export interface Source<R extends Report> {
  /** @param server the node's product and version */
  query(link: CommandLink, address: NodeAddress, server: string): Promise<R>;
  /** Combines the reports of the reachable nodes. Returns undefined if they describe no topology. */
  merge(reports: readonly R[], previous: Topology): Topology | undefined;
}

/**
 * Combines the other nodes' opinions of a node. A node that answers the monitor is unhealthy only if most of
 * them say so, because the minority side of a partition suspects every healthy node.
 */
export function agreedHealth(opinions: readonly Health[], isReachable: boolean): Health {
  const doubts = opinions.filter((health) => health !== "ok");
  if (doubts.length <= (isReachable ? opinions.length / 2 : 0)) return "ok";
  return doubts.includes("failed") ? "failed" : "suspected";
}
