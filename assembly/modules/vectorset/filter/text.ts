// Strings that are compared and searched where they are, without a decoded copy.
import { compare, equal } from "../../../base/bytes";
import { hashOf } from "../../../base/siphash";
import { multiply, productHigh } from "../../../base/wide";
import { Char } from "../../json/characters";
import { SLOW_BYTE_STEPS, Work } from "./work";

/** A longer needle could make the direct search quadratic. */
const MAX_DIRECT_NEEDLE_BYTES: u32 = 32;
/** 2^61 - 1, the modulus of the rolling hash. */
const PRIME: u64 = 0x1fffffffffffffff;

@unmanaged
export class Text {
  start: usize;
  /** The length after decoding. */
  length: u32;
  /** True for an attribute's string that has escapes. Redis decodes neither keys nor the strings of an expression. */
  isEscaped: bool;

  @inline setText(start: usize, length: u32, isEscaped: bool = false): void {
    this.start = start;
    this.length = length;
    this.isEscaped = isEscaped;
  }

  /** Returns the decoded byte at an address. Like Redis, decodes only \n, \r and \t, and otherwise drops the backslash. */
  @inline byteAt(at: usize): u32 {
    const byte = <u32>load<u8>(at);
    if (byte != Char.BACKSLASH || !this.isEscaped) return byte;
    const letter = <u32>load<u8>(at + 1);
    if (letter == Char.N) return Char.LINE_FEED;
    return letter == Char.R ? Char.CARRIAGE_RETURN : letter == Char.T ? Char.TAB : letter;
  }

  /** Returns the address of the next decoded byte. */
  @inline after(at: usize): usize {
    return at + 1 + usize(this.isEscaped && load<u8>(at) == Char.BACKSLASH);
  }

  /** Orders texts by their length, and then by their bytes. */
  @inline compareText(other: Text): i32 {
    return this.length != other.length
      ? <i32>(this.length - other.length)
      : this.compareAt(this.start, other);
  }

  contains(needle: Text): bool {
    const length = needle.length;
    if (length == 0 || length > this.length) return length == 0;
    if (length > MAX_DIRECT_NEEDLE_BYTES || this.isEscaped || needle.isEscaped)
      return this.searchByHash(needle);
    const first = load<u8>(needle.start);
    for (let at = this.start, last = at + this.length - length; at <= last; at++)
      if (load<u8>(at) == first && equal(at, needle.start, length)) return true;
    return false;
  }

  /** Compares `other.length` decoded bytes, from the address `at`, with `other`. */
  compareAt(at: usize, other: Text): i32 {
    Work.steps += other.length;
    if (!this.isEscaped && !other.isEscaped) return compare(at, other.length, other.start, other.length);
    for (let left = other.length, otherAt = other.start; left > 0; left--) {
      const order = <i32>(this.byteAt(at) - other.byteAt(otherAt));
      if (order != 0) return order;
      at = this.after(at);
      otherAt = other.after(otherAt);
    }
    return 0;
  }

  /** Rabin-Karp, which needs no table and reads only forwards. The base is secret, so a client cannot cause collisions. */
  private searchByHash(needle: Text): bool {
    Work.steps += <u64>SLOW_BYTE_STEPS * this.length;
    const base = hashOf(0, 0) % PRIME;
    let wanted: u64 = 0;
    let window: u64 = 0;
    let power: u64 = 1;
    let head = this.start;
    for (let left = needle.length, at = needle.start; left > 0; left--) {
      wanted = multiplyAdd(wanted, base, needle.byteAt(at));
      window = multiplyAdd(window, base, this.byteAt(head));
      power = multiplyAdd(power, base, 0);
      at = needle.after(at);
      head = this.after(head);
    }
    let tail = this.start;
    for (
      let left = this.length - needle.length;
      window != wanted || this.compareAt(tail, needle) != 0;
      left--
    ) {
      if (left == 0) return false;
      window = multiplyAdd(window, base, multiplyAdd(PRIME - power, this.byteAt(tail), this.byteAt(head)));
      head = this.after(head);
      tail = this.after(tail);
    }
    return true;
  }
}

/** Returns (a * b + c) mod PRIME. No argument may exceed PRIME. */
function multiplyAdd(a: u64, b: u64, c: u64): u64 {
  const low = multiply(a, b);
  const sum = (low & PRIME) + ((productHigh << 3) | (low >> 61)) + c;
  const folded = (sum & PRIME) + (sum >> 61);
  return folded >= PRIME ? folded - PRIME : folded;
}
