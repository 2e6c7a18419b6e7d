// Registers the cuckoo filter as a kind of the extended type (kinds/extended.ts). The record has no `copy` method,
// so COPY refuses the value, as in Redis.
import { mix } from "../../base/digest";
import { free, sizeOf } from "../../heap/heap";
import { registerKind } from "../../kinds/extended";
import { DefragBudget, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { Filter } from "./filter";
import { HEADER_BYTES, encodeHeader } from "./header";
import { RDB_VERSION, loadField, saveField } from "./rdb";

@unmanaged
export class Cuckoo extends Filter {
  blocks(): u32 {
    return this.count;
  }

  release(budget: u32): bool {
    for (let left = budget; left > 0 && this.count > 0; left--) this.pop();
    if (this.count > 0) return false;
    if (this.directory != 0) free(this.directory);
    return true;
  }

  bytes(_samples: u32): f64 {
    let bytes: f64 = sizeOf(this.directory);
    for (let i: u32 = 0; i < this.count; i++) bytes += sizeOf(this.subFilter(i));
    return bytes;
  }

  relocate(from: u32): u32 {
    if (from == 0) relocateBlock(changetype<usize>(this) + offsetof<Filter>("directory"));
    for (let i = from; i < this.count; i++) {
      relocateBlock(this.cell(i));
      if (DefragBudget.left <= 0) return i + 1;
    }
    return RELOCATED;
  }

  digest(digest: usize): void {
    mix(digest, encodeHeader(this), HEADER_BYTES);
    for (let i: u32 = 0; i < this.count; i++) mix(digest, this.subFilter(i), this.bytesOf(i));
  }

  check(): void {
    assert(this.isValid(this.count), "a cuckoo filter has invalid parameters");
    assert(this.count << 2 <= sizeOf(this.directory), "a cuckoo filter has more sub-filters than cells");
    for (let i: u32 = 0; i < this.count; i++)
      assert(this.bytesOf(i) <= sizeOf(this.subFilter(i)), "a sub-filter extends beyond its block");
  }

  save(_cursor: usize): void {
    saveField(this);
  }

  load(cursor: usize): i32 {
    return loadField(this, cursor);
  }
}

export const CUCKOO = registerKind<Cuckoo>("MBbloomCF", "raw", RDB_VERSION);
