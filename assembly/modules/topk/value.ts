// Registers the top-k sketch as a kind of the extended type (kinds/extended.ts). The record has no `copy` method, so
// COPY refuses the value, as in Redis.
import { mix } from "../../base/digest";
import { free, sizeOf } from "../../heap/heap";
import { registerKind } from "../../kinds/extended";
import { DefragBudget, RELOCATED, relocateBlock } from "../../kinds/relocation";
import { loadField, saveField } from "./rdb";
import { Sketch } from "./sketch";

const FIXED_BLOCKS: u32 = 3;

@unmanaged
export class TopK extends Sketch {
  blocks(): u32 {
    return FIXED_BLOCKS + (this.names == 0 ? 0 : this.k);
  }

  release(budget: u32): bool {
    if (this.names != 0) {
      for (let left = budget; left > 0 && this.k > 0; left--) freeIfSet(this.name(--this.k));
      if (this.k > 0) return false;
    }
    freeIfSet(this.names);
    freeIfSet(this.leaders);
    freeIfSet(this.buckets);
    return true;
  }

  bytes(samples: u32): f64 {
    const fixed = <f64>sizeOf(this.buckets) + sizeOf(this.leaders) + sizeOf(this.names);
    // The vacant positions are at the start of the heap, so a sample would not be representative.
    if (samples != 0 && samples < this.k) return fixed + this.nameBytes;
    let names: f64 = 0;
    for (let i: u32 = 0; i < this.k; i++) if (this.name(i) != 0) names += sizeOf(this.name(i));
    return fixed + names;
  }

  relocate(from: u32): u32 {
    if (from == 0) {
      relocateBlock(changetype<usize>(this) + offsetof<Sketch>("buckets"));
      relocateBlock(changetype<usize>(this) + offsetof<Sketch>("leaders"));
      relocateBlock(changetype<usize>(this) + offsetof<Sketch>("names"));
    }
    for (let i = from; i < this.k; i++) {
      if (this.name(i) == 0) continue;
      relocateBlock(this.nameCell(i));
      if (DefragBudget.left <= 0) return i + 1;
    }
    return RELOCATED;
  }

  digest(digest: usize): void {
    mix(digest, changetype<usize>(this), offsetof<Sketch>("buckets"));
    mix(digest, this.buckets, this.bucketBytes());
    mix(digest, this.leaders, this.leaderBytes());
    for (let i: u32 = 0; i < this.k; i++)
      if (this.name(i) != 0) mix(digest, this.name(i), this.leader(i).length);
  }

  check(): void {
    assert(this.bucketBytes() <= sizeOf(this.buckets), "the buckets of a top-k extend beyond their block");
    assert(this.leaderBytes() <= sizeOf(this.leaders), "the heap of a top-k extends beyond its block");
    let nameBytes: u32 = 0;
    for (let i: u32 = 0; i < this.k; i++) {
      const length = this.leader(i).length;
      assert(
        this.name(i) == 0 ? length == 0 : length < sizeOf(this.name(i)),
        "a name extends beyond its block",
      );
      nameBytes += length;
    }
    assert(nameBytes == this.nameBytes, "a top-k's total differs from its names");
  }

  save(_cursor: usize): void {
    saveField(this);
  }

  load(_cursor: usize): i32 {
    return loadField(this);
  }
}

function freeIfSet(block: usize): void {
  if (block != 0) free(block);
}

export const TOP_K = registerKind<TopK>("TopK-TYPE", "raw", 0);
