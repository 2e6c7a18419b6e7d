// The record of a time series, and its compaction rules.
//
//   record  | head | samples | rules | source | draft | settings |
//              ↓       ↓         ↓
//           head.ts  samples.ts  rule → rule → …
//
// A rule and its destination name each other, and the rule counts only while both do (links.ts).
import { TYPE_EXTENDED } from "../../abi";
import { Extended } from "../../kinds/extended";
import { Entry } from "../../table/entry";
import { Block } from "./block";
import { Head, Text } from "./head";
import { Samples } from "./samples";
import { Aggregator, Buckets, Summary } from "./summary";

export const MAX_RULES: u32 = 256;
export const MIN_CHUNK_SIZE: u32 = 48;
export const MAX_CHUNK_SIZE: u32 = 1048576;
export const NO_BUCKET: u64 = u64.MAX_VALUE;

/** What a second sample at the same time does. The numbers are those of the RDB form. */
export const enum Policy {
  Unset,
  /** BLOCK. */
  Refuse,
  Last,
  First,
  Min,
  Max,
  Sum,
}

/** | the fields of `Block` | the source's key: a `Text` | */
@unmanaged
export class Source extends Block {
  @inline static bytesFor(keyLength: u32): u32 {
    return offsetof<Source>() + sizeof<u32>() + keyLength;
  }

  static init(block: usize, key: usize, keyLength: u32): Source {
    Text.write(block + offsetof<Source>(), key, keyLength);
    return changetype<Source>(block);
  }

  @inline key(): Text {
    return changetype<Text>(this.address() + offsetof<Source>());
  }
}

/** | the fields | `summary` | `beforeLast` | the destination's key: a `Text` | */
@unmanaged
export class Rule extends Block {
  next: Rule | null;
  aggregator: Aggregator;
  /** The fields of `Buckets`. */
  size: u64;
  alignment: u64;
  /** The start of the open bucket, which has the source's last sample. NO_BUCKET before the rule's first sample. */
  start: u64;
  /** Under `twa`, while the open bucket has only NaN: `lineFrom` of the last number's bucket. Otherwise 0. */
  closedLineFrom: u64;
  /** True if the summary is known to cover all samples of the open bucket. Only then is `beforeLast` valid. */
  isComplete: bool;

  @inline static stateBytes(): u32 {
    return offsetof<Rule>() + 2 * offsetof<Summary>();
  }

  @inline static bytesFor(keyLength: u32): u32 {
    return Rule.stateBytes() + sizeof<u32>() + keyLength;
  }

  static init(block: usize, key: usize, keyLength: u32): Rule {
    const rule = changetype<Rule>(block);
    rule.start = NO_BUCKET;
    rule.summary().open(0);
    rule.summary().setPrevious(null);
    Text.write(block + Rule.stateBytes(), key, keyLength);
    return rule;
  }

  @inline buckets(): Buckets {
    return changetype<Buckets>(this.address() + offsetof<Rule>("size"));
  }

  /** The summary of the open bucket. */
  @inline summary(): Summary {
    return changetype<Summary>(this.address() + offsetof<Rule>());
  }

  /** The same summary without the last sample, which a counter replaces often. */
  @inline beforeLast(): Summary {
    return changetype<Summary>(this.address() + offsetof<Rule>() + offsetof<Summary>());
  }

  @inline key(): Text {
    return changetype<Text>(this.address() + Rule.stateBytes());
  }

  /** Returns the address of the pointer to the next rule. */
  @inline nextCell(): usize {
    return this.address() + offsetof<Rule>("next");
  }
}

@unmanaged
export class Series {
  /** The index of the extended kind. */
  static kindIndex: u32 = 0;

  /** `head` and `samples` are 0 only while the value is being built or freed. */
  head: Head;
  samples: Samples;
  rules: Rule | null;
  source: Source | null;
  /** A block in which the loader collects fields (load.ts), or 0. */
  draft: usize;
  /** A sample is dropped if its time and its value are both this close to those of the last one. */
  ignoredTime: u64;
  ignoredValue: f64;
  chunkBytes: u32;
  policy: u8;
  isPlain: bool;

  /** Returns the series of an entry, or null if the entry is 0 or has another type. */
  static of(entry: usize): Series | null {
    if (entry == 0 || Entry.type(entry) != TYPE_EXTENDED) return null;
    const value = Entry.value(entry);
    return Extended.kindIndex(value) == Series.kindIndex ? changetype<Series>(Extended.record(value)) : null;
  }

  /** Returns the address of the pointer to the first rule. */
  @inline rulesCell(): usize {
    return changetype<usize>(this) + offsetof<Series>("rules");
  }

  /** Returns the address of the pointer to the rule for a destination. Without one, that is the list's last pointer. */
  cellOfRule(key: Text): usize {
    let cell = this.rulesCell();
    while (load<usize>(cell) != 0 && !load<Rule>(cell).key().equals(key)) cell = load<Rule>(cell).nextCell();
    return cell;
  }

  ruleCount(): u32 {
    let count: u32 = 0;
    for (let rule = this.rules; rule != null; rule = rule!.next) count++;
    return count;
  }

  dropLinks(): void {
    while (this.rules != null) {
      const rule = this.rules!;
      this.rules = rule.next;
      rule.release();
    }
    if (this.source != null) this.source!.release();
    this.source = null;
  }
}
