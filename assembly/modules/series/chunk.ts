// A chunk: consecutive samples of a series, in one of RedisTimeSeries's two encodings. A chunk is never empty.
//
//   | the fields of `Chunk` | data | zeros |
//
// Plain data is a list of `Sample`. Compressed data is a variant of Gorilla, and is read from the lowest bit. It has
// two codes for each sample after the first:
//
//   time    the change of the step between times. 0 to 6 one-bits, and a zero-bit unless there are 6, select a signed
//           field of 0, 5, 8, 11, 15, 32 or 64 bits.
//   value   the xor with the previous value. `0`: none. `1 0`: the bits in the previous window.
//           `1 1`: a new window (5 bits of leading zeros, 6 bits of its length - 1), and the bits in it.
import { sizeOf } from "../../heap/heap";
import { Block } from "./block";

export const SAMPLE_BYTES: u32 = 16;
/** Free bytes that a change needs at the end of the data: the longest codes, and a 64-bit access after them. */
export const ROOM_BYTES: u32 = 32;
/** The widths of the time fields, one per byte, by the number of one-bits. */
export const TIME_WIDTHS: u64 = 0x200f0b080500;
export const LONGEST_TIME_CODE: u32 = 6;
/** The leading and trailing zeros before the first window. No value fits that window. */
export const NO_WINDOW: u8 = 32;
const MAX_LEADING: u32 = 31;
const WINDOW_BITS: u32 = 11;

/** A time is below 2^63. */
@unmanaged
export class Sample {
  time: u64;
  value: f64;

  @inline static at(list: usize, index: u32): Sample {
    return changetype<Sample>(list + index * SAMPLE_BYTES);
  }
}

@unmanaged
export class Chunk extends Block {
  count: u32;
  /** The samples that are not NaN. */
  numbers: u32;
  usedBits: u32;
  /** This field and the `prior` ones are the encoder's state before the last value, so that it can be replaced. */
  lastValueAt: u32;
  leading: u8;
  trailing: u8;
  priorLeading: u8;
  priorTrailing: u8;
  isPlain: bool;
  firstTime: u64;
  firstValue: f64;
  lastTime: u64;
  lastValue: f64;
  lastStep: i64;
  priorValue: f64;

  @inline data(): usize {
    return this.address() + offsetof<Chunk>();
  }

  @inline last(): Sample {
    return changetype<Sample>(this.address() + offsetof<Chunk>("lastTime"));
  }

  /** Returns the size of a block in which this chunk can change. */
  @inline neededBytes(): u32 {
    return offsetof<Chunk>() + (this.usedBits >> 3) + ROOM_BYTES;
  }

  @inline hasRoom(): bool {
    return this.neededBytes() <= sizeOf(this.address());
  }

  /** Adds a sample after the last one. Requires `hasRoom`. */
  append(time: u64, value: f64): void {
    if (this.count++ == 0) {
      this.firstTime = time;
      this.leading = NO_WINDOW;
      this.trailing = NO_WINDOW;
    }
    if (this.isPlain) this.putLong(time);
    else if (this.count > 1) this.putStep(time - this.lastTime);
    this.lastTime = time;
    this.lastValueAt = this.usedBits;
    this.priorValue = this.lastValue;
    this.priorLeading = this.leading;
    this.priorTrailing = this.trailing;
    this.putValue(value);
  }

  /** Changes the value of the last sample. Requires `hasRoom`. */
  replaceLast(value: f64): void {
    this.numbers -= u32(!isNaN(this.lastValue));
    this.truncate(this.lastValueAt);
    this.leading = this.priorLeading;
    this.trailing = this.priorTrailing;
    this.putValue(value);
  }

  /** Clears the data from this bit on. */
  truncate(bits: u32): void {
    const at = this.data() + (bits >> 3);
    store<u8>(at, (<u32>load<u8>(at)) & ((1 << (bits & 7)) - 1));
    memory.fill(at + 1, 0, (this.usedBits >> 3) - (bits >> 3));
    this.usedBits = bits;
  }

  private putStep(step: i64): void {
    const change = step - this.lastStep;
    this.lastStep = step;
    if (change == 0) return this.put(0, 1);
    const signedBits: u32 = 65 - <u32>clz(change ^ (change >> 63));
    for (let ones: u32 = 1; ones < LONGEST_TIME_CODE; ones++) {
      const width = (<u32>(TIME_WIDTHS >> (ones << 3))) & 0xff;
      if (signedBits > width) continue;
      this.put((1 << ones) - 1, ones + 1);
      return this.put(change & (((<u64>1) << width) - 1), width);
    }
    this.put((1 << LONGEST_TIME_CODE) - 1, LONGEST_TIME_CODE);
    this.putLong(change);
  }

  private putValue(value: f64): void {
    this.numbers += u32(!isNaN(value));
    this.lastValue = value;
    if (this.count == 1) this.firstValue = value;
    if (this.isPlain) this.putLong(reinterpret<u64>(value));
    else if (this.count > 1) this.putXor(reinterpret<u64>(value) ^ reinterpret<u64>(this.priorValue));
  }

  private putXor(xor: u64): void {
    if (xor == 0) return this.put(0, 1);
    const leading = min(<u32>clz(xor), MAX_LEADING);
    const trailing = <u32>ctz(xor);
    let length: u32 = 64 - leading - trailing;
    const priorLength: u32 = 64 - this.leading - this.trailing;
    if (leading >= this.leading && trailing >= this.trailing && priorLength < length + WINDOW_BITS) {
      this.put(1, 2);
      length = priorLength;
    } else {
      this.put(3 | (leading << 2) | ((length - 1) << 7), 2 + WINDOW_BITS);
      this.leading = <u8>leading;
      this.trailing = <u8>trailing;
    }
    this.putLong(xor >> this.trailing);
    this.usedBits -= 64 - length;
  }

  private putLong(bits: u64): void {
    this.put(bits & 0xffffffff, 32);
    this.put(bits >> 32, 32);
  }

  /** @param width at most 56 */
  @inline private put(bits: u64, width: u32): void {
    const at = this.data() + (this.usedBits >> 3);
    store<u64>(at, (<u64>load<u8>(at)) | (bits << (this.usedBits & 7)));
    this.usedBits += width;
  }
}
