// Finds the expiry times in a replicated command, and in the keys that a sink receives.
import type { Row } from "../../../commands/table.ts";
import type { Args } from "../../../engine/args.ts";
import type { KeySink, PieceSink, SourceKey } from "../../model.ts";
import { CommandCursor } from "../../resp-cursor.ts";
import { overrideSink } from "../../sinks.ts";
import type { ExpiryFilter } from "./expiry-filter.ts";

const NONE: readonly number[] = [];

/**
 * Returns the times in Unix milliseconds. Returns undefined for a form that current masters do not propagate, such
 * as a relative time. A value that looks like an option causes a needless recopy at worst.
 */
export function expiriesOf({ command }: Row, args: Args): readonly number[] | undefined {
  const form = command.expiry;
  if (form === undefined) return NONE;
  if (form !== "option") return form === "absolute" ? [Number(args.latin1(2))] : undefined;
  const times: number[] = [];
  for (let at = 2; at < args.count - 1; at++) {
    if (args.is(at, "EX") || args.is(at, "PX") || args.is(at, "EXAT")) return undefined;
    if (args.is(at, "PXAT")) times.push(Number(args.latin1(at + 1)));
  }
  return times;
}

/** Returns a sink that adds the expiry times of keys and hash fields to the filter. */
export function recordExpiries(sink: KeySink, filter: ExpiryFilter): KeySink {
  const wants = (key: SourceKey): boolean => {
    const isWanted = sink.wants(key);
    // The target's writer may skip a key that has expired, and the stream may still extend that key's life.
    if (key.expireAtMs !== undefined) filter.add(key.key, key.expireAtMs);
    return isWanted;
  };
  return overrideSink(sink, {
    wants,
    pieces: (key, type) => {
      const pieces = sink.pieces(key, type);
      return type === "hash" ? recordFieldExpiries(pieces, new Uint8Array(key.key), filter) : pieces;
    },
  });
}

function recordFieldExpiries(pieces: PieceSink, key: Uint8Array, filter: ExpiryFilter): PieceSink {
  return {
    add(requests) {
      for (const cursor = new CommandCursor(requests); cursor.nextCommand();)
        if (cursor.is("HPEXPIREAT")) filter.add(key, cursor.readFieldExpiryMs());
      pieces.add(requests);
    },
    end: () => pieces.end(),
  };
}
