// A count-min sketch, as a kind of the extended type (kinds/extended.ts): `depth` rows of `width` 32-bit counters, in
// one heap block. An item has one counter in each row, and the smallest of them estimates its count. The hashes are
// those of RedisBloom, because sketches move between the two. The record has no `copy` method, so COPY refuses the
// value, as in Redis.
//
//   RDB form:  width, depth, total (integers), the rows (one text)
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { mix } from "../../base/digest";
import { murmur32 } from "../../base/murmur";
import { alloc, free, sizeOf } from "../../heap/heap";
import { registerKind } from "../../kinds/extended";
import { RELOCATED, relocateBlock } from "../../kinds/relocation";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { refuse } from "../../wire/refusal";

// The limits are the same on every node. docs/developers/sketches.md lists them.
/** 2 GiB of counters. */
const MAX_COUNTERS: u64 = 0x20000000;
/** Each row hashes the item once. CMS.INITBYPROB never chooses more than 149 rows. */
const MAX_DEPTH: u64 = 4096;

/** A counter stays at this value when it overflows. */
export const SATURATED: u32 = u32.MAX_VALUE;

enum SketchField {
  Width,
  Depth,
  Total,
  Rows,
}

export function isWithinLimits(width: u64, depth: u64): bool {
  return depth <= MAX_DEPTH && width <= MAX_COUNTERS / depth;
}

@unmanaged
export class Sketch {
  width: u64;
  depth: u64;
  /** The sum of all increments. It wraps around. */
  total: u64;
  /** 0 only while the value is being built. */
  counters: usize;

  counterBytes(): u32 {
    return <u32>(this.width * this.depth) * sizeof<u32>();
  }

  /** Returns the item's new estimate. */
  increment(item: usize, length: u32, amount: u64): u32 {
    let estimate = SATURATED;
    for (let row: u32 = 0; row < <u32>this.depth; row++) {
      const counter = this.counterOf(item, length, row);
      const count = <u32>min<u64>(amount + load<u32>(counter), SATURATED);
      store<u32>(counter, count);
      estimate = min(estimate, count);
    }
    this.total += amount;
    return estimate;
  }

  estimate(item: usize, length: u32): u32 {
    let estimate = SATURATED;
    for (let row: u32 = 0; row < <u32>this.depth; row++)
      estimate = min(estimate, load<u32>(this.counterOf(item, length, row)));
    return estimate;
  }

  @inline private counterOf(item: usize, length: u32, row: u32): usize {
    const width = <u32>this.width;
    return this.counters + (row * width + (murmur32(item, length, row) % width)) * sizeof<u32>();
  }

  blocks(): u32 {
    return 1;
  }

  release(_budget: u32): bool {
    if (this.counters != 0) free(this.counters);
    return true;
  }

  bytes(_samples: u32): f64 {
    return sizeOf(this.counters);
  }

  relocate(_from: u32): u32 {
    relocateBlock(changetype<usize>(this) + offsetof<Sketch>("counters"));
    return RELOCATED;
  }

  digest(digest: usize): void {
    mix(digest, changetype<usize>(this), offsetof<Sketch>("counters"));
    mix(digest, this.counters, this.counterBytes());
  }

  check(): void {
    assert(
      this.width > 0 && isWithinLimits(this.width, this.depth),
      "a count-min sketch has invalid dimensions",
    );
    assert(this.counterBytes() <= sizeOf(this.counters), "a count-min sketch extends beyond its block");
  }

  save(_cursor: usize): void {
    const field = <SketchField>Field.index;
    if (field == SketchField.Width) Field.setInteger(this.width);
    else if (field == SketchField.Depth) Field.setInteger(this.depth);
    else if (field == SketchField.Total) Field.setInteger(this.total);
    else if (field == SketchField.Rows) Field.setText(this.counters, this.counterBytes());
    else Field.setEnd();
  }

  load(_cursor: usize): i32 {
    const field = <SketchField>Field.index;
    if (field > SketchField.Rows) return Field.isEnd() ? 0 : RDB_PAYLOAD_DAMAGED;
    if (field == SketchField.Rows) return this.loadRows();
    if (field == SketchField.Width) this.width = Field.integer;
    else if (field == SketchField.Depth) this.depth = Field.integer;
    else this.total = Field.integer;
    return Field.isInteger() ? 0 : RDB_PAYLOAD_DAMAGED;
  }

  private loadRows(): i32 {
    const declaredBytes = <f64>this.width * <f64>this.depth * sizeof<u32>();
    if (!Field.isText() || declaredBytes == 0 || declaredBytes != Field.textLength)
      return RDB_PAYLOAD_DAMAGED;
    if (!isWithinLimits(this.width, this.depth))
      return refuse("a count-min sketch of more than 2 GiB or 4096 rows");
    this.counters = alloc(Field.textLength);
    if (this.counters == 0) return REFUSED_OUT_OF_MEMORY;
    memory.copy(this.counters, Field.text, Field.textLength);
    return 0;
  }
}

export const COUNT_MIN = registerKind<Sketch>("CMSk-TYPE", "raw", 0);
