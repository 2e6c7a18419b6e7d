// Bitwise operations over strings. Shorter strings are treated as if padded with zeros.
//
// The result is computed in pieces that fit in the L1 cache. Each source is combined into the piece in turn,
// with 16-byte SIMD operations.
export const AND: u32 = 0;
export const OR: u32 = 1;
export const XOR: u32 = 2;
export const NOT: u32 = 3;
/** The bits of the first source that no other source has. */
export const DIFF: u32 = 4;
/** The bits of the other sources that the first source lacks. */
export const DIFF1: u32 = 5;
/** The bits of the first source that another source has too. */
export const ANDOR: u32 = 6;
/** The bits that exactly one source has. */
export const ONE: u32 = 7;

const PIECE: u32 = 8192;
const UNION: usize = memory.data(PIECE, 16);
const MASK: usize = memory.data(PIECE, 16);
/**
 * Size in bytes of the descriptor of one source string:
 *
 *   | ptr u32 | length u32 | 24 bytes for the digits of an integer-encoded string |
 */
export const SOURCE: u32 = 32;

export function combine(operation: u32, to: usize, length: u32, sources: usize, count: u32): void {
  for (let from: u32 = 0; from < length; from += PIECE) {
    const size = min(PIECE, length - from);
    if (operation <= NOT) combinePiece(operation, to + from, from, size, sources, count);
    else maskPiece(operation, to + from, from, size, sources, count);
  }
}

/**
 * Computes a piece of DIFF, DIFF1, ANDOR or ONE from a union and a mask. For ONE, these are the bits of at
 * least one source and the bits of at least two. Otherwise they are the other sources and the first source.
 */
function maskPiece(operation: u32, to: usize, from: u32, size: u32, sources: usize, count: u32): void {
  memory.fill(UNION, 0, size);
  memory.fill(MASK, 0, size);
  memory.copy(operation == ONE ? UNION : MASK, Source.bytes(sources, from), Source.size(sources, from, size));
  for (let i: u32 = 1; i < count; i++) {
    const bytes = Source.bytes(sources + i * SOURCE, from);
    const length = Source.size(sources + i * SOURCE, from, size);
    if (operation == ONE) maskRepeatedBits(bytes, length);
    Piece.merge(OR, UNION, UNION, bytes, length);
  }
  if (operation == DIFF) invert(UNION, UNION, size);
  else if (operation != ANDOR) invert(MASK, MASK, size);
  Piece.merge(AND, to, UNION, MASK, size);
}

/** Adds to MASK the bits that are set in both UNION and `bytes`. */
function maskRepeatedBits(bytes: usize, length: u32): void {
  let i: u32 = 0;
  for (; i + 16 <= length; i += 16)
    v128.store(MASK + i, v128.or(v128.load(MASK + i), v128.and(v128.load(UNION + i), v128.load(bytes + i))));
  for (; i < length; i++)
    store<u8>(MASK + i, load<u8>(MASK + i) | (load<u8>(UNION + i) & load<u8>(bytes + i)));
}

function combinePiece(operation: u32, to: usize, from: u32, size: u32, sources: usize, count: u32): void {
  // The left operand: initially the first source, then the partial result in `to`.
  let left = Source.bytes(sources, from);
  let leftSize = Source.size(sources, from, size);
  if (operation == NOT) invert(to, left, leftSize);
  else if (count == 1) memory.copy(to, left, leftSize);
  for (let i: u32 = 1; i < count; i++) {
    const source = sources + i * SOURCE;
    const right = Source.bytes(source, from);
    const rightSize = Source.size(source, from, size);
    const common = min(leftSize, rightSize);
    if (operation == AND) Piece.merge(AND, to, left, right, common);
    else if (operation == OR) Piece.merge(OR, to, left, right, common);
    else Piece.merge(XOR, to, left, right, common);
    if (operation == AND) {
      leftSize = common;
    } else if (rightSize > common) {
      memory.copy(to + common, right + common, rightSize - common);
      leftSize = rightSize;
    } else if (left != to) {
      memory.copy(to + common, left + common, leftSize - common);
    }
    left = to;
  }
  memory.fill(to + leftSize, 0, size - leftSize);
}

function invert(to: usize, from: usize, length: u32): void {
  let i: u32 = 0;
  for (; i + 32 <= length; i += 32) {
    v128.store(to + i, v128.not(v128.load(from + i)));
    v128.store(to + i, v128.not(v128.load(from + i, 16)), 16);
  }
  for (; i < length; i++) store<u8>(to + i, ~load<u8>(from + i));
}

abstract class Source {
  /**
   * Returns the address of the byte at index `from` of a source, clamped to the end of the string. An address
   * past the end may be outside WebAssembly memory, and even a zero-length copy from such an address traps.
   */
  @inline static bytes(source: usize, from: u32): usize {
    return <usize>load<u32>(source) + min(from, load<u32>(source, 4));
  }
  /** Returns how many of the `size` bytes starting at `from` exist in the source. */
  @inline static size(source: usize, from: u32, size: u32): u32 {
    return min(load<u32>(source, 4) - min(from, load<u32>(source, 4)), size);
  }
}

abstract class Piece {
  /**
   * Combines `left` and `right` into `to`, which may equal `left`. Callers pass a constant `operation` so
   * that inlining produces a specialized loop.
   */
  @inline static merge(operation: u32, to: usize, left: usize, right: usize, length: u32): void {
    let at = to;
    let a = left;
    let b = right;
    for (const end = to + (length & ~63); at < end; at += 64) {
      v128.store(at, Piece.one(operation, v128.load(a), v128.load(b)));
      v128.store(at, Piece.one(operation, v128.load(a, 16), v128.load(b, 16)), 16);
      v128.store(at, Piece.one(operation, v128.load(a, 32), v128.load(b, 32)), 32);
      v128.store(at, Piece.one(operation, v128.load(a, 48), v128.load(b, 48)), 48);
      a += 64;
      b += 64;
    }
    for (const end = to + length; at < end; at++) {
      const x = <u32>load<u8>(a++);
      const y = <u32>load<u8>(b++);
      store<u8>(at, operation == AND ? x & y : operation == OR ? x | y : x ^ y);
    }
  }
  @inline static one(operation: u32, a: v128, b: v128): v128 {
    if (operation == AND) return v128.and(a, b);
    return operation == OR ? v128.or(a, b) : v128.xor(a, b);
  }
}
