// The samples of a series: a list of chunks in the order of their times. The list has a reference to each chunk. A
// query takes a reference to the list, and then sees the samples of that moment.
//
//   | the fields of `Samples` | `first` unused cells | chunk u32 | chunk u32 | … | unused cells |
import { sizeOf } from "../../heap/heap";
import { Block } from "./block";
import { Chunk, SAMPLE_BYTES, Sample } from "./chunk";
import { Reader } from "./reader";

export const MAX_TIME: u64 = i64.MAX_VALUE;
const FOUND: usize = memory.data(SAMPLE_BYTES, 8);

@unmanaged
export class Samples extends Block {
  /** Includes the expired samples that share a chunk with others. */
  count: u64;
  /** A sample expires when the last one is more than this much newer. 0 means never. */
  retention: u64;
  /** The samples before this time may have expired and been freed. */
  keptFrom: u64;
  first: u32;
  length: u32;

  @inline static bytesFor(chunks: u32): u32 {
    return offsetof<Samples>() + (chunks << 2);
  }

  @inline cell(index: u32): usize {
    return this.address() + Samples.bytesFor(this.first + index);
  }

  @inline chunk(index: u32): Chunk {
    return load<Chunk>(this.cell(index));
  }

  hasFreeCell(): bool {
    return Samples.bytesFor(this.first + this.length + 1) <= sizeOf(this.address());
  }

  /** Requires a sample. */
  @inline last(): Sample {
    return this.chunk(this.length - 1).last();
  }

  lastOrNull(): Sample | null {
    return this.length == 0 ? null : this.last();
  }

  /** Returns the oldest time that has not expired. */
  minTime(): u64 {
    if (this.retention == 0 || this.length == 0) return 0;
    return this.last().time - min(this.last().time, this.retention);
  }

  /** Returns the index of the last chunk that starts at or before `time`, or 0 if there is none. */
  indexOf(time: u64): u32 {
    let low: u32 = 0;
    for (let high = this.length; low + 1 < high;) {
      const middle = (low + high) >> 1;
      if (this.chunk(middle).firstTime <= time) low = middle;
      else high = middle;
    }
    return low;
  }

  /** Returns the first sample at or after `time`, or null. The result is valid until the next search. */
  from(time: u64, skipsNaN: bool): Sample | null {
    const reader = Reader.shared();
    const start = max(time, this.minTime());
    for (let index = this.indexOf(start); index < this.length; index++) {
      const chunk = this.chunk(index);
      if (chunk.lastTime < start || (skipsNaN && chunk.numbers == 0)) continue;
      reader.open(chunk);
      for (let count = reader.read(); count > 0; count = reader.read())
        for (let i: u32 = 0; i < count; i++) {
          const sample = reader.sample(i);
          if (sample.time >= start && !(skipsNaN && isNaN(sample.value))) return found(sample);
        }
    }
    return null;
  }

  /** Like `from`, for the sample at exactly `time`. */
  at(time: u64): Sample | null {
    const sample = this.from(time, false);
    return sample != null && sample.time == time ? sample : null;
  }

  /** Like `from`, for the last sample before `time` that is not NaN. */
  numberBefore(time: u64): Sample | null {
    const reader = Reader.shared();
    let result: Sample | null = null;
    for (let index = min(this.indexOf(time) + 1, this.length); index > 0 && result == null; index--) {
      const chunk = this.chunk(index - 1);
      if (chunk.numbers == 0) continue;
      reader.open(chunk);
      for (let count = reader.read(); count > 0 && reader.sample(0).time < time; count = reader.read())
        for (let i: u32 = 0; i < count && reader.sample(i).time < time; i++)
          if (!isNaN(reader.sample(i).value)) result = found(reader.sample(i));
    }
    return result != null && result.time >= this.minTime() ? result : null;
  }

  /** Returns the number of samples at or after `time` that have not expired. Decodes at most one chunk. */
  countFrom(time: u64): u64 {
    const start = max(time, this.minTime());
    let count: u64 = 0;
    for (let index = this.indexOf(start); index < this.length; index++) {
      const chunk = this.chunk(index);
      if (chunk.firstTime >= start) count += chunk.count;
      else if (chunk.lastTime >= start) count += countInChunk(chunk, start);
    }
    return count;
  }

  /** Copies the list to a block that is large enough, and returns the copy. The references stay as they are. */
  moveTo(block: usize): Samples {
    const copy = changetype<Samples>(block);
    this.copyTo(block, offsetof<Samples>());
    copy.first = 0;
    memory.copy(copy.cell(0), this.cell(0), this.length << 2);
    return copy;
  }

  /** Returns a list that shares the chunks and has a free cell, or null if out of memory. */
  fork(): Samples | null {
    const block = Block.create(Samples.bytesFor(this.length + 1));
    if (block == 0) return null;
    for (let index: u32 = 0; index < this.length; index++) this.chunk(index).references++;
    return this.moveTo(block);
  }

  /** Adds a chunk at the end. Requires `hasFreeCell`. */
  push(chunk: Chunk): void {
    store<Chunk>(this.cell(this.length++), chunk);
    this.count += chunk.count;
  }

  /** Drops a reference. The last one releases up to `budget` chunks. Returns false if chunks remain. */
  releaseChunks(budget: u32 = u32.MAX_VALUE): bool {
    if (!this.isShared()) {
      for (let left = budget; left > 0 && this.length > 0; left--) this.chunk(--this.length).release();
      if (this.length > 0) return false;
    }
    this.release();
    return true;
  }
}

function found(sample: Sample): Sample {
  const copy = changetype<Sample>(FOUND);
  copy.time = sample.time;
  copy.value = sample.value;
  return copy;
}

function countInChunk(chunk: Chunk, from: u64): u32 {
  const reader = Reader.shared();
  let total: u32 = 0;
  reader.open(chunk);
  for (let count = reader.read(); count > 0; count = reader.read())
    for (let i: u32 = 0; i < count; i++) total += u32(reader.sample(i).time >= from);
  return total;
}
