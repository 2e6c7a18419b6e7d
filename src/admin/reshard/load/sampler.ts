// Samples the requests per slot of a running cluster. Slot statistics are off by default, so the sampler enables
// them while it is in use.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { count } from "../../../base/numbers.ts";
import { slotsIn } from "../../../base/slot-bitmap.ts";
import { NodeReplyError, OperatorError } from "../../../client/errors.ts";
import { Sequence } from "../../../io/clock.ts";
import type { LiveCluster } from "../../live-cluster.ts";
import { type NodeLine, viewOf } from "../../node-view.ts";
import type { OperatorUi } from "../../operator-ui.ts";
import { enableLoadStats, SLOT_STATS_DIRECTIVE } from "../../slot-stats.ts";
import type { SlotSurvey } from "../survey.ts";
import { type Counters, readCounters, requestsBetween } from "./counters.ts";
import type { LoadSample } from "./sample.ts";

const MAX_ATTEMPTS = 3;

const ownersOf = ({ masters }: SlotSurvey): NodeLine[] => masters.filter(({ slots }) => slots.length > 0);

export class LoadSampler {
  /** The settings to restore, by node ID. */
  readonly #changed = new Map<string, { readonly line: NodeLine; readonly previous: string }>();
  /** Orders the changes of the setting, because an interruption can arrive during `#enable`. */
  readonly #changes = new Sequence();
  #isRestored = false;

  private constructor(
    private readonly cluster: LiveCluster,
    private readonly ui: OperatorUi,
  ) {}

  /** Runs `work`, and restores the nodes' settings when it returns, fails or is interrupted. */
  static async use<T>(
    cluster: LiveCluster,
    ui: OperatorUi,
    work: (sampler: LoadSampler) => Promise<T>,
  ): Promise<T> {
    const sampler = new LoadSampler(cluster, ui);
    const restore = (): Promise<void> => sampler.#changes.run(() => sampler.#restore());
    ui.cleanUp = restore;
    return await work(sampler).finally(restore);
  }

  /** Enables the statistics on the masters that lack them, such as a restarted or promoted node. */
  #enable(survey: SlotSurvey): Promise<void> {
    return this.#changes.run(async () => {
      if (this.#isRestored) return;
      let enabled = 0;
      for (const line of ownersOf(survey)) {
        const previous = await enableLoadStats(this.cluster.node(line.id)).catch(explainRefusal);
        if (previous === undefined) continue;
        this.#changed.set(line.id, { line, previous });
        enabled++;
      }
      if (enabled > 0)
        this.ui.printLine(
          `Turned on ${SLOT_STATS_DIRECTIVE} on ${count(enabled, "master")} until the measurement ends.`,
        );
    });
  }

  async #restore(): Promise<void> {
    if (this.#isRestored) return;
    this.#isRestored = true;
    await Promise.all(
      Array.from(this.#changed.values(), ({ line, previous }) =>
        this.cluster
          .askOnce(line, "CONFIG", "SET", SLOT_STATS_DIRECTIVE, previous)
          .catch((error: unknown) => {
            if (!(error instanceof OperatorError)) throw error;
            this.ui.printLine(
              `Could not set ${SLOT_STATS_DIRECTIVE} back to "${previous}": ${error.message}`,
            );
          }),
      ),
    );
  }

  /** Measures for `windowMs`, and starts again if counters are reset. Rejects if a slot changes its owner. */
  async sample(survey: SlotSurvey, windowMs: number): Promise<LoadSample> {
    await this.#enable(survey);
    const owners = ownersOf(survey);
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      const start = await this.#readAfter(0, owners);
      const middle = await this.#readAfter(windowMs / 2, owners);
      const end = await this.#readAfter(windowMs / 2, owners);
      const [ranking, requests] = [
        requestsBySlot(owners, start, middle),
        requestsBySlot(owners, middle, end),
      ];
      if (ranking !== undefined && requests !== undefined) return { ranking, requests };
    }
    throw new OperatorError(
      `the statistics were reset during ${MAX_ATTEMPTS} measurements in a row: check for a client that sends CONFIG RESETSTAT`,
    );
  }

  async #readAfter(delayMs: number, owners: readonly NodeLine[]): Promise<Counters[]> {
    await this.cluster.pause(delayMs);
    return await Promise.all(
      owners.map(async ({ id, slots }) => {
        const node = this.cluster.node(id);
        const counters = await readCounters(node);
        const isMaster = (await viewOf(node)).myself.masterId === undefined;
        if (isMaster && slotsIn(slots).every((slot) => counters.values.has(slot))) return counters;
        throw new OperatorError(`slots moved away from ${node.address} during the measurement`);
      }),
    );
  }
}

/** Combines the readings of all masters. Returns undefined if a master's counters were reset. */
function requestsBySlot(
  owners: readonly NodeLine[],
  before: readonly Counters[],
  after: readonly Counters[],
): Float64Array | undefined {
  const requests = new Float64Array(SLOT_COUNT);
  for (const [i, owner] of owners.entries()) {
    const slots = slotsIn(owner.slots);
    const counts = requestsBetween(before[i]!, after[i]!, slots);
    if (counts === undefined) return undefined;
    for (const [j, slot] of slots.entries()) requests[slot] = counts[j]!;
  }
  return requests;
}

function explainRefusal(error: unknown): never {
  if (!(error instanceof NodeReplyError)) throw error;
  throw new OperatorError(
    `cannot enable the slot statistics that --by load needs: ${error.message.trimEnd()}\nSet ${SLOT_STATS_DIRECTIVE} yes in the configuration of each master.`,
    {
      cause: error,
    },
  );
}
