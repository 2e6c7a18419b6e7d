// The state of a server, a cluster or a Sentinel set as a whole. Runs `reset`, `snapshot` and `restore` one at a
// time, in the order of the calls.
import { Sequence } from "../../io/clock.ts";
import type { EmbeddedDeployment } from "../api.ts";
import { asHook, rethrowWithPath } from "../handle.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { readHookFlag } from "../validation/arguments.ts";
import { Reset } from "./reset.ts";
import { type Setup, setupOf } from "./setup.ts";
import type { Topology } from "./topology.ts";

export class State {
  readonly #operations = new Sequence();
  readonly #initial: ReadonlyMap<EmbeddedNode, Setup>;
  #stopCount = 0;

  /** @param topology nodes that have just started */
  constructor(private readonly topology: Topology) {
    this.#initial = new Map(topology.nodes.map((node) => [node, setupOf(node.running)]));
    topology.markInitial();
  }

  /** The methods of the handle. */
  get methods(): Pick<EmbeddedDeployment, "reset"> {
    return {
      reset: asHook(async (options) =>
        this.#reset(readHookFlag("reset", options, "keepSetup")).catch(rethrowWithPath),
      ),
    };
  }

  /** Makes the pending operations reject. Only a server accepts further ones, because it can start again. */
  stop(): void {
    this.#stopCount++;
  }

  /**
   * Runs `work` after the operations that are pending. Rejects with an Error if the handle has been stopped.
   * @param work receives a function that throws that Error
   */
  inTurn<T>(work: (requireStarted: () => void) => Promise<T>): Promise<T> {
    const { name } = this.topology;
    const earlierStops = name === "server" ? this.#stopCount : 0;
    const requireStarted = (): void => {
      if (this.#stopCount > earlierStops) throw new Error(`the ${name} was stopped`);
    };
    return this.#operations.run(async () => {
      requireStarted();
      return await work(requireStarted);
    });
  }

  #reset(keepsSetup: boolean): Promise<void> {
    const { topology } = this;
    return this.inTurn((requireStarted) => {
      const run = (): Promise<void> => new Reset(topology, this.#initial, keepsSetup, requireStarted).run();
      return topology.aroundReset?.(run) ?? run();
    });
  }
}
