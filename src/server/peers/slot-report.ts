// What a master reports with its answer to a query across the cluster, so that the coordinator can count every slot once
// (search/cluster/coverage.ts). The coordinator is the node that has received the client's command.
//
//   covered   The requested slots that the result is about. This node owns them, and no migration is open for them.
//   held      All slots in which this node may have the only copy of a key: those that it owns, imports or has keys in.
//
// The coordinator uses a result only if no other master held one of its covered slots.
import { bitmapOf, emptyBitmap, isEmptyBitmap, isSubset, type SlotBitmap } from "../../base/slot-bitmap.ts";
import type { Outcome } from "../../cluster/shard-queries/coverage.ts";
import { type CoveredSlots, foreignSlots, heldSlots } from "../../cluster/shard-queries/shard-slots.ts";
import { WordReader } from "../../cluster/shard-queries/word-reader.ts";
import type { Keys } from "../../engine/keys.ts";
import { monotonicMs } from "../../io/clock.ts";
import type { AnswerResponse } from "../../search/cluster/messages.ts";
import type { Conditions } from "../base/conditions.ts";
import type { Cluster } from "../cluster/cluster.ts";

interface SlotReportParts {
  readonly cluster: Cluster;
  readonly conditions: Conditions;
  readonly keys: Keys;
}

export class SlotReport {
  #routesChangedAtMs = monotonicMs();
  /** Found on first use. Keys enter a slot of another node only together with a change of the routes. */
  #foreignSlots: readonly number[] | undefined;

  constructor(private readonly parts: SlotReportParts) {
    parts.cluster.routesChanged.on(() => {
      this.#routesChangedAtMs = monotonicMs();
      this.#foreignSlots = undefined;
    });
  }

  /** Why this node can answer for no slot, as a predicate whose subject is the node. */
  get obstacle(): string | undefined {
    const { conditions } = this.parts;
    if (conditions.isLoading) return "is loading its data";
    return conditions.areKeysUnavailable.value ? "has too few replicas that acknowledge writes" : undefined;
  }

  /** Call in the step that reads the keys. The returned function builds the answer, at any later time. */
  begin({ slots, cause }: CoveredSlots): (result: readonly string[]) => AnswerResponse {
    const [held, changedAtMs] = [this.#heldSlots(), this.#routesChangedAtMs];
    return (result) => ({
      type: "answer",
      held,
      stableMs: monotonicMs() - changedAtMs,
      covered: slots,
      cause,
      result,
    });
  }

  /** True if database 0 certainly has no key in another slot, not even an old copy. */
  hasKeysOnlyIn(slots: SlotBitmap): boolean {
    return isSubset(this.#heldSlots(), slots) && this.#foreignSlots?.length === 0;
  }

  #heldSlots(): SlotBitmap {
    const { cluster, conditions, keys } = this.parts;
    // A master learns only after loading whether it was replaced, so its own slots may be outdated until then.
    if (conditions.isLoading) return bitmapOf([...cluster.state.slots.importing.keys()]);
    const hasKeys = (slot: number): boolean => keys.slots.countInSlot(slot, 0) > 0;
    this.#foreignSlots = (this.#foreignSlots ?? foreignSlots(cluster.state, hasKeys)).filter(hasKeys);
    return heldSlots(cluster.state, this.#foreignSlots);
  }
}

export function outcomeOfAnswer<Value>(
  { held, stableMs, covered, cause, result }: AnswerResponse,
  receivedAtMs: number,
  read: (words: WordReader) => Value,
): Outcome<Value> {
  const answer = isEmptyBitmap(covered) ? undefined : { slots: covered, value: read(new WordReader(result)) };
  return { report: { held, stableSinceMs: receivedAtMs - stableMs, answer }, cause };
}

export const holdsNothing = (): Outcome<never> => ({
  report: { held: emptyBitmap(), stableSinceMs: -Infinity, answer: undefined },
  cause: "",
});
