// Key specs, and the legacy key fields of COMMAND INFO that derive from them: first key, last key, step and the
// `movablekeys` flag. Older clients rely on these fields.

export interface KeyRange {
  /** Argument index of the first key, or 0 if no key has a fixed position. */
  readonly first: number;
  /** Argument index of the last key. A negative index counts from the end. */
  readonly last: number;
  readonly step: number;
}

const NONE: KeyRange = { first: 0, last: 0, step: 0 };

/**
 * Returns a single range that covers the specs with fixed key positions. Adjacent ranges are merged. Specs
 * without fixed positions, and ranges that cannot be merged, are ignored.
 */
export function rangeOf(specs: readonly KeySpec[]): KeyRange {
  const ranges = specs.flatMap(({ begin, find }) => {
    if (begin === "unknown" || !("index" in begin) || find === "unknown" || !("range" in find)) return [];
    const [last, step] = find.range;
    return [{ first: begin.index, last: last >= 0 ? begin.index + last : last, step }];
  });
  const only = ranges[0];
  if (only === undefined) return NONE;
  if (specs.length === 1) return only;
  let first = Infinity;
  let last = 0;
  for (const range of ranges) {
    if (range.step !== 1 || (last !== 0 && last !== range.first - 1)) continue;
    first = Math.min(first, range.first);
    // Compare as unsigned, so that a negative index (counted from the end) is greater than any fixed index.
    if (range.last >>> 0 > last >>> 0) last = range.last;
  }
  return first === Infinity ? NONE : { first, last, step: 1 };
}

/** Returns true if the position of any key depends on the request's arguments (`movablekeys`). */
export function isMovable(specs: readonly KeySpec[]): boolean {
  return specs.some(
    ({ begin, find }) =>
      begin === "unknown" || !("index" in begin) || find === "unknown" || !("range" in find),
  );
}

/** Key spec flags, which describe how a command accesses a key, in COMMAND INFO order. */
export const keyFlags = [
  "RO",
  "RW",
  "OW",
  "RM",
  "access",
  "update",
  "insert",
  "delete",
  "not_key",
  "incomplete",
  "variable_flags",
] as const;
export type KeyFlag = (typeof keyFlags)[number];

/** A Redis key specification, which describes where a command's keys are among its arguments. */
export interface KeySpec {
  readonly flags: readonly KeyFlag[];
  readonly begin:
    | { readonly index: number }
    /**
     * The keys follow a keyword. The search starts at `startFrom`; if that is negative, it counts from the
     * end and runs backwards.
     */
    | { readonly keyword: string; readonly startFrom: number }
    | "unknown";
  readonly find:
    /**
     * `last` is relative to the first key, or to the end if negative. With a `limit` of 2, only half of the
     * remaining arguments are keys.
     */
    | { readonly range: readonly [last: number, step: number, limit: number] }
    /** The keys are counted by a `numkeys` argument. `keynumIndex` and `firstKey` are relative to `begin`. */
    | { readonly keynum: readonly [keynumIndex: number, firstKey: number, step: number] }
    | "unknown";
  readonly notes?: string;
}
