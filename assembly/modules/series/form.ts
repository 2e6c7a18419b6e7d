// The RDB form of a time series, which is RedisTimeSeries's version 9. It has five sections. Each of the middle three is
// a count, and that many items:
//
//   settings   `SETTINGS`
//   labels     label, value
//   rules      `RULE`, then the state of the aggregator
//   chunks     `PLAIN_CHUNK` or `COMPRESSED_CHUNK`
//   end
//
// A layout has one letter for each field: `u` is an integer, `d` a double and `s` a string.
//
// The form has no field for `Samples.keptFrom`, so the first chunk carries it in a way that RedisTimeSeries tolerates:
//
//   compressed   `FirstTime` minus `keptFrom` is in the upper halves of `Leading` and `Trailing`, of which it reads 8 bits
//   plain        `keptFrom` replaces `FirstTime`, which it uses only as a lower bound. An empty chunk has the negated
//                time, because RedisTimeSeries leaves an arbitrary time there.
//
// A file from RedisTimeSeries therefore gives the time of the first sample, which is the safe assumption.
import { Aggregator } from "./summary";

export const RDB_VERSION: u32 = 9;

export const enum Section {
  Settings,
  Labels,
  Rules,
  Chunks,
  End,
}

export const SETTINGS = "suuuuduuusud";
export const enum Setting {
  Key,
  Retention,
  ChunkSize,
  Encoding,
  LastTime,
  LastValue,
  SampleCount,
  Policy,
  HasSource,
  /** Absent without a source. */
  Source,
  IgnoredTime,
  IgnoredValue,
}
export const ENCODING_PLAIN: u64 = 1;
export const ENCODING_COMPRESSED: u64 = 2;

export const LABEL = "ss";

export const RULE = "suuuuu";
export const enum RuleField {
  Destination,
  Size,
  Alignment,
  AggregatorCode,
  Start,
  HasSamples,
}

export const enum TwaField {
  Area,
  PreviousTime,
  PreviousValue,
  BucketStart,
  BucketEnd,
  /** `Rule.closedLineFrom` if the bucket has no number. RedisTimeSeries overwrites it at the first one. */
  FirstTime,
  LastTime,
  IsFirstBucket,
  Steps,
  IsReverse,
}

export function stateLayoutOf(aggregator: Aggregator): string {
  if (isExtreme(aggregator)) return "dd"; // maximum, minimum
  if (isSpread(aggregator)) return "ddu"; // sum, sum of squares, count
  if (aggregator == Aggregator.Avg) return "ddu"; // sum, count, whether the sum has overflowed and is the mean instead
  if (aggregator == Aggregator.First) return "du"; // value, whether it is unset
  return aggregator == Aggregator.Twa ? "duduuuuuuu" : "d";
}

export function isExtreme(aggregator: Aggregator): bool {
  return aggregator == Aggregator.Min || aggregator == Aggregator.Max || aggregator == Aggregator.Range;
}

export function isSpread(aggregator: Aggregator): bool {
  return aggregator >= Aggregator.StdP && aggregator <= Aggregator.VarS;
}

export const PLAIN_CHUNK = "uuus";
export const enum PlainField {
  FirstTime,
  Count,
  Bytes,
  Data,
}

export const COMPRESSED_CHUNK = "uuuuuuuuuus";
export const enum ChunkField {
  Bytes,
  Count,
  UsedBits,
  FirstValue,
  FirstTime,
  LastTime,
  LastStep,
  LastValue,
  Leading,
  Trailing,
  Data,
}

/** The position between two fields. */
@unmanaged
export class Cursor {
  section: Section;
  /** The number of the section's items that are not complete. */
  itemsLeft: u32;
  field: u32;
  /** When saving labels, the offset of the next text in the head. When loading them, the size of the draft. */
  offset: u32;
  /** True before the count of a section. */
  isAtCount: bool;
  /** When loading: true if the payload was saved under the same key. Otherwise its links are dropped. */
  keepsLinks: bool;

  /** Moves past a field of an item that has `fieldCount` fields. */
  advance(fieldCount: u32): void {
    if (++this.field < fieldCount) return;
    this.field = 0;
    if (this.section == Section.Settings || --this.itemsLeft == 0) this.nextSection();
  }

  /** Moves past the count of a section. */
  beginItems(count: u32): void {
    this.isAtCount = false;
    this.itemsLeft = count;
    if (count == 0) this.nextSection();
  }

  private nextSection(): void {
    this.isAtCount = ++this.section != Section.End;
  }
}
