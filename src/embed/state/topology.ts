// What `reset`, `snapshot` and `restore` need to know about the shape of a server, a cluster or a Sentinel set.
import type { SlotRange } from "../api.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import type { UnmetCondition } from "../nodes/readiness.ts";

/** A master and its replicas, in their current roles. */
export interface EmbeddedShard {
  /** A running node. It is a replica only if it is a single server that replicates some other server. */
  readonly master: EmbeddedNode;
  /** The running replicas. */
  readonly replicas: readonly EmbeddedNode[];
  /** Shards with the same number divide one keyspace. Each master of a Sentinel set has its own keyspace. */
  readonly keyspace: number;
  readonly slots: readonly SlotRange[];
}

export interface Topology {
  /** The subject of error messages. A snapshot fits only a topology with the same name. */
  readonly name: "server" | "cluster" | "Sentinel set";
  /** The masters and replicas, including stopped ones. The initial nodes come first. */
  readonly nodes: readonly EmbeddedNode[];
  /** Nodes without data, which `reset` only resumes and frees of injected faults. Default: none. */
  readonly sentinels?: readonly EmbeddedNode[];
  /** True if the keys come from a master outside the topology, so that `reset` must keep them. Default: false. */
  readonly hasForeignMaster?: boolean;

  /** Runs a reset, with whatever has to precede or follow it. Default: nothing does. */
  aroundReset?(reset: () => Promise<void>, keepsSetup: boolean): Promise<void>;
  /** Returns true if the nodes have their initial roles, peers and slots. Called only if all nodes are running. */
  isIntact(): boolean;
  /** Returns true if a setting has changed that `keepSetup` keeps, and that only a restart undoes. */
  hasChangedSetup(): boolean;
  /** Starts the initial nodes in their initial roles, without data. All nodes have been killed. */
  startAgain(): Promise<void>;
  /** Returns a check that is met once the nodes are healthy and the replicas have caught up. */
  createReadyCheck(): () => UnmetCondition;
  /** Records the current state as the one that `isIntact` and `hasChangedSetup` compare with. */
  markInitial(): void;

  /**
   * Returns the current shards, or a description of the failover or migration that has to end first. Throws an
   * Error if a master is not running.
   */
  shards(): readonly EmbeddedShard[] | string;
  /** Returns true if an injected partition separates the nodes. Default: false. */
  isPartitioned?(from: EmbeddedNode, to: EmbeddedNode): boolean;
}
