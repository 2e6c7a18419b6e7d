// Counts the situations that a run reaches, so that a test can show that it covered each of them.
import { type Match, outermost, valueAt } from "./paths.ts";
import { CELL_LIMIT, INDEXED_MEMBERS, LARGE_COUNT, LONG_STRING_BYTES } from "./random-values.ts";
import { childrenOf, depthOf, isArray, isObject, isString, type Json, MAX_DEPTH } from "./values.ts";

/** Each function returns whether a value is above a threshold, and returns undefined for other types. */
const THRESHOLDS: Readonly<Record<string, (value: Json) => boolean | undefined>> = {
  "long string": (value) => (isString(value) ? Buffer.byteLength(value) >= LONG_STRING_BYTES : undefined),
  "large array": (value) => (isArray(value) ? value.length >= LARGE_COUNT : undefined),
  "large object": (value) => (isObject(value) ? value.size >= LARGE_COUNT : undefined),
  "indexed object": (value) => (isObject(value) ? value.size >= INDEXED_MEMBERS : undefined),
  "large integer": (value) =>
    typeof value === "bigint" ? value >= CELL_LIMIT || value < -CELL_LIMIT : undefined,
  "large float": (value) => (typeof value === "number" ? Math.abs(value) * 1000 >= CELL_LIMIT : undefined),
};

/** The situations in which a write takes a value across a threshold. */
export const CROSSINGS = Object.keys(THRESHOLDS).flatMap((name) => [`to ${name}`, `from ${name}`]);

export class Coverage {
  readonly counts = new Map<string, number>();

  add(situation: string): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
  }

  addMatches(matches: readonly Match[]): void {
    const distinct = new Set(matches.map(({ trail }) => JSON.stringify(trail))).size;
    if (distinct < matches.length) this.add("duplicate matches");
    if (outermost(matches).length < distinct) this.add("nested matches");
  }

  /** Compares a document before and after an edit. */
  addEdit(before: Json, after: Json): void {
    if (depthOf(after) === MAX_DEPTH && depthOf(before) < MAX_DEPTH) this.add("to the greatest depth");
    this.#compare(before, after);
  }

  #compare(before: Json, after: Json): void {
    for (const [name, isAbove] of Object.entries(THRESHOLDS)) {
      if (isAbove(before) === false && isAbove(after) === true) this.add(`to ${name}`);
      if (isAbove(before) === true && isAbove(after) === false) this.add(`from ${name}`);
    }
    for (const [key, child] of childrenOf(before)) {
      const successor = valueAt(after, [key]);
      if (successor !== undefined) this.#compare(child, successor);
      else if (isObject(after) && after.size >= INDEXED_MEMBERS) this.add("removal from an index");
    }
  }
}
