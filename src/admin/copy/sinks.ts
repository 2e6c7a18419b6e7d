// Sinks for callers that need few or none of the values of a source.
import type { KeySink, SourceKey } from "./model.ts";

const ignore = (): void => {};

/** A sink that wants no key. */
export const NO_VALUES: KeySink = {
  wants: () => false,
  library: ignore,
  string: ignore,
  payload: ignore,
  pieces: () => ({ add: ignore, end: ignore }),
  unsupported: ignore,
  ready: async () => {},
};

/** Returns a sink that sees the name of each key, and skips all values. */
export const nameSink = (visit: (key: SourceKey) => void): KeySink => ({
  ...NO_VALUES,
  wants: (key) => (visit(key), false),
});
