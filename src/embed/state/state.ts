// The state of a server, a cluster or a Sentinel set as a whole. Runs `reset`, `snapshot` and `restore` one at a
// time, in the order of the calls.
import { processMs, Sequence } from "../../io/clock.ts";
import { pollUntilMet } from "../../io/time/polling.ts";
import type { EmbeddedDeployment } from "../api.ts";
import { untilCommandsRun } from "../command.ts";
import { rethrowWithPath } from "../start-errors.ts";
import { asHook } from "../hook.ts";
import { isBusy } from "../nodes/node-reset.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { firstUnmet, type UnmetCondition } from "../nodes/readiness.ts";
import { isUnfinished, unfinishedCallsOn } from "../requests/calls.ts";
import { readHookFlags } from "../validation/arguments.ts";
import { Reset } from "./reset.ts";
import { Restore } from "./restore.ts";
import { type Setup, setupOf } from "./setup.ts";
import { readSnapshot, takeSnapshot } from "./snapshot.ts";
import type { EmbeddedShard, Topology } from "./topology.ts";

/** How long `snapshot` and `restore` wait for a script, a restart, a failover or a slot migration to end. */
const SETTLE_WAIT = { intervalMs: 5, timeoutMs: 10_000, clock: processMs };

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
  get methods(): Pick<EmbeddedDeployment, "reset" | "snapshot" | "restore"> {
    const { topology } = this;
    const initialSetup = this.#initial.get(topology.nodes[0]!)!;
    return {
      reset: asHook(async (options) =>
        this.#reset(readHookFlags("reset", options, ["keepSetup"]).keepSetup ?? false).catch(rethrowWithPath),
      ),
      snapshot: () =>
        this.#withShards("take a snapshot", (shards) => takeSnapshot(topology.name, shards, initialSetup)),
      restore: async (snapshot) => {
        const saved = readSnapshot(snapshot);
        await this.#withShards("restore the snapshot", (shards, requireStarted) =>
          new Restore(topology, shards, saved, initialSetup, requireStarted).run(),
        );
      },
    };
  }

  /** Makes the pending operations reject. Only a server accepts further ones, because it can start again. */
  stop(): void {
    this.#stopCount++;
  }

  /**
   * Runs `work` after the pending operations and commands. Rejects with an Error if the handle has been stopped.
   * @param work receives a function that throws that Error
   * @param isPatient true to wait for a command that is being retried
   */
  inTurn<T>(work: (requireStarted: () => void) => Promise<T>, isPatient = false): Promise<T> {
    const { name } = this.topology;
    const earlierStops = name === "server" ? this.#stopCount : 0;
    const requireStarted = (): void => {
      if (this.#stopCount > earlierStops) throw new Error(`the ${name} was stopped`);
    };
    const commands = untilCommandsRun(unfinishedCallsOn(this.topology.nodes), isPatient);
    return this.#operations.run(async () => {
      await commands;
      requireStarted();
      return await work(requireStarted).catch((error: unknown) => {
        requireStarted(); // a stop is the cause of errors such as "the node is not running"
        throw error;
      });
    });
  }

  /**
   * Waits until the nodes have settled, and calls `work` before they can run again.
   * @param action for the error message
   */
  #withShards<T extends object | void>(
    action: string,
    work: (shards: readonly EmbeddedShard[], requireStarted: () => void) => T | Promise<T>,
  ): Promise<T> {
    return this.inTurn((requireStarted) => {
      const attempt = (): string | T | Promise<T> => {
        const shards = firstUnmet(this.topology.nodes, checkIdle) ?? this.topology.shards();
        return typeof shards === "string" ? shards : work(shards, requireStarted);
      };
      const options = { ...SETTLE_WAIT, signal: { throwIfAborted: requireStarted } };
      return pollUntilMet<T>(attempt, options, (unmet) => new Error(`cannot ${action}: ${unmet}`));
    }, true);
  }

  #reset(keepsSetup: boolean): Promise<void> {
    const { topology } = this;
    const earlier = unfinishedCallsOn(topology.nodes);
    return this.inTurn(async (requireStarted) => {
      const run = (): Promise<void> => new Reset(topology, this.#initial, keepsSetup, requireStarted).run();
      const reset = (): Promise<void> => topology.aroundReset?.(run, keepsSetup) ?? run();
      // A fault can delay a call until the reset has removed that fault. A second reset undoes what the call then does.
      if (earlier.some(isUnfinished)) {
        await reset();
        await untilCommandsRun(earlier, true);
      }
      await reset();
    });
  }
}

function checkIdle(node: EmbeddedNode): UnmetCondition {
  if (node.isChanging) return `port ${node.port} is stopping or restarting`;
  if (!node.isRunning) return undefined;
  if (node.running.layers.base.conditions.isLoading) return `port ${node.port} is loading its data`;
  return isBusy(node.running) ? `port ${node.port} is running a script, a failover or a shutdown` : undefined;
}
