// Builds sinks that ignore the values of a source, or that wrap another sink.
import { byteText } from "../base/byte-text.ts";
import type { Part } from "../resp/encode.ts";
import type { ExpiryShift } from "./clocks.ts";
import type { KeySink, SourceKey } from "./model.ts";
import { rewriteCommands } from "./resp-cursor.ts";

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

/** Returns a sink that passes every call to `sink`, except for the methods in `overrides`. */
export function overrideSink(sink: KeySink, overrides: Partial<KeySink>): KeySink {
  return {
    wants: (key) => sink.wants(key),
    library: (code) => sink.library(code),
    index: (index) => sink.index?.(index),
    unsupportedSearch: (error) => sink.unsupportedSearch?.(error),
    skipped: (kind) => sink.skipped?.(kind),
    warning: (text) => sink.warning?.(text),
    gap: (text, slots) => sink.gap?.(text, slots),
    loss: (text) => sink.loss?.(text),
    rule: (source, destination) => sink.rule?.(source, destination),
    string: (key, value) => sink.string(key, value),
    payload: (key, blocks) => sink.payload(key, blocks),
    pieces: (key, type) => sink.pieces(key, type),
    unsupported: (key, description, server) => sink.unsupported(key, description, server),
    ready: () => sink.ready(),
    ...overrides,
  };
}

/** Measures what a source passes to `sink`, which forwards every call. */
export class Meter {
  /** The keys that the source has offered, wanted or not. */
  keys = 0;
  /** The size of the wanted keys and their values, as they travel. */
  bytes = 0;
  readonly sink: KeySink;

  constructor(next: KeySink) {
    this.sink = overrideSink(next, {
      wants: (key) => (this.keys++, next.wants(key)),
      string: (key, value) => {
        this.bytes += key.key.length + value.length;
        next.string(key, value);
      },
      payload: (key, blocks) => {
        this.bytes += key.key.length;
        for (const block of blocks) this.bytes += block.length;
        next.payload(key, blocks);
      },
      pieces: (key, type) => {
        const pieces = next.pieces(key, type);
        const add = (requests: Uint8Array): void => {
          this.bytes += requests.length;
          pieces.add(requests);
        };
        return { add, end: () => pieces.end() };
      },
    });
  }
}

/** Returns a sink that adds the shift to the expiry times of keys and hash fields. */
export function shiftedSink(sink: KeySink, shift: ExpiryShift): KeySink {
  if (shift.text === undefined) return sink;
  // The greatest exact number stands for all later times.
  const moved = (database: number, key: Uint8Array, atMs: number): number =>
    atMs >= Number.MAX_SAFE_INTEGER
      ? atMs
      : Math.min(Number.MAX_SAFE_INTEGER, atMs + shift.of(database, key));
  const shifted = (key: SourceKey): SourceKey =>
    key.expireAtMs === undefined ? key : { ...key, expireAtMs: moved(key.database, key.key, key.expireAtMs) };
  const shiftField = (
    database: number,
    [name, key, atMs, ...rest]: readonly Uint8Array[],
  ): Part[] | undefined =>
    byteText(name!) === "HPEXPIREAT"
      ? [name!, key!, Math.max(1, moved(database, key!, Number(byteText(atMs!)))), ...rest]
      : undefined;
  return overrideSink(sink, {
    wants: (key) => sink.wants(shifted(key)),
    string: (key, value) => sink.string(shifted(key), value),
    payload: (key, blocks) => sink.payload(shifted(key), blocks),
    pieces(key, type) {
      const pieces = sink.pieces(shifted(key), type);
      if (type !== "hash") return pieces;
      const { database } = key;
      return {
        add: (requests) => pieces.add(rewriteCommands(requests, (words) => shiftField(database, words))),
        end: () => pieces.end(),
      };
    },
  });
}
