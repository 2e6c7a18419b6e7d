// Validates the untrusted listpack of a set, hash or sorted set in one pass. The listpack must consist of tuples,
// and the first elements of the tuples must be distinct.
//
// Those elements are entered in an open-addressing table with linear probing, at most a quarter full. A cell is a
// u32 with the element's offset in its low bits, and bits of the element's hash in the others. 0 means empty.
import { parse, parsedInteger } from "../base/integers";
import { ShortHash } from "../base/shorthash";
import { LISTPACK_HEAD, Listpack, countElements } from "../formats/listpack";
import { Untrusted, isListpack } from "../formats/listpackcheck";
import {
  elementInteger,
  elementIs,
  elementLength,
  elementPtr,
  readElement,
  readText,
  setSearchText,
} from "../formats/listpackelement";
import { tableCapacityFor } from "../heap/capacity";
import { alloc, free } from "../heap/heap";
import { failCorrupt, failOutOfMemory } from "./builder";

/** Up to this many tuples use a static table and need no allocation. */
const MAX_STATIC_COUNT: u32 = 63;
const STATIC_CELLS: u32 = 256;
const STATIC_TABLE: usize = memory.data(STATIC_CELLS << 2);
const MAX_COUNT: u32 = 1 << 27;

/** `width` is the number of elements per field or member. See builder.ts for the error convention. */
export function validateTuples(lp: usize, bytes: u32, width: u32): bool {
  if (!Untrusted.hasFrame(lp, bytes)) return failCorrupt();
  if (Listpack.countWord(lp) == 65535 && !isListpack(lp, bytes)) return failCorrupt();
  const elements = countElements(lp);
  const count = elements / width;
  if (count * width != elements || elements > bytes >> 1) return failCorrupt();
  if (count >= MAX_COUNT) return failOutOfMemory();
  const isSmall = count <= MAX_STATIC_COUNT;
  const cells = isSmall ? STATIC_CELLS : tableCapacityFor(count) << 1;
  const table = isSmall ? STATIC_TABLE : alloc(cells << 2);
  if (table == 0) return failOutOfMemory();
  memory.fill(table, 0, cells << 2);
  const isValid = areDistinctTuples(lp, count, width, table, cells - 1);
  if (!isSmall) free(table);
  return isValid || failCorrupt();
}

function areDistinctTuples(lp: usize, count: u32, width: u32, table: usize, mask: u32): bool {
  const end = Listpack.end(lp);
  const offsetMask = u32.MAX_VALUE >> clz(Listpack.bytes(lp));
  const shift = <u64>(32 + clz(mask));
  let at = lp + LISTPACK_HEAD;
  for (let left = count; left > 0; left--) {
    const first = at;
    for (let i = width; i > 0; i--) {
      at = Untrusted.next(at, end);
      if (at == 0) return false;
    }
    const head = <u32>load<u8>(first);
    const isWord = head - 0x81 < 63 && load<u8>(first, 1) > 0x39; // a short string that cannot be a number
    const hash = isWord ? ShortHash.ofText(first + 1, head & 63) : hashOfElement(first);
    const tag = (<u32>hash) & ~offsetMask;
    let index = <u32>(hash >> shift);
    for (let cell = load<u32>(table + (index << 2)); cell != 0; cell = load<u32>(table + (index << 2))) {
      if ((cell & ~offsetMask) == tag && areEqual(first, lp + (cell & offsetMask))) return false;
      index = (index + 1) & mask;
    }
    store<u32>(table + (index << 2), tag | (<u32>(first - lp)));
  }
  return at == end;
}

/** An integer has the same hash in every encoding, including text. */
function hashOfElement(at: usize): u64 {
  if (readElement(at)) return ShortHash.ofInteger(elementInteger);
  if (parse(elementPtr, elementLength)) return ShortHash.ofInteger(parsedInteger);
  return ShortHash.ofText(elementPtr, elementLength);
}

function areEqual(at: usize, other: usize): bool {
  readText(at);
  setSearchText(elementPtr, elementLength);
  return elementIs(other, elementPtr, elementLength);
}
