// Scripts are the simulator's coroutines, used for clients and operators. A script is a generator that yields
// the number of virtual milliseconds to sleep. A stopped script is never resumed, like a killed process.
import type { SimNode } from "./sim-node.ts";
import type { World } from "./world.ts";

export type Script<T = void> = Generator<number, T, void>;

/** A client's timeout for a reply. */
const TIMEOUT_MS = 2000;

/**
 * Simulates a client's round trip to a node and runs `act` on the node. Partitions between nodes do not
 * affect clients.
 * @returns the result of `act`, or undefined if no reply arrived. `act` may have run even if no reply
 * arrived.
 */
export function* call<T>(world: World, node: SimNode, act: () => T): Script<T | undefined> {
  yield world.network.delay();
  const { incarnation } = node;
  if (!node.isResponsive) {
    yield TIMEOUT_MS;
    return undefined;
  }
  const answer = act();
  yield world.network.delay();
  return node.running && node.incarnation === incarnation ? answer : undefined;
}
