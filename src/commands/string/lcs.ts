// Computes the longest common subsequence of two byte strings with the classic dynamic programming table.
// Only one row of the table is kept. For backtracking, one bit per table cell records whether the cell above
// or the cell to the left is greater. These bits need 1/32 of the memory of the full table.

/** A contiguous range that is common to both strings. Start and end are inclusive. */
export interface Match {
  readonly aStart: number;
  readonly aEnd: number;
  readonly bStart: number;
  readonly bEnd: number;
}

export interface Subsequence {
  readonly bytes: Uint8Array;
  /** The matching ranges, ordered from the end of the strings to the start. */
  readonly matches: readonly Match[];
}

/** Size of one cell in the full table. */
const CELL_BYTES = 4;

/**
 * Returns the size in bytes that the full table would have. The table is never allocated, but its size is a
 * measure of the work required.
 */
export function tableBytes(a: Uint8Array, b: Uint8Array): number {
  return (a.length + 1) * (b.length + 1) * CELL_BYTES;
}

/**
 * Fills the table row by row.
 * @param up receives one bit per cell (i, j), set if the bytes differ and the greater neighbour is (i - 1, j)
 * @returns the length of the longest common subsequence
 */
function fill(a: Uint8Array, b: Uint8Array, up: Uint8Array | undefined): number {
  const width = b.length;
  const row = new Uint32Array(width + 1); // row[j] = LCS length of the first i bytes of a and the first j bytes of b
  for (let i = 0; i < a.length; i++) {
    const byte = a[i];
    let diagonal = 0; // the previous row's value at j - 1
    let left = 0;
    for (let j = 1; j <= width; j++) {
      const above = row[j] ?? 0;
      if (byte === b[j - 1]) {
        left = diagonal + 1;
      } else if (above > left) {
        left = above;
        if (up !== undefined) {
          const bit = i * width + j - 1;
          up[bit >>> 3]! |= 1 << (bit & 7);
        }
      }
      row[j] = left;
      diagonal = above;
    }
  }
  return row[width] ?? 0;
}

export function commonLength(a: Uint8Array, b: Uint8Array): number {
  // Use the shorter string for the row, which needs less memory and gives the same length.
  return a.length < b.length ? fill(b, a, undefined) : fill(a, b, undefined);
}

export function commonSubsequence(a: Uint8Array, b: Uint8Array): Subsequence {
  const width = b.length;
  const up = new Uint8Array(Math.ceil((a.length * width) / 8));
  const bytes = new Uint8Array(fill(a, b, up));
  const matches: Match[] = [];
  let free = bytes.length;
  let i = a.length;
  let j = width;
  while (i > 0 && j > 0) {
    const aEnd = i - 1;
    const bEnd = j - 1;
    while (i > 0 && j > 0 && a[i - 1] === b[j - 1]) {
      bytes[--free] = a[i - 1] ?? 0;
      i--;
      j--;
    }
    if (i <= aEnd) {
      matches.push({ aStart: i, aEnd, bStart: j, bEnd });
      continue;
    }
    const bit = (i - 1) * width + j - 1;
    if ((up[bit >>> 3]! >> (bit & 7)) & 1) i--;
    else j--;
  }
  return { bytes, matches };
}
