// A kind of the extended type (kinds/extended.ts): a log of byte strings, with a total weight.
//
//   directory  | line u32 | line u32 | … |        one heap block
//   line       | length u32 | bytes |             one heap block each
//
//   RDB form:  number of lines (integer), weight (double), the lines (a text each)
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { mix } from "../../base/digest";
import { alloc, free, resize, sizeOf } from "../../heap/heap";
import { registerKind } from "../../kinds/extended";
import { DefragBudget, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";

export const LINE_HEAD: u32 = 4;

@unmanaged
export class Log {
  weight: f64;
  /** 0 until the first line is added. */
  directory: usize;
  count: u32;

  /** Adds a line. Returns false if out of memory, and the data is then unchanged. */
  append(ptr: usize, length: u32): bool {
    const used = this.count << 2;
    if (this.directory == 0 || used == sizeOf(this.directory)) {
      const grown = this.directory == 0 ? alloc(16) : resize(this.directory, used, used << 1);
      if (grown == 0) return false;
      this.directory = grown;
    }
    const line = alloc(LINE_HEAD + length);
    if (line == 0) return false;
    store<u32>(line, length);
    memory.copy(line + LINE_HEAD, ptr, length);
    store<usize>(this.cell(this.count++), line);
    return true;
  }

  /** Returns the address of the pointer to a line. */
  cell(index: u32): usize {
    return this.directory + (index << 2);
  }

  line(index: u32): usize {
    return load<usize>(this.cell(index));
  }

  blocks(): u32 {
    return this.count;
  }

  release(budget: u32): bool {
    for (let left = budget; left > 0 && this.count > 0; left--) free(this.line(--this.count));
    if (this.count > 0) return false;
    if (this.directory != 0) free(this.directory);
    return true;
  }

  copy(to: Log): bool {
    to.weight = this.weight;
    for (let i: u32 = 0; i < this.count; i++)
      if (!to.append(this.line(i) + LINE_HEAD, load<u32>(this.line(i)))) return false;
    return true;
  }

  bytes(samples: u32): f64 {
    if (this.count == 0) return 0;
    const measured = samples == 0 ? this.count : min(samples, this.count);
    let bytes: f64 = 0;
    for (let i: u32 = 0; i < measured; i++) bytes += sizeOf(this.line(i));
    return (bytes * this.count) / measured + sizeOf(this.directory);
  }

  relocate(from: u32): u32 {
    if (from == 0) relocateBlock(changetype<usize>(this) + offsetof<Log>("directory"));
    for (let i = from; i < this.count; i++) {
      relocateBlock(this.cell(i));
      if (DefragBudget.left <= 0) return i + 1;
    }
    return RELOCATED;
  }

  digest(digest: usize): void {
    mix(digest, changetype<usize>(this) + offsetof<Log>("weight"), 8);
    for (let i: u32 = 0; i < this.count; i++) mix(digest, this.line(i) + LINE_HEAD, load<u32>(this.line(i)));
  }

  check(): void {
    assert(this.count == 0 || this.count << 2 <= sizeOf(this.directory), "a log has more lines than cells");
    for (let i: u32 = 0; i < this.count; i++)
      assert(LINE_HEAD + load<u32>(this.line(i)) <= sizeOf(this.line(i)), "a line extends beyond its block");
  }

  /** The cursor is the index of the next line. */
  save(cursor: usize): void {
    if (Field.index == 0) return Field.setInteger(this.count);
    if (Field.index == 1) return Field.setDouble(this.weight);
    const next = load<u32>(cursor);
    if (next == this.count) return Field.setEnd();
    Field.setText(this.line(next) + LINE_HEAD, load<u32>(this.line(next)));
    store<u32>(cursor, next + 1);
  }

  /** The cursor is the declared number of lines. */
  load(cursor: usize): i32 {
    if (Field.index == 0) {
      store<u64>(cursor, Field.integer);
      return Field.isInteger() ? 0 : RDB_PAYLOAD_DAMAGED;
    }
    if (Field.index == 1) {
      this.weight = Field.double;
      return Field.isDouble() ? 0 : RDB_PAYLOAD_DAMAGED;
    }
    if (this.count == load<u64>(cursor)) return Field.isEnd() ? 0 : RDB_PAYLOAD_DAMAGED;
    if (!Field.isText()) return RDB_PAYLOAD_DAMAGED;
    return this.append(Field.text, Field.textLength) ? 0 : REFUSED_OUT_OF_MEMORY;
  }
}

/** It writes version 1, and also loads version 2, which has the same fields. */
export const LOG = registerKind<Log>("SampleLog", "lines", 1, 2);
