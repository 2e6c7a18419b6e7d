// Temporary array of the matches of a geospatial search, and its sorting by distance. Each match is a 24-byte
// point:
//
//   | distance f64 (metres) | score f64 | rank in the sorted set u32 | unused u32 |
import { alloc, free, resize, sizeOf } from "../heap/heap";

const POINT: u32 = 24;
const INITIAL_BYTES: u32 = 64 * POINT;
/** Ranges with fewer points than this use insertion sort. */
const INSERTION_SORT_LIMIT: u32 = 7;
const MEDIAN_OF_THREE_LIMIT: u32 = 40;
const SPARE: usize = memory.data(24);

let points: usize = 0;
let count: u32 = 0;
/** Sort direction: 1 for nearest first, -1 for farthest first. */
let direction: i32 = 1;

export abstract class Points {
  static begin(): bool {
    count = 0;
    points = alloc(INITIAL_BYTES);
    return points != 0;
  }
  static end(): void {
    free(points);
  }
  @inline static count(): u32 {
    return count;
  }
  @inline static distance(index: u32): f64 {
    return load<f64>(Points.at(index));
  }
  @inline static score(index: u32): f64 {
    return load<f64>(Points.at(index), 8);
  }
  @inline static rank(index: u32): u32 {
    return load<u32>(Points.at(index), 16);
  }
  @inline static at(index: u32): usize {
    return points + index * POINT;
  }
  /**
   * Returns a negative number if point `a` sorts before point `b`, 0 if they tie, and a positive number
   * otherwise.
   */
  @inline static compare(a: u32, b: u32): i32 {
    const one = Points.distance(a);
    const other = Points.distance(b);
    return one > other ? direction : one == other ? 0 : -direction;
  }
  @inline static copy(to: usize, from: usize): void {
    v128.store(to, v128.load(from));
    store<u64>(to, load<u64>(from, 16), 16);
  }
  static swap(a: u32, b: u32): void {
    Points.copy(SPARE, Points.at(a));
    Points.copy(Points.at(a), Points.at(b));
    Points.copy(Points.at(b), SPARE);
  }
}

/** Appends a point. Returns false if out of memory. */
export function addPoint(distance: f64, score: f64, rank: u32): bool {
  const size = count * POINT;
  if (size + POINT > sizeOf(points)) {
    const moved = resize(points, size, size * 2);
    if (moved == 0) return false;
    points = moved;
  }
  const at = Points.at(count++);
  store<f64>(at, distance);
  store<f64>(at, score, 8);
  store<u32>(at, rank, 16);
  return true;
}

/**
 * Sorts by distance so that at least the first `wanted` points are in their final order. Returns false if out
 * of memory.
 */
export function sortPoints(wanted: u32, isDescending: bool): bool {
  direction = isDescending ? -1 : 1;
  if (wanted == count) return mergeSort();
  sortPart(0, count, wanted);
  return true;
}

/** Stable merge sort: points with equal distances keep their order. Returns false if out of memory. */
function mergeSort(): bool {
  const other = alloc(max(count, 1) * POINT);
  if (other == 0) return false;
  let to = other;
  for (let width: u32 = 1; width < count; width *= 2) {
    for (let from: u32 = 0; from < count; from += width * 2) {
      let a = from;
      let b = min(from + width, count);
      const endA = b;
      const endB = min(b + width, count);
      for (let at = to + from * POINT; a < endA || b < endB; at += POINT) {
        const isFirst = b == endB || (a < endA && Points.compare(a, b) <= 0);
        Points.copy(at, Points.at(isFirst ? a++ : b++));
      }
    }
    const from = points;
    points = to;
    to = from;
  }
  free(to);
  return true;
}

/**
 * Partial quicksort of `length` points starting at `from`. Skips partitions that lie beyond the first
 * `wanted` points. Follows Bentley and McIlroy's "Engineering a sort function" step by step, so that points
 * with equal distances end up in the same order as in redis-server.
 */
function sortPart(from: u32, length: u32, wanted: u32): void {
  let start = from;
  let size = length;
  while (start < wanted) {
    if (size < INSERTION_SORT_LIMIT) return insertionSort(start, size);
    Points.swap(start, pivotOf(start, size));
    const end = start + size;
    // Points equal to the pivot collect at both ends: [start, a) and (d, end).
    let a = start + 1;
    let b = a;
    let c = end - 1;
    let d = c;
    for (;;) {
      for (; b <= c; b++) {
        const order = Points.compare(b, start);
        if (order > 0) break;
        if (order == 0) Points.swap(a++, b);
      }
      for (; b <= c; c--) {
        const order = Points.compare(c, start);
        if (order < 0) break;
        if (order == 0) Points.swap(c, d--);
      }
      if (b > c) break;
      Points.swap(b++, c--);
    }
    swapRuns(start, b, min(a - start, b - a));
    swapRuns(b, end, min(d - c, end - d - 1));
    if (b - a > 1) sortPart(start, b - a, wanted);
    size = d - c;
    if (size <= 1) return;
    start = end - size;
  }
}

function insertionSort(from: u32, length: u32): void {
  for (let i = from + 1; i < from + length; i++)
    for (let at = i; at > from && Points.compare(at - 1, at) > 0; at--) Points.swap(at, at - 1);
}

/** Swaps the `length` points starting at `from` with the `length` points before `end`. */
function swapRuns(from: u32, end: u32, length: u32): void {
  for (let i: u32 = 0; i < length; i++) Points.swap(from + i, end - length + i);
}

function pivotOf(from: u32, length: u32): u32 {
  const middle = from + length / 2;
  const last = from + length - 1;
  if (length == INSERTION_SORT_LIMIT) return middle;
  if (length <= MEDIAN_OF_THREE_LIMIT) return medianOf(from, middle, last);
  const part = length / 8;
  return medianOf(
    medianOf(from, from + part, from + part * 2),
    medianOf(middle - part, middle, middle + part),
    medianOf(last - part * 2, last - part, last),
  );
}

function medianOf(a: u32, b: u32, c: u32): u32 {
  if (Points.compare(a, b) < 0) return Points.compare(b, c) < 0 ? b : Points.compare(a, c) < 0 ? c : a;
  return Points.compare(b, c) > 0 ? b : Points.compare(a, c) < 0 ? a : c;
}
