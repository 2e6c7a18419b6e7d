// A debug engine with shorthands for the parts of the time series commands that need no server.
import { parseSettings } from "../../../src/commands/series/options.ts";
import { finish } from "../../../src/commands/series/output.ts";
import { parseRange } from "../../../src/commands/series/range.ts";
import { parseSelection } from "../../../src/commands/series/selection.ts";
import { Words } from "../../../src/commands/series/words.ts";
import type { Aggregator, Rows } from "../../../src/engine/series/model.ts";
import { Reading } from "../../../src/engine/series/reading.ts";
import { type SeriesEntry, SeriesStore } from "../../../src/engine/series/store.ts";
import { BloomEngine } from "../bloom/engine.ts";
import { SERIES_DEFAULTS } from "./defaults.ts";

/** Each row is a time and its values. */
export function listOf({ width, bytes }: Rows): number[][] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / (8 + 8 * width) }, (_, row) => {
    const at = row * (8 + 8 * width);
    const values = Array.from({ length: width }, (__, i) => view.getFloat64(at + 8 + 8 * i, true));
    return [Number(view.getBigUint64(at, true)), ...values];
  });
}

export class SeriesEngine extends BloomEngine {
  readonly store = new SeriesStore(this.memory);

  entry(key: string): SeriesEntry {
    return this.store.find(Buffer.from(key))!;
  }

  create(key: string, options = ""): void {
    this.store.create(key, {
      ...SERIES_DEFAULTS,
      ...parseSettings(new Words("ts.create", options.split(" ")), 0),
    });
  }

  link(source: string, destination: string, aggregator: Aggregator, bucketMs: number, alignmentMs = 0): void {
    const rule = { aggregator, bucketMs: BigInt(bucketMs), alignmentMs: BigInt(alignmentMs) };
    this.store.link(this.entry(source), this.entry(destination), rule);
  }

  /** Returns the rows of a range by ascending time, also for TS.REVRANGE. */
  range(key: string, options = "- +", command = "ts.range"): number[][] {
    const { ranges, withLatest } = parseRange(new Words(command, options.split(" ")), { at: 0 });
    const reading = new Reading(this.store);
    try {
      return listOf(finish(reading.rows(reading.view(this.entry(key), withLatest), ranges[0])));
    } finally {
      reading.close();
    }
  }

  matching(...filters: string[]): string[] {
    const entries = this.store.match(parseSelection("ts.queryindex", filters).matchers);
    return this.store
      .headsOf(entries)
      .map(({ key }) => key)
      .toSorted();
  }

  digest(key: string): unknown {
    return this.rdb.digestOf(this.keys.copyIn(Buffer.from(key)));
  }

  dump(key: string): Buffer {
    const { value } = this.must("DUMP", key).reply;
    if (value.kind !== "bulk") throw new Error(`${key} is missing`);
    return Buffer.from(value.bytes);
  }
}
