// The input of a resharding operation (rebalance, add-node, drain).

/** The quantities that can be balanced across masters. */
export const MEASURES = ["slots", "keys", "memory", "load"] as const;
export type Measure = (typeof MEASURES)[number];

export const DEFAULT_WINDOW_MS = 10_000;

export interface Options {
  /** The node to add or drain, as the user typed it. Empty for `rebalance`. */
  readonly node: string;
  readonly by: Measure;
  /** The duration of a load measurement. Default: `DEFAULT_WINDOW_MS`. */
  readonly windowMs?: number | undefined;
  /** Accept a plan that makes a target evict keys. Default: false. */
  readonly allowEviction?: boolean | undefined;
  /** Weights by the node name that the user typed. Nodes that are not listed have weight 1. */
  readonly weights: ReadonlyMap<string, number>;
  /** For `rebalance --database`: the chosen master of each pinned database, as the user typed it. */
  readonly databases?: ReadonlyMap<number, string> | undefined;
  /**
   * The master that the new node will replicate, or `fewest` for the master with the fewest replicas.
   * Undefined if the new node is added as a master.
   */
  readonly replicaOf: string | undefined;
}
