// Registers the t-digest as a kind of the extended type (kinds/extended.ts). The record has no `copy` method, so COPY
// refuses the value, as in Redis.
import { mix } from "../../base/digest";
import { free, sizeOf } from "../../heap/heap";
import { registerKind } from "../../kinds/extended";
import { RELOCATED, relocateBlock } from "../../kinds/relocation";
import { BUFFERED_WEIGHT_LIMIT, Digest } from "./digest";
import { NODE_BYTES, Node } from "./nodes";
import { Progress, loadField, saveField } from "./rdb";

@unmanaged
export class StoredDigest extends Digest {
  blocks(): u32 {
    return 1;
  }

  release(_budget: u32): bool {
    if (this.block != 0) free(this.block);
    return true;
  }

  bytes(_samples: u32): f64 {
    return sizeOf(this.block);
  }

  relocate(_from: u32): u32 {
    relocateBlock(changetype<usize>(this) + offsetof<Digest>("block"));
    return RELOCATED;
  }

  digest(digest: usize): void {
    mix(digest, changetype<usize>(this), offsetof<Digest>("block"));
    for (let i = 0; i < this.count; i++)
      mix(digest, changetype<usize>(this.at(i)), offsetof<Node>("weightBefore"));
  }

  check(): void {
    assert(<u32>this.capacity() * NODE_BYTES <= sizeOf(this.block), "a t-digest extends beyond its block");
    assert(this.centroidCount <= this.count && this.count < this.capacity(), "a t-digest has too many nodes");
    assert(this.weightFrom(0) == this.weight, "a t-digest's weight differs from its nodes");
    assert(
      this.weight < BUFFERED_WEIGHT_LIMIT || this.centroidCount == this.count,
      "a heavy t-digest has a buffer",
    );
  }

  save(_cursor: usize): void {
    saveField(this);
  }

  load(cursor: usize): i32 {
    return loadField(this, changetype<Progress>(cursor));
  }
}

export const T_DIGEST = registerKind<StoredDigest>("TDIS-TYPE", "raw", 0);
