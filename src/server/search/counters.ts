// The counters of one index for FT.INFO. They start at 0 when the node starts.
import { keyMatcher } from "../../engine/search/key-patterns.ts";
import type { IndexingError } from "../../search/definition/stats.ts";

export interface Failures {
  readonly failures: number;
  readonly lastError: IndexingError | undefined;
}

export const NO_FAILURES: Failures = { failures: 0, lastError: undefined };

/** The history is shortened each time that it has grown by this size. */
const HISTORY_STEP_BYTES = 262_144;
const BYTES_PER_FAILURE = 64;

export class IndexCounters {
  uses = 0;
  indexingMs = 0;
  readonly dialectUses = [0, 0, 0, 0];
  ofIndex = NO_FAILURES;
  readonly ofFields = new Map<number, Failures>();
  /** Oldest first. A failure of a forbidden key must not displace the last one that a user may see. */
  #history: { readonly field: number; readonly error: IndexingError }[] = [];
  #addedBytes = 0;

  /** @param userPatterns returns the key patterns of all users */
  constructor(private readonly userPatterns: () => Iterable<string>) {}

  recordFailure(field: number, lastError: IndexingError): void {
    this.ofIndex = { failures: this.ofIndex.failures + 1, lastError };
    this.ofFields.set(field, { failures: (this.ofFields.get(field)?.failures ?? 0) + 1, lastError });
    this.#history.push({ field, error: lastError });
    this.#addedBytes += BYTES_PER_FAILURE + lastError.key.length + lastError.message.length;
    if (this.#addedBytes < HISTORY_STEP_BYTES) return;
    this.#addedBytes = 0;
    const kept = new Set<IndexingError>();
    for (const pattern of this.userPatterns())
      for (const error of this.lastErrors([pattern]).values()) kept.add(error);
    this.#history = this.#history.filter(({ error }) => kept.has(error));
  }

  /** Returns each field's last error in a key that matches one of the patterns, newest first. */
  lastErrors(patterns: readonly string[]): ReadonlyMap<number, IndexingError> {
    const isPermitted = keyMatcher(patterns);
    const errors = new Map<number, IndexingError>();
    for (const { field, error } of this.#history.toReversed())
      if (!errors.has(field) && isPermitted(error.key)) errors.set(field, error);
    return errors;
  }
}
