// Computes the element order for SORT, as an array of element indexes. By default, elements (or their BY
// weights) are compared as numbers, and ties are broken bytewise. With ALPHA they are compared bytewise.
//
// An ALPHA comparison normally stops at the first NUL byte, like a C string comparison. Whole values are
// compared if the result must be identical on every node (`isStored`), as with STORE.
import { Buffer } from "node:buffer";
import { beforeNul } from "../../base/byte-text.ts";
import type { Elements } from "../../engine/elements.ts";
import { SORT_NOT_DOUBLE } from "../../resp/errors.ts";
import type { Slice } from "../../resp/reply.ts";
import type { Context } from "../context.ts";
import { latin1, parseLongDouble } from "../longdouble.ts";
import { lookUp } from "./pattern.ts";
import type { SortOrder } from "./request.ts";

type Comparison = (a: number, b: number) => number;

export function inGivenOrder({ count }: Elements, isBackwards: boolean): Uint32Array {
  const order = new Uint32Array(count);
  for (let i = 0; i < count; i++) order[i] = isBackwards ? count - 1 - i : i;
  return order;
}

/** Called if a replica of another version might reject the weights of a stored sort, or order them differently. */
type OnUnportable = () => void;

/**
 * Returns the indexes of all elements in sorted order. Throws SORT_NOT_DOUBLE if a numeric sort finds a
 * non-numeric weight.
 */
export function sortElements(
  ctx: Context,
  order: SortOrder,
  elements: Elements,
  onUnportable: OnUnportable,
): Uint32Array {
  const compare = (order.isAlpha ? byText : byNumber)(ctx, order, elements, onUnportable);
  return sorted(inGivenOrder(elements, false), order.isDescending ? (a, b) => -compare(a, b) : compare);
}

/** Up to this count, an insertion sort costs less than the calls from the runtime's sort into a comparison. */
const MAX_INSERTED = 24;

/** Sorts stably, and may reuse the array. */
function sorted(indexes: Uint32Array, compare: Comparison): Uint32Array {
  if (indexes.length > MAX_INSERTED) return indexes.toSorted(compare);
  for (let i = 1; i < indexes.length; i++) {
    const index = indexes[i]!;
    let at = i;
    for (; at > 0 && compare(indexes[at - 1]!, index) > 0; at--) indexes[at] = indexes[at - 1]!;
    indexes[at] = index;
  }
  return indexes;
}

function byNumber(
  ctx: Context,
  { by, isStored }: SortOrder,
  elements: Elements,
  onUnportable: OnUnportable,
): Comparison {
  const weights = new Float64Array(elements.count);
  const parse = weightParser(ctx, isStored);
  let isNumber = true;
  // Look up every weight even after an invalid weight, because each lookup counts as an access to the
  // weight's key.
  for (let i = 0; i < elements.count; i++) {
    const element = elements.at(i);
    const found = by === undefined ? element : lookUp(ctx, by, element);
    if (found === undefined) continue; // a missing weight counts as 0
    weights[i] = shortDecimalOf(ctx.keys.linear, found);
    if (!Number.isNaN(weights[i])) continue;
    const text = latin1(ctx.keys.bytesOf(found));
    const weight = parse(text);
    if (weight === undefined) isNumber = false;
    else weights[i] = weight;
    if (isStored && (!DECIMAL.test(text) || isSubnormal(weights[i]!))) onUnportable();
  }
  if (!isNumber) throw SORT_NOT_DOUBLE;
  return (a, b) => {
    const x = weights[a]!;
    const y = weights[b]!;
    return x < y ? -1 : x > y ? 1 : elements.compare(a, b, false);
  };
}

function byText(ctx: Context, { by, isStored }: SortOrder, elements: Elements): Comparison {
  const part = isStored ? (bytes: Uint8Array): Uint8Array => bytes : beforeNul;
  if (by === undefined) return (a, b) => elements.compare(a, b, !isStored);
  const weights = Array.from({ length: elements.count }, (_, i) => {
    const found = lookUp(ctx, by, elements.at(i));
    return found === undefined ? undefined : part(ctx.keys.bytesOf(found));
  });
  return (a, b) => {
    const [x, y] = [weights[a], weights[b]];
    // Elements without a weight come first.
    return x === undefined || y === undefined
      ? Number(y === undefined) - Number(x === undefined)
      : Buffer.compare(x, y);
  };
}

const MINUS = 45;
const POINT = 46;
const ZERO = 48;
/** This many digits and their power of ten are exact in doubles, so their quotient is correctly rounded. */
const MAX_SHORT_LENGTH = 15;

/** Parses a short `[-]digits[.digits]`, which all versions read alike. Returns NaN for any other text. */
function shortDecimalOf(bytes: Uint8Array, { ptr, length }: Slice): number {
  const first = bytes[ptr] === MINUS ? 1 : 0;
  if (length <= first || length > MAX_SHORT_LENGTH) return NaN;
  let digits = 0;
  let divisor = 0; // 0 before the point
  for (let i = first; i < length; i++) {
    const byte = bytes[ptr + i]!;
    if (byte === POINT && divisor === 0 && i > first) divisor = 1;
    else if (byte < ZERO || byte > ZERO + 9) return NaN;
    else {
      digits = digits * 10 + (byte - ZERO);
      divisor *= 10;
    }
  }
  return (first === 0 ? digits : -digits) / Math.max(divisor, 1);
}

const DECIMAL = /^[+-]?(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?$/i;
const MIN_NORMAL = 2 ** -1022;

const isSubnormal = (value: number): boolean => value !== 0 && Math.abs(value) < MIN_NORMAL;

function weightParser(ctx: Context, isStored: boolean): (text: string) => number | undefined {
  // A replayed write has already succeeded once, possibly on Redis 7.0.
  if (isStored && ctx.server.keepsExpired) return (text) => parseWeight(text) ?? parseScore(text);
  return parseScore;
}

/**
 * Parses a weight as Redis 7.0 does: like C's `strtod`, up to the first NUL byte. Returns undefined if it is
 * not a number or is out of range.
 */
export function parseWeight(bytes: string): number | undefined {
  const text = bytes.replace(/\0[^]*$/, "");
  if (text === "") return 0;
  const value = parseScore(text.replace(/^[ \t\n\v\f\r]+/, ""));
  return value === undefined || isSubnormal(value) ? undefined : value;
}

/** Parses a weight as Redis 8 does: like a ZADD score, without surrounding bytes, and possibly subnormal. */
export function parseScore(text: string): number | undefined {
  if (!DECIMAL.test(text)) return text.includes("\0") ? undefined : parseOther(text);
  const value = Number(text);
  const isZero = !/[1-9]/.test(text.replace(/e.*$/i, ""));
  return isZero || (Number.isFinite(value) && value !== 0) ? value : undefined;
}

/** Parses infinity and hexadecimal numbers. */
function parseOther(text: string): number | undefined {
  const read = parseLongDouble(text);
  if (read === undefined || read.kind === "nan") return undefined;
  if (read.kind === "infinite") return read.negative ? -Infinity : Infinity;
  // Scale in two steps, because the power of two alone may underflow.
  const size = (Number(read.significand) / 2 ** 63) * 2 ** (read.exponent + 63);
  if (read.significand !== 0n && (!Number.isFinite(size) || size === 0)) return undefined;
  return read.negative ? -size : size;
}
