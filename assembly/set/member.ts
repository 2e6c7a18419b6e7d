// The current member: global state that holds the one set member being processed, taken from an argument or
// from an iteration.
//
// A member can arrive as text or as an integer, and a set can store either form. The other form and the hash
// code are computed on first use and cached, so looking up a member in many sets converts it only once.
import { hashOf } from "../base/siphash";
import { parse, parsedInteger, render } from "../base/integers";
import { elementInteger, elementLength, elementPtr, readElement } from "../formats/listpackelement";
import { Item } from "../table/item";
import { MAX_LINE_BYTES, Reply, replyBulk } from "../wire/reply";

const DIGITS: usize = memory.data(24);

const UNKNOWN: u32 = 0;
const YES: u32 = 1;
const NO: u32 = 2;

/** The member as text. The address is 0 while only the integer form is known. */
let text: usize = 0;
let textLength: u32 = 0;
let integer: i64 = 0;
let isInteger: u32 = UNKNOWN;
let hash: u64 = 0;
let isHashed: bool = false;

export abstract class Member {
  @inline static fromText(ptr: usize, length: u32): void {
    text = ptr;
    textLength = length;
    isInteger = UNKNOWN;
    isHashed = false;
  }
  @inline static fromItem(item: usize): void {
    Member.fromText(Item.key(item), Item.keyLength(item));
  }
  /** Reads the listpack element at `at`. */
  static fromElement(at: usize): void {
    if (readElement(at)) Member.fromInteger(elementInteger);
    else Member.fromText(elementPtr, elementLength);
  }
  @inline static fromInteger(value: i64): void {
    text = 0;
    integer = value;
    isInteger = YES;
    isHashed = false;
  }
  /** Returns true if the member is the canonical decimal form of a 64-bit integer. */
  @inline static isInteger(): bool {
    if (isInteger == UNKNOWN) readInteger();
    return isInteger == YES;
  }
  /** Returns the member's integer value. Valid only if `isInteger` has returned true. */
  @inline static integer(): i64 {
    return integer;
  }
  @inline static ptr(): usize {
    if (text == 0) writeText();
    return text;
  }
  @inline static length(): u32 {
    if (text == 0) writeText();
    return textLength;
  }
  @inline static hash(): u64 {
    if (!isHashed) {
      hash = hashOf(Member.ptr(), Member.length());
      isHashed = true;
    }
    return hash;
  }
}

function readInteger(): void {
  isInteger = parse(text, textLength) ? YES : NO;
  integer = parsedInteger;
}

function writeText(): void {
  textLength = render(integer, DIGITS);
  text = DIGITS;
}

/** Writes the current member to the reply as a bulk string. Returns false if out of memory. */
export function replyMember(): bool {
  const length = Member.length();
  if (!Reply.reserve(length + MAX_LINE_BYTES)) return false;
  replyBulk(Member.ptr(), length);
  return true;
}
