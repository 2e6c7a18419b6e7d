// Priority queues of ids by a 32-bit float, such as the distance of a vector.
import { Scratch } from "./scratch";

const SIGN: u32 = 0x80000000;

/** A distance and an id in one integer, which sorts by distance and then by id. */
export type Candidate = u64;

export abstract class Candidates {
  @inline static of(distance: f32, id: u32): Candidate {
    const bits = reinterpret<u32>(distance);
    return ((<u64>((bits & SIGN) != 0 ? ~bits : bits | SIGN)) << 32) | id;
  }

  @inline static distance(candidate: Candidate): f32 {
    const bits = <u32>(candidate >> 32);
    return reinterpret<f32>((bits & SIGN) != 0 ? bits ^ SIGN : ~bits);
  }

  @inline static id(candidate: Candidate): u32 {
    return <u32>candidate;
  }
}

/** A binary min-heap of u64. */
@unmanaged
export class Queue extends Scratch {
  @inline count(): u32 {
    return this.length >> 3;
  }

  @inline item(index: u32): u64 {
    return load<u64>(this.start + (index << 3));
  }

  /** Returns false if out of memory. */
  insert(item: u64): bool {
    if (this.extend(sizeof<u64>()) == 0) return false;
    let index = this.count() - 1;
    for (; index != 0 && this.item((index - 1) >> 1) > item; index = (index - 1) >> 1)
      this.setItem(index, this.item((index - 1) >> 1));
    this.setItem(index, item);
    return true;
  }

  takeLeast(): u64 {
    const least = this.item(0);
    this.length -= sizeof<u64>();
    this.replaceLeast(this.item(this.count()));
    return least;
  }

  replaceLeast(item: u64): void {
    const count = this.count();
    let index: u32 = 0;
    for (let child: u32 = 1; child < count; child = 2 * index + 1) {
      if (child + 1 < count) child += u32(this.item(child + 1) < this.item(child));
      if (this.item(child) >= item) break;
      this.setItem(index, this.item(child));
      index = child;
    }
    this.setItem(index, item);
  }

  /** Sorts the items in descending order, after which they are no longer a heap. */
  sort(): void {
    const length = this.length;
    while (this.length != 0) {
      const least = this.takeLeast();
      this.setItem(this.count(), least);
    }
    this.length = length;
  }

  @inline private setItem(index: u32, item: u64): void {
    store<u64>(this.start + (index << 3), item);
  }
}
