// The figures of one index for FT.INFO, as far as a user may know them.
import type { Query, Visibility } from "../../engine/search/model.ts";
import { NO_STATS, type IndexStats } from "../../search/definition/stats.ts";
import { coversPrefixes, keyMatcher } from "./access.ts";
import { NO_FAILURES, type Failures } from "./counters.ts";
import type { LiveIndex } from "./live-index.ts";

const COUNT_ALL: Query = {
  filter: { kind: "all" },
  nearest: undefined,
  order: { by: "score" },
  offset: 0,
  limit: 0,
  needsScores: false,
};

/** Sizes and totals cannot be divided by key, so they are 0 for a user that may not read every document. */
export function statsOf(
  { counters, definition, entries }: LiveIndex,
  { slots, keyPatterns }: Visibility,
  isOverdue: () => boolean,
): IndexStats {
  const seesAll = coversPrefixes(keyPatterns, definition.prefixes);
  const isVisible = keyMatcher(keyPatterns);
  const shown = ({ failures, lastError }: Failures = NO_FAILURES): Failures => {
    if (seesAll) return { failures, lastError };
    return lastError !== undefined && isVisible(lastError.key) ? { failures: 1, lastError } : NO_FAILURES;
  };
  const { vectorBytes = [], ...sizes } = (seesAll ? entries?.stats() : undefined) ?? {};
  const isCounted = entries !== undefined && !(seesAll && slots === undefined);
  return {
    ...NO_STATS,
    ...sizes,
    ...(isCounted && { documents: entries.search(COUNT_ALL, { slots, keyPatterns }, isOverdue).total }),
    ...shown(counters.ofIndex),
    indexingMs: seesAll ? counters.indexingMs : 0,
    uses: counters.uses,
    dialectUses: [...counters.dialectUses],
    fields: definition.fields.map((_, field) => ({
      ...shown(counters.ofFields.get(field)),
      vectorBytes: vectorBytes[field] ?? 0,
    })),
  };
}
