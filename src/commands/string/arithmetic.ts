// The two number types of INCREX: 64-bit integers and long doubles.
import { EVENT_INCRBY, EVENT_INCRBYFLOAT } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import { integerAt, NOT_INTEGER } from "../../base/integer.ts";
import { APPLIED_INFINITE, APPLIED_OVERFLOW, type ReplyError } from "../../resp/errors.ts";
import type { Reply, Slice } from "../../resp/reply.ts";
import {
  addLongDoubles,
  type Finite,
  isLessThan,
  LARGEST,
  latin1,
  type LongDouble,
  negate,
  parseLongDouble,
  printLongDouble,
  ZERO,
} from "../longdouble.ts";

export interface Arithmetic<T> {
  readonly zero: T;
  readonly min: T;
  readonly max: T;
  readonly event: number;
  /** True if a result is stored as text even if it is a whole number. */
  readonly isPlain: boolean;
  /** Completes the error message "… is not". */
  readonly expected: string;
  /** The error for an applied increment that is out of range. */
  readonly overflow: ReplyError;
  parse(bytes: Uint8Array, text: Slice): T | undefined;
  /** The results of `add` and `subtract` may be out of range. */
  add(a: T, b: T): T;
  subtract(a: T, b: T): T;
  isLess(a: T, b: T): boolean;
  isInRange(value: T): boolean;
  /** `format` and `write` require a value that is in range. */
  format(value: T): string;
  write(reply: Reply, value: T): void;
}

const MAX_INTEGER_LENGTH = 20;

/** A number is always a safe integer. It spares the usual counters the allocation of BigInts. */
export type Integer = number | bigint;

function addIntegers(a: Integer, b: Integer): Integer {
  const isSafe = typeof a === "number" && typeof b === "number" && Number.isSafeInteger(a + b);
  return isSafe ? a + b : BigInt(a) + BigInt(b);
}

export const INTEGERS: Arithmetic<Integer> = {
  zero: 0,
  min: -(2n ** 63n),
  max: 2n ** 63n - 1n,
  event: EVENT_INCRBY,
  isPlain: false,
  expected: "an integer or out of range",
  overflow: APPLIED_OVERFLOW,
  parse(bytes, { ptr, length }) {
    const near = integerAt(bytes, ptr, ptr + length);
    if (near !== NOT_INTEGER && Number.isSafeInteger(near)) return near;
    // The marker for invalid text is itself a valid integer.
    const text = byteText(bytes, ptr, ptr + Math.min(length, MAX_INTEGER_LENGTH));
    return near !== NOT_INTEGER || text === String(near) ? BigInt(text) : undefined;
  },
  add: addIntegers,
  subtract: (a, b) => addIntegers(a, -b),
  isLess: (a, b) => a < b,
  isInRange: (value) => typeof value === "number" || (value >= INTEGERS.min && value <= INTEGERS.max),
  format: String,
  write: (reply, value) => reply.integer(Number.isSafeInteger(Number(value)) ? Number(value) : value),
};

export const FLOATS: Arithmetic<LongDouble> = {
  zero: ZERO,
  min: negate(LARGEST),
  max: LARGEST,
  event: EVENT_INCRBYFLOAT,
  isPlain: true,
  expected: "a valid float",
  overflow: APPLIED_INFINITE,
  parse: (bytes, { ptr, length }) => parseLongDouble(latin1(bytes.subarray(ptr, ptr + length))),
  add: addLongDoubles,
  subtract: (a, b) => addLongDoubles(a, negate(b)),
  isLess: isLessThan,
  isInRange: (value) => value.kind === "finite",
  format: (value) => printLongDouble(value as Finite),
  write: (reply, value) => reply.double(FLOATS.format(value)),
};
