// Runs the page's actions one at a time. All open pages see the same action.
import { HttpError } from "../../http/http-error.ts";
import type { Snapshot } from "../polling/model.ts";
import type { Monitor } from "../polling/monitor.ts";
import type { ActionRequest, ActionState } from "../protocol.ts";
import { Action } from "./action.ts";
import { operationFor } from "./operations.ts";

export class ActionRunner {
  readonly #listeners = new Set<(state: ActionState) => void>();
  #action: Action | undefined;
  #running: Promise<void> | undefined;
  #isStopped = false;

  constructor(private readonly monitor: Monitor) {}

  get state(): ActionState | undefined {
    return this.#action?.state;
  }

  /** Returns a function that unsubscribes. */
  subscribe(listener: (state: ActionState) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Starts to plan an action, and returns its ID. */
  async plan(request: ActionRequest): Promise<number> {
    const nodes = await this.monitor.nodes();
    const operation = operationFor(request, this.monitor.kind, nodes);
    if (this.#isStopped) throw new HttpError(503, "the dashboard is stopping");
    if (this.#action?.hasEnded === false)
      throw new HttpError(409, `another action has not ended yet: ${this.#action.state.title}`);
    const id = (this.state?.id ?? 0) + 1;
    const readTopology = async (): Promise<string> => topologyOf(await this.monitor.fresh());
    this.#action = new Action(id, operation, readTopology, (state) => {
      for (const listener of this.#listeners) listener(state);
    });
    this.#running = this.#action.run();
    return id;
  }

  answer(id: number, isConfirmed: boolean): void {
    if (this.#action?.state.id !== id || !this.#action.answer(isConfirmed))
      throw new HttpError(409, "this plan is not waiting for an answer");
  }

  async interrupt(id: number): Promise<void> {
    if (this.#action?.state.id === id) await this.#action.abort();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#action?.abort();
    await this.#running;
  }
}

const topologyOf = ({ nodes }: Snapshot): string =>
  JSON.stringify(nodes.map(({ id, masterId, slots }) => [id, masterId, slots]));
