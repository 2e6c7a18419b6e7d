// Carries out the steps of a placement plan. Every step leaves a working cluster, so a run may stop at any point.
import { countOf } from "../../base/numbers.ts";
import { errorReplyOf, OperatorError } from "../../client/errors.ts";
import { retryWhile } from "../../io/time/polling.ts";
import { promote } from "../failover.ts";
import { isAlive, isLoadingError, type LiveCluster, namesOf } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";
import type { OperatorUi } from "../operator-ui.ts";
import { requirePinningOf } from "../pinned/guards.ts";
import { requireTypesOf } from "../type-support.ts";
import { applySteps, type PlacedNode, type Step } from "./model.ts";
import { untilInSync } from "./sync.ts";

/** Limits the network and memory load of simultaneous full syncs. */
const MAX_PARALLEL_SYNCS = 8;
/** An election can fail without a lasting cause, for example if another one takes its epoch. */
const FAILOVER_ATTEMPTS = 3;
/** A master that has just lost its slots refuses to replicate until it has deleted their keys. */
const REPLICATE_WAIT = { intervalMs: 100, timeoutMs: 30_000 };
const RESUME = "Run the same command again to resume.";

export interface RunOptions {
  /** Called before each failover and each group of full syncs. Rejects to end the run. */
  readonly beforeStep?: (() => Promise<void>) | undefined;
  /** Nodes that are not waited for. */
  readonly leaving?: ReadonlySet<string> | undefined;
}

export class StepRunner {
  /** The cluster's nodes, as last agreed. */
  #lines: readonly NodeLine[] = [];
  #nameOf = namesOf([]);

  /** @param expected the nodes from which the steps were planned */
  constructor(
    private readonly cluster: LiveCluster,
    private expected: readonly PlacedNode[],
    private readonly options: RunOptions,
    private readonly ui: OperatorUi,
  ) {}

  async run(steps: readonly Step[]): Promise<void> {
    let done = 0;
    const progress = (): string => countOf(done, steps.length, "step");
    this.ui.interruptMessage = () => `Interrupted after ${progress()}. ${RESUME}`;
    while (done < steps.length) {
      await this.options.beforeStep?.();
      const group = this.#independentPrefix(steps.slice(done));
      await this.#runGroup(group).catch((error: unknown) => {
        if (!(error instanceof OperatorError)) throw error;
        throw new OperatorError(`${error.message}\nStopped after ${progress()}. ${RESUME}`, { cause: error });
      });
      done += group.length;
      this.ui.showProgress({ fraction: done / steps.length, text: progress() });
    }
  }

  /** Failovers run alone, because simultaneous elections compete for the votes of one epoch. */
  #independentPrefix(steps: readonly Step[]): readonly Step[] {
    const busy = new Set<string>();
    const end = steps.findIndex((step, i) => {
      const masters = this.#mastersOf(step);
      if (step.kind === "failover" || i === MAX_PARALLEL_SYNCS || masters.some((id) => busy.has(id)))
        return true;
      for (const id of masters) busy.add(id);
      return false;
    });
    return end < 0 ? steps : steps.slice(0, Math.max(1, end));
  }

  /** The masters of the shards that the step changes. A spare is its own shard. */
  #mastersOf({ node, master }: Step): string[] {
    return [master, this.expected.find(({ id }) => id === node)!.masterId ?? node];
  }

  async #runGroup(steps: readonly Step[]): Promise<void> {
    await this.#refresh(steps.flatMap((step) => this.#mastersOf(step)));
    await Promise.all(
      steps.map((step) => (step.kind === "failover" ? this.#failOver(step) : this.#replicate(step))),
    );
    this.expected = applySteps(this.expected, steps);
    await this.#refresh(
      steps.map(({ kind, node, master }) => (kind === "failover" ? node : master)),
      true,
    );
    await Promise.all(
      steps.map(async ({ kind, node, master }) => {
        const [name, masterName] = [this.#nameOf(node), this.#nameOf(master)];
        await this.#untilShardInSync(kind === "failover" ? node : master);
        this.ui.printLine(
          kind === "failover"
            ? `${name} has replaced ${masterName} as master.`
            : `${name} is in sync with ${masterName}.`,
        );
      }),
    );
  }

  /**
   * Reads the topology, and rejects unless the shards of these masters are as the plan expects.
   * @param isSettling wait for the nodes to learn of a step that has just run
   */
  async #refresh(masters: readonly string[], isSettling = false): Promise<void> {
    const members = this.expected.filter(
      ({ id, masterId, isAlive: wasAlive }) =>
        wasAlive &&
        masters.includes(masterId ?? id) &&
        (masterId === undefined || !this.options.leaving?.has(id)),
    );
    const isChanged = (lines: readonly NodeLine[], { id, masterId, hasSlots }: PlacedNode): boolean => {
      const line = lines.find((each) => each.id === id);
      return line === undefined || line.masterId !== masterId || line.slots.length > 0 !== hasSlots;
    };
    // A later failover, such as that of a stopping host, can undo a step before all nodes have reported it.
    const isOvertaken = ({ id, slots, configEpoch }: NodeLine): boolean =>
      slots.length > 0 &&
      members.some((node) => node.id === id && !node.hasSlots && node.masterId !== undefined) &&
      configEpoch > this.#lineOf(id).configEpoch;
    const isSettled = (lines: readonly NodeLine[]): boolean =>
      members.every((node) => !isChanged(lines, node)) || lines.some(isOvertaken);
    const { nodes } = await this.cluster.untilAgreed({
      isSatisfied: (view) => !isSettling || isSettled(view.nodes),
    });
    [this.#lines, this.#nameOf] = [nodes, namesOf(nodes)];
    for (const node of members) {
      if (isChanged(nodes, node))
        throw new OperatorError(`the role of ${this.#nameOf(node.id)} has changed since the plan was made`);
      if (!isAlive(this.#lineOf(node.id))) throw new OperatorError(`${this.#nameOf(node.id)} is down`);
    }
  }

  #lineOf(id: string): NodeLine {
    return this.#lines.find((line) => line.id === id)!;
  }

  /**
   * @param except a replica that is about to leave the shard
   * @param candidate a replica that is about to be promoted
   */
  async #untilShardInSync(master: string, except?: string, candidate?: string): Promise<void> {
    const replicas = this.#lines.filter(
      (line) =>
        line.masterId === master &&
        isAlive(line) &&
        line.id !== except &&
        !this.options.leaving?.has(line.id),
    );
    await untilInSync(this.cluster, this.#lineOf(master), replicas, this.#nameOf, candidate);
  }

  async #failOver({ node, master }: Step): Promise<void> {
    for (let attempt = 0; attempt < FAILOVER_ATTEMPTS; attempt++) {
      await this.#untilShardInSync(master, undefined, node);
      await this.options.beforeStep?.(); // the wait may have been long
      const replica = await this.cluster.connectTo(this.#lineOf(node));
      await requireTypesOf(await this.cluster.connectTo(this.#lineOf(master)), replica);
      await requirePinningOf(this.cluster.node(master), replica);
      if (await promote(replica)) return;
    }
    throw new OperatorError(
      `${this.#nameOf(node)} was not promoted in place of ${this.#nameOf(master)}: see its log`,
    );
  }

  async #replicate({ node, master }: Step): Promise<void> {
    const line = this.#lineOf(node);
    const former = this.expected.find(({ id }) => id === line.masterId);
    if (former?.hasSlots === true) await this.#untilShardInSync(former.id, node);
    await retryWhile(
      (error) => isLoadingError(error) || errorReplyOf(error)?.includes("must be empty") === true,
      async () => (await this.cluster.connectTo(line)).ask("CLUSTER", "REPLICATE", master),
      REPLICATE_WAIT,
    );
  }
}
