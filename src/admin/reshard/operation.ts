// The input of a resharding operation (rebalance, add-node, drain), and its interface to the operator.

/** The quantities that can be balanced across masters. */
export const MEASURES = ["slots", "keys", "memory"] as const;
export type Measure = (typeof MEASURES)[number];

export interface Options {
  /** The node to add or drain, as the user typed it. Empty for `rebalance`. */
  readonly node: string;
  readonly by: Measure;
  /** Weights by the node name that the user typed. Nodes that are not listed have weight 1. */
  readonly weights: ReadonlyMap<string, number>;
  /**
   * The master that the new node will replicate, or `fewest` for the master with the fewest replicas.
   * Undefined if the new node is added as a master.
   */
  readonly replicaOf: string | undefined;
}

export interface Dialogue {
  /** Returns the message for an interruption at this point. While undefined, interruptions are ignored. */
  interruptMessage: (() => string) | undefined;
  /** Runs before an interruption ends the operation. */
  cleanUp: () => Promise<void>;
  /** Shows the plan. Returns false for a dry run, and rejects if the operator declines. */
  confirm(plan: string, question: string): Promise<boolean>;
  printLine(text: string): void;
  /** Shows a progress line, which may replace the previous one. */
  showBar(text: string): void;
}
