// Registers the Bloom filter as a kind of the extended type (kinds/extended.ts). The record has no `copy` method,
// so COPY refuses the value, as in Redis.
import { mix } from "../../base/digest";
import { sizeOf } from "../../heap/heap";
import { registerKind } from "../../kinds/extended";
import { DefragBudget, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { Chain } from "./chain";
import { encodeHeader, headerBytes } from "./header";
import { Declared, OLDEST_RDB_VERSION, RDB_VERSION, loadField, saveField } from "./rdb";
import { SubFilter } from "./subfilter";

const BLOCKS_PER_SUB_FILTER: u32 = 2;

@unmanaged
export class Bloom extends Chain {
  blocks(): u32 {
    return this.count * BLOCKS_PER_SUB_FILTER;
  }

  release(budget: u32): bool {
    for (let freed: u32 = 0; freed < budget && this.count > 0; freed += BLOCKS_PER_SUB_FILTER) {
      this.newest = this.newest!.free();
      this.count--;
    }
    return this.count == 0;
  }

  bytes(_samples: u32): f64 {
    let bytes: f64 = 0;
    for (let filter = this.newest; filter != null; filter = filter!.next)
      bytes += sizeOf(changetype<usize>(filter)) + sizeOf(filter.bitmap);
    return bytes;
  }

  /** `from` counts from the newest sub-filter, so scaling between two calls repeats some and skips none. */
  relocate(from: u32): u32 {
    let owner = changetype<usize>(this) + offsetof<Chain>("newest");
    for (let i: u32 = 0; i < this.count; i++) {
      if (i >= from) {
        relocateBlock(owner);
        relocateBlock(load<usize>(owner) + offsetof<SubFilter>("bitmap"));
        if (DefragBudget.left <= 0) return i + 1;
      }
      owner = load<usize>(owner) + offsetof<SubFilter>("next");
    }
    return RELOCATED;
  }

  digest(digest: usize): void {
    mix(digest, encodeHeader(this), headerBytes(this));
    for (let filter = this.newest; filter != null; filter = filter!.next)
      mix(digest, filter.bitmap, <u32>filter.bytes());
  }

  check(): void {
    let count: u32 = 0;
    let items: u64 = 0;
    let bytes: u64 = 0;
    for (let filter = this.newest; filter != null; filter = filter!.next) {
      assert(filter.isValid(), "a sub-filter has invalid parameters");
      assert(filter.bytes() <= sizeOf(filter.bitmap), "a bitmap extends beyond its block");
      count++;
      items += filter.items;
      bytes += filter.bytes();
    }
    assert(count == this.count && items == this.items, "a Bloom filter's counts differ from its sub-filters");
    assert(bytes == this.bitmapBytes, "a Bloom filter's size differs from its sub-filters");
  }

  save(_cursor: usize): void {
    saveField(this);
  }

  load(cursor: usize): i32 {
    return loadField(this, changetype<Declared>(cursor));
  }
}

export const BLOOM = registerKind<Bloom>("MBbloom--", "raw", RDB_VERSION, RDB_VERSION, OLDEST_RDB_VERSION);
