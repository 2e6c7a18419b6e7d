// Finds keys that one live deployment has and another lacks. Expiries explain many differences between two counts,
// and only the names show whether a key is lost.
import { byteText } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { nowMs } from "../../io/clock.ts";
import { keyText } from "../../rdb/errors.ts";
import { earliestClock } from "../clocks.ts";
import type { Deployment } from "../deployment.ts";
import type { KeySink, SourceKey } from "../model.ts";
import type { Selection } from "../selection.ts";
import { NO_VALUES } from "../sinks.ts";
import { KeyReader } from "../source/key-reader.ts";
import { KeyListing, type Page } from "../source/live/key-listing.ts";
import { withLiveMasters } from "../source/live/masters.ts";
import type { ValueDecoder } from "../source/values.ts";
import { isMarkerKey } from "../target/marker.ts";

/** A key that expires this soon may have expired on the other side, if a side hides its clock. */
const CLOCK_SKEW_MS = 60_000;
const SAMPLED_KEYS = 100_000;

/**
 * Returns the escaped name of one selected key of `from` that `to` lacks. Ignores the keys that may have expired,
 * and those of unsupported types.
 */
export async function findAbsentKey(
  from: Deployment,
  to: Deployment,
  selection: Selection,
  decoder: ValueDecoder,
): Promise<string | undefined> {
  const [here, there] = [
    new KeyReader(from, decoder, { toleratesChanges: true }),
    new KeyReader(to, decoder),
  ];
  let absentKey: string | undefined;
  const sink = lastingKeys(earliestClock(from.shards)?.ms ?? 0, ({ key }) => (absentKey ??= keyText(key)));
  const check = async ({ database, keys }: Page): Promise<void> => {
    const data = keys.filter((key) => !isMarkerKey(key));
    await here.read(database, await there.missing(selection.targetDatabase(database)!, data), sink);
  };
  await withLiveMasters(from, async (masters) => {
    for await (const pages of new KeyListing(masters, selection).rounds()) {
      await Promise.all(pages.map(check));
      if (absentKey !== undefined) break;
    }
  }).finally(() => [here, there].forEach((reader) => reader.close()));
  return absentKey;
}

/** Estimates the part of the selected keys of `from` that `to` lacks. Returns 0 if a side denies the comparison. */
export async function sampleAbsentShare(
  from: Deployment,
  to: Deployment,
  selection: Selection,
  decoder: ValueDecoder,
): Promise<number> {
  const there = new KeyReader(to, decoder);
  let [sampled, absent] = [0, 0];
  await withLiveMasters(from, async (masters) => {
    for await (const pages of new KeyListing(masters, selection).rounds()) {
      for (const { database, keys } of pages) {
        absent += (await there.missing(selection.targetDatabase(database)!, keys)).length;
        sampled += keys.length;
      }
      if (sampled >= SAMPLED_KEYS) break;
    }
  })
    .catch((error: unknown) => {
      if (!(error instanceof OperatorError)) throw error;
    })
    .finally(() => there.close());
  return absent / Math.max(1, sampled);
}

/** Returns a sink that reports the keys that cannot vanish by themselves soon. */
function lastingKeys(clockOffsetMs: number, onKey: (key: SourceKey) => void): KeySink {
  return {
    ...NO_VALUES,
    wants: ({ expireAtMs = Infinity }) => expireAtMs > nowMs() + clockOffsetMs + CLOCK_SKEW_MS,
    string: onKey,
    payload: onKey,
    pieces(key, type) {
      let [hasElements, hasFieldExpiries] = [false, false];
      return {
        add(requests) {
          hasElements = true;
          hasFieldExpiries ||= type === "hash" && byteText(requests).includes("\r\nHPEXPIREAT\r\n");
        },
        // A hash vanishes with its last field.
        end: () => void (hasElements && !hasFieldExpiries && onKey(key)),
      };
    },
  };
}
