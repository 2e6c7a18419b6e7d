// Runs one judge for each shard of a run with synchronous replication. The judges check progress during the faults.
import { slotOf } from "../../../support/load/slots.ts";
import type { Cluster } from "../cluster.ts";
import { Judge } from "../judge/judge.ts";
import type { Guarantee } from "./profiles.ts";

/** Each write of a probe adds a key, and `rdb-key-save-delay` makes each key prolong a full sync. */
const PROBE_INTERVAL_MS = 300;

export class Judges {
  /** Returns true while no progress is due in a slot for a reason that a judge cannot see. */
  hasOtherFault: (slot: number) => boolean = () => false;
  #judges: Judge[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly guarantee: Guarantee,
  ) {}

  /** @param tags hash tags whose slots stay in their shards */
  async start(tags: readonly string[]): Promise<void> {
    const start = (slot: number): Promise<Judge> =>
      Judge.start(this.cluster, slot, {
        intervalMs: PROBE_INTERVAL_MS,
        excusesLosses: this.guarantee !== "everything",
        hasOtherFault: () => this.hasOtherFault(slot),
      });
    this.#judges = await Promise.all(tags.map((tag) => start(slotOf(tag))));
  }

  /** True if the nodes that work now must serve all slots. */
  get isProgressDue(): boolean {
    return this.#judges.every(({ progress }) => progress.isDue);
  }

  /** Resolves when each shard that must serve has acknowledged a write. Returns true if all shards have. */
  async awaitProgress(): Promise<boolean> {
    const results = await Promise.all(this.#judges.map((judge) => judge.awaitProgress()));
    return results.length > 0 && results.every(Boolean);
  }

  stop(): void {
    for (const judge of this.#judges) judge.stop();
  }

  /** Describes the probes' lost writes. The cluster must be healthy. */
  problems(): string[] {
    return this.#judges.flatMap(({ durability }) => durability.problem() ?? []);
  }
}
