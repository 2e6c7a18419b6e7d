// Decodes the samples of a chunk (chunk.ts), one batch at a time.
import { Chunk, LONGEST_TIME_CODE, NO_WINDOW, SAMPLE_BYTES, Sample, TIME_WIDTHS } from "./chunk";

export const BATCH_SAMPLES: u32 = 256;
/** Room for a reader and its batch. */
export const READER_BYTES: u32 = 64 + BATCH_SAMPLES * SAMPLE_BYTES;

/** | the fields | the batch: a list of `Sample` | */
@unmanaged
export class Reader {
  chunk: Chunk;
  /** The number of samples that were decoded, and the position of the next one. */
  count: u32;
  bit: u32;
  /** The window of the last xor. */
  length: u32;
  trailing: u32;
  time: u64;
  step: i64;
  valueBits: u64;

  /** Returns the reader of the operations that finish within one call. They must not nest. */
  @inline static shared(): Reader {
    return changetype<Reader>(SHARED);
  }

  open(chunk: Chunk): void {
    this.chunk = chunk;
    this.count = 0;
    this.bit = 0;
    this.length = 0;
    this.trailing = NO_WINDOW;
    this.time = chunk.firstTime;
    this.step = 0;
    this.valueBits = reinterpret<u64>(chunk.firstValue);
  }

  @inline sample(index: u32): Sample {
    return Sample.at(changetype<usize>(this) + offsetof<Reader>(), index);
  }

  /** Fills the batch with at most `limit` samples. Returns their number, which is 0 at the end of the chunk. */
  read(limit: u32 = BATCH_SAMPLES): u32 {
    const count = min(limit, this.chunk.count - this.count);
    const batch = changetype<usize>(this.sample(0));
    if (this.chunk.isPlain) {
      memory.copy(batch, this.chunk.data() + this.count * SAMPLE_BYTES, count * SAMPLE_BYTES);
      this.bit += count * SAMPLE_BYTES * 8;
    } else if (count > 0) {
      store<u64>(batch, this.time);
      store<u64>(batch, this.valueBits, 8);
      this.decode(this.count == 0 ? batch + SAMPLE_BYTES : batch, batch + count * SAMPLE_BYTES);
    }
    this.count += count;
    return count;
  }

  private decode(from: usize, end: usize): void {
    const data = this.chunk.data();
    let bit = this.bit;
    let length = this.length;
    let trailing = this.trailing;
    let time = this.time;
    let step = this.step;
    let valueBits = this.valueBits;
    for (let to = from; to < end; to += SAMPLE_BYTES) {
      let word = wordAt(data, bit);
      if ((word & 1) == 0) {
        bit++;
        word >>= 1;
      } else {
        const ones = <u32>ctz(~word | (1 << LONGEST_TIME_CODE));
        if (ones == LONGEST_TIME_CODE) {
          step += longAt(data, bit + ones);
          bit += ones + 64;
        } else {
          const width = (<u32>(TIME_WIDTHS >> (ones << 3))) & 0xff;
          step += (<i64>(word << (63 - ones - width))) >> (64 - width);
          bit += ones + 1 + width;
        }
        word = wordAt(data, bit);
      }
      time += step;
      bit++;
      if ((word & 1) != 0) {
        bit++;
        if ((word & 2) != 0) {
          length = ((<u32>(word >> 7)) & 63) + 1;
          trailing = 64 - ((<u32>(word >> 2)) & 31) - length;
          bit += 11;
        }
        valueBits ^= (longAt(data, bit) & (u64.MAX_VALUE >> (64 - length))) << trailing;
        bit += length;
      }
      store<u64>(to, time);
      store<u64>(to, valueBits, 8);
    }
    this.bit = bit;
    this.length = length;
    this.trailing = trailing;
    this.time = time;
    this.step = step;
    this.valueBits = valueBits;
  }
}

const SHARED: usize = memory.data(READER_BYTES, 8);

/** Returns at least 57 bits. */
function wordAt(data: usize, bit: u32): u64 {
  return load<u64>(data + (bit >> 3)) >> (bit & 7);
}

function longAt(data: usize, bit: u32): u64 {
  return wordAt(data, bit) | (((<u64>load<u8>(data + (bit >> 3), 8)) << 1) << (63 - (bit & 7)));
}
