// The counters of one index for FT.INFO. They start at 0 when the node starts.
import type { IndexingError } from "../../search/definition/stats.ts";

export interface Failures {
  readonly failures: number;
  readonly lastError: IndexingError | undefined;
}

export const NO_FAILURES: Failures = { failures: 0, lastError: undefined };

export class IndexCounters {
  uses = 0;
  indexingMs = 0;
  readonly dialectUses = [0, 0];
  ofIndex = NO_FAILURES;
  readonly ofFields = new Map<number, Failures>();

  recordFailure(field: number, lastError: IndexingError): void {
    this.ofIndex = { failures: this.ofIndex.failures + 1, lastError };
    this.ofFields.set(field, { failures: (this.ofFields.get(field)?.failures ?? 0) + 1, lastError });
  }
}
