// The interface through which the simulator's components (network and invariants) access the
// simulation. `World` in world.ts implements this interface.
import type { SimNode } from "./sim-node.ts";

export interface WorldContext {
  readonly nodes: readonly SimNode[];
  /** Virtual time since the start of the simulation. */
  readonly nowMs: number;
  /** Returns the next seeded random number in [0, 1). */
  readonly random: () => number;
  /** Throws an Error with the seed and the virtual time, so that the failure can be reproduced. */
  fail(what: string): never;
  later(delayMs: number, run: () => void): void;
  /** Returns the node's wall clock in Unix milliseconds, including clock jumps. */
  clockOf(node: SimNode): number;
  /**
   * Runs a callback on a node and checks the invariants. A paused node runs the callback after resuming, and
   * a crashed node never runs it.
   */
  dispatch(node: SimNode, run: () => void): void;
}
