// The key name and the labels of a series. A head never changes. The directory lists the heads that have labels, of all
// databases, so that a filter (filter.ts) finds series without a scan of the keyspace.
//
//   head       | place u32 | bytes u32 | key | label | value | label | value | … |     each a `Text`
//   directory  | signature, 128 bits | head u32 | signature | head | … |
//
// A signature is a Bloom filter of the head's pairs of label and value.
import { equal } from "../../base/bytes";
import { murmur64 } from "../../base/murmur";
import { alloc, free, resize, sizeOf } from "../../heap/heap";
import { relocate } from "../../heap/sparse";

const PLACE_BYTES: u32 = 20;
const SIGNATURE_BYTES: u32 = 16;
const BITS_PER_LABEL: u32 = 3;
const UNLISTED: u32 = u32.MAX_VALUE;

/** | length u32 | bytes | */
@unmanaged
export class Text {
  length: u32;

  /** Writes a text at `to`. */
  static write(to: usize, ptr: usize, length: u32): Text {
    store<u32>(to, length);
    memory.copy(to + sizeof<u32>(), ptr, length);
    return changetype<Text>(to);
  }

  @inline ptr(): usize {
    return changetype<usize>(this) + sizeof<u32>();
  }

  @inline end(): usize {
    return this.ptr() + this.length;
  }

  @inline next(): Text {
    return changetype<Text>(this.end());
  }

  @inline is(ptr: usize, length: u32): bool {
    return this.length == length && equal(this.ptr(), ptr, length);
  }

  equals(other: Text): bool {
    return this.is(other.ptr(), other.length);
  }
}

@unmanaged
export class Head {
  /** The index in the directory. */
  place: u32;
  /** The size of the texts. */
  bytes: u32;

  /** @param labels texts. Returns null if out of memory. */
  static create(key: usize, keyLength: u32, labels: usize, labelBytes: u32): Head | null {
    const bytes = <u32>sizeof<u32>() + keyLength + labelBytes;
    const block = alloc(<u32>offsetof<Head>() + bytes);
    if (block == 0) return null;
    const head = changetype<Head>(block);
    head.place = UNLISTED;
    head.bytes = bytes;
    memory.copy(Text.write(block + offsetof<Head>(), key, keyLength).end(), labels, labelBytes);
    if (labelBytes == 0 || Directory.add(head)) return head;
    free(block);
    return null;
  }

  @inline key(): Text {
    return changetype<Text>(changetype<usize>(this) + offsetof<Head>());
  }

  @inline end(): usize {
    return changetype<usize>(this.key()) + this.bytes;
  }

  labelBytes(): u32 {
    return <u32>(this.end() - this.key().end());
  }

  firstLabel(): Text | null {
    return this.labelAfter(this.key());
  }

  /** A label's value is its `next` text. */
  nextLabel(label: Text): Text | null {
    return this.labelAfter(label.next());
  }

  labelCount(): u32 {
    let count: u32 = 0;
    for (let label = this.firstLabel(); label != null; label = this.nextLabel(label!)) count++;
    return count;
  }

  /** Returns a head with the same labels, or null if out of memory. */
  withKey(key: usize, keyLength: u32): Head | null {
    return Head.create(key, keyLength, this.key().end(), this.labelBytes());
  }

  /** Returns the head's new address. A listed head also relocates the directory, which has no other owner. */
  relocate(): Head {
    const head = changetype<Head>(relocate(changetype<usize>(this)));
    if (head.place == UNLISTED) return head;
    store<Head>(placeAt(head.place), head, SIGNATURE_BYTES);
    places = relocate(places);
    return head;
  }

  free(): void {
    if (this.place != UNLISTED) Directory.remove(this.place);
    free(changetype<usize>(this));
  }

  @inline private labelAfter(text: Text): Text | null {
    return text.end() < this.end() ? text.next() : null;
  }
}

let places: usize = 0;

function placeAt(index: u32): usize {
  return places + index * PLACE_BYTES;
}

/** Any allocation may free deleted series, and thereby reorder the directory. */
export abstract class Directory {
  static count: u32 = 0;

  @inline static head(index: u32): Head {
    return load<Head>(placeAt(index), SIGNATURE_BYTES);
  }

  @inline static signature(index: u32): v128 {
    return v128.load(placeAt(index));
  }

  /** Returns false if out of memory. */
  static add(head: Head): bool {
    const used = Directory.count * PLACE_BYTES;
    if (places == 0 || used + PLACE_BYTES > sizeOf(places)) {
      isGrowing = true;
      const grown = places == 0 ? alloc(PLACE_BYTES << 2) : resize(places, used, used + (used >> 1));
      isGrowing = false;
      if (grown == 0) return false;
      places = grown;
    }
    let signature = i64x2.splat(0);
    for (let label = head.firstLabel(); label != null; label = head.nextLabel(label!))
      signature = v128.or(signature, signatureOf(label, label.next()));
    head.place = Directory.count++;
    v128.store(placeAt(head.place), signature);
    store<Head>(placeAt(head.place), head, SIGNATURE_BYTES);
    return true;
  }

  static remove(index: u32): void {
    memory.copy(placeAt(index), placeAt(--Directory.count), PLACE_BYTES);
    Directory.head(index).place = index;
    if (Directory.count > 0 || isGrowing) return;
    free(places);
    places = 0;
  }
}

/** Keeps the directory while `resize` frees its last heads. */
let isGrowing: bool = false;

export function signatureOf(label: Text, value: Text): v128 {
  let hash = murmur64(value.ptr(), value.length, murmur64(label.ptr(), label.length, 0));
  let low: u64 = 0;
  let high: u64 = 0;
  for (let i: u32 = 0; i < BITS_PER_LABEL; i++, hash >>= 7) {
    if ((hash & 64) == 0) low |= (<u64>1) << hash;
    else high |= (<u64>1) << hash;
  }
  return i64x2(low, high);
}
