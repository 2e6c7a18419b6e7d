// A block of a posting list: ascending document ids. Each id after the first is stored as its distance from the
// previous one, in 7 bits per byte. A removal never makes a block longer.
//
//   | first u32 | last u32 | length u16 | gaps, `length` bytes |
import { Meter } from "../../columns/meter";

const MAX_BLOCK_BYTES: u32 = 256;
/** An insertion adds at most this many bytes. */
const MAX_GAP_BYTES: u32 = 5;

export abstract class Gap {
  @inline static read(at: usize): u32 {
    const byte = <u32>load<u8>(at);
    return byte < 128 ? byte : readLongGap(at);
  }
  /** Returns 0 for a gap of 0, which stands for no gap. */
  @inline static size(gap: u32): u32 {
    return (38 - clz(gap)) / 7;
  }
}

function readLongGap(at: usize): u32 {
  let gap: u32 = 0;
  let shift: u32 = 0;
  for (; load<u8>(at) >= 128; shift += 7) gap |= ((<u32>load<u8>(at++)) & 127) << shift;
  return gap | ((<u32>load<u8>(at)) << shift);
}

function writeGap(at: usize, gap: u32): void {
  for (; gap != 0; gap >>= 7) store<u8>(at++, <u8>(gap < 128 ? gap : gap | 128));
}

@unmanaged
export class Block {
  first: u32;
  last: u32;
  length: u16;

  /** Allocates a block with one document, and room for `gapBytes` and an insertion. Returns 0 if out of memory. */
  static create(doc: u32, gapBytes: u32, meter: Meter): usize {
    const address = meter.alloc(offsetof<Block>() + gapBytes + MAX_GAP_BYTES);
    if (address == 0) return 0;
    const block = changetype<Block>(address);
    block.first = block.last = doc;
    block.length = 0;
    return address;
  }

  @inline gaps(): usize {
    return changetype<usize>(this) + offsetof<Block>();
  }

  @inline end(): usize {
    return this.gaps() + this.length;
  }

  @inline usedBytes(): u32 {
    return offsetof<Block>() + <u32>this.length;
  }

  /** Returns the size that the block must have before an insertion. */
  @inline neededBytes(): u32 {
    return this.usedBytes() + MAX_GAP_BYTES;
  }

  @inline grownBytes(): u32 {
    return min(this.neededBytes() + (this.neededBytes() >> 2), MAX_BLOCK_BYTES);
  }

  @inline isFull(): bool {
    return this.neededBytes() > MAX_BLOCK_BYTES;
  }

  /** Inserts a document that the block does not contain. */
  insert(doc: u32): void {
    if (doc > this.last) {
      this.splice(this.end(), 0, doc - this.last, 0);
      this.last = doc;
    } else if (doc < this.first) {
      this.splice(this.gaps(), 0, this.first - doc, 0);
      this.first = doc;
    } else {
      let at = this.gaps();
      let next = this.first + Gap.read(at);
      for (; next < doc; next += Gap.read(at)) at += Gap.size(Gap.read(at));
      const gap = Gap.read(at);
      this.splice(at, Gap.size(gap), doc - (next - gap), next - doc);
    }
  }

  /** Removes a document from a block that has several. Returns false if the block does not contain it. */
  remove(doc: u32): bool {
    if (doc < this.first || doc > this.last) return false;
    let at = this.gaps();
    let next = this.first + Gap.read(at);
    if (doc == this.first) {
      this.splice(at, Gap.size(next - doc), 0, 0);
      this.first = next;
      return true;
    }
    for (; next < doc; next += Gap.read(at)) at += Gap.size(Gap.read(at));
    if (next != doc) return false;
    const before = Gap.read(at);
    const after: u32 = doc == this.last ? 0 : Gap.read(at + Gap.size(before));
    this.splice(at, Gap.size(before) + Gap.size(after), after == 0 ? 0 : before + after, 0);
    if (after == 0) this.last -= before;
    return true;
  }

  /** Moves the upper half of the documents to `upper`, which has room for half of the gaps. */
  splitInto(upper: Block): void {
    let at = this.gaps();
    let last = this.first;
    for (; at < this.gaps() + (this.length >> 1); at += Gap.size(Gap.read(at))) last += Gap.read(at);
    const rest = at + Gap.size(Gap.read(at));
    upper.first = last + Gap.read(at);
    upper.last = this.last;
    upper.length = <u16>(this.end() - rest);
    memory.copy(upper.gaps(), rest, upper.length);
    this.last = last;
    this.length = <u16>(at - this.gaps());
  }

  /** Replaces `bytes` bytes with up to two gaps. */
  private splice(at: usize, bytes: u32, gap: u32, nextGap: u32): void {
    const added = Gap.size(gap) + Gap.size(nextGap);
    if (at + bytes != this.end()) memory.copy(at + added, at + bytes, this.end() - at - bytes);
    writeGap(at, gap);
    writeGap(at + Gap.size(gap), nextGap);
    this.length = <u16>(<u32>this.length + added - bytes);
  }
}
