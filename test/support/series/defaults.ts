// The settings of a new series in tests that have no server, and so no directives.
import type { SeriesSettings } from "../../../src/engine/series/model.ts";

export const SERIES_DEFAULTS: SeriesSettings = {
  retentionMs: 0n,
  isCompressed: true,
  chunkBytes: 4096,
  policy: "last",
  ignoredTimeMs: 0n,
  ignoredValue: 0,
  labels: [],
};
