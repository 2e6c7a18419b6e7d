// The figures of one index for FT.INFO, as far as a user may know them.
import { COUNT_ALL } from "../../engine/search/index.ts";
import type { Visibility } from "../../engine/search/model.ts";
import { type IndexingError, NO_STATS, type IndexStats } from "../../search/definition/stats.ts";
import { NO_FAILURES, type Failures } from "./counters.ts";
import type { LiveIndex } from "./live-index.ts";

/** Sizes and totals cannot be divided by key, so they are 0 for a user that may not read every document. */
export function statsOf(
  { counters, definition, entries, hasHiddenSlots }: LiveIndex,
  { slots, keyPatterns }: Visibility,
  isOverdue: () => boolean,
): IndexStats {
  const seesAll = keyPatterns === undefined;
  const errors = seesAll ? undefined : counters.lastErrors(keyPatterns);
  const [newest] = errors?.values() ?? [];
  const shown = (all: Failures | undefined, lastError: IndexingError | undefined): Failures =>
    seesAll ? (all ?? NO_FAILURES) : { failures: lastError === undefined ? 0 : 1, lastError };
  const { vectorBytes = [], ...sizes } = (seesAll ? entries?.stats() : undefined) ?? {};
  const isCounted = entries !== undefined && (!seesAll || slots !== undefined || hasHiddenSlots);
  return {
    ...NO_STATS,
    ...sizes,
    ...(isCounted && { documents: entries.search(COUNT_ALL, { slots, keyPatterns }, isOverdue).total }),
    ...shown(counters.ofIndex, newest),
    indexingMs: seesAll ? counters.indexingMs : 0,
    uses: counters.uses,
    dialectUses: [...counters.dialectUses],
    fields: definition.fields.map((_, field) => ({
      ...shown(counters.ofFields.get(field), errors?.get(field)),
      vectorBytes: vectorBytes[field] ?? 0,
    })),
  };
}
