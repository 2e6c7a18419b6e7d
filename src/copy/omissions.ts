// Counts what a copy or a comparison skips, so that its result can show it.
import { addCount, count, indexCountText, librariesText } from "../base/numbers.ts";

const keys = (number: number): string => count(number, "key");

const TEXTS = {
  expiredKeys: (number) => `${keys(number)} that had expired`,
  unselectedKeys: (number) => `${keys(number)}: not selected`,
  expiredFields: (number) => `${count(number, "hash field")} that had expired`,
  emptyKeys: (number) => `${keys(number)} with an empty collection, which no server loads`,
  hiddenKeys: (number) => `${keys(number)} that no client saw, in slots that had moved or were moving`,
  memberExpiries: (number) => `${count(number, "KeyDB expiry time")} of a field or member`,
  auxFields: (number) => `${count(number, "AUX field")} of a module or another server`,
  unselectedLibraries: (number) => `${librariesText(number)}: not selected`,
  unselectedIndexes: (number) => `${indexCountText(number)}: not selected`,
  separatedRules: (number) =>
    `${count(number, "compaction rule")} whose destination is in another slot, or not selected`,
  existingKeys: (number) => `${keys(number)} that the target already has`,
  existingLibraries: (number) => `${librariesText(number)} that the target already has`,
  existingIndexes: (number) => `${indexCountText(number)} that the target already has`,
} as const satisfies Record<string, (number: number) => string>;

export type Omission = keyof typeof TEXTS;
export type Skipped = Readonly<Partial<Record<Omission, number>>>;

export class Omissions {
  readonly #counts = new Map<Omission, number>();
  readonly #names = new Set<string>();

  /** @param name identifies an item that several shards report, so that it counts once */
  add(kind: Omission, name?: string, increase = 1): void {
    if (name !== undefined && this.#names.size === this.#names.add(`${kind} ${name}`).size) return;
    if (increase > 0) addCount(this.#counts, kind, increase);
  }

  get counts(): Skipped {
    return Object.fromEntries(this.#counts);
  }
}

export const nonZero = (skipped: Skipped): Skipped =>
  Object.fromEntries(Object.entries(skipped).filter(([, number]) => number > 0));

export const skippedLines = (skipped: Skipped, verb = "Skipped"): string[] =>
  Object.entries(nonZero(skipped)).map(([kind, number]) => `${verb} ${TEXTS[kind as Omission](number)}.`);
