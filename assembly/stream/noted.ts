// A temporary growable array of stream IDs. XREADGROUP and XAUTOCLAIM collect IDs here in a read-only first
// pass, before they change anything. There is only one array, so only one command can use it at a time.
import { alloc, free, resize, sizeOf } from "../heap/heap";

const PAIR: u32 = 16;
/** Capacity of the static initial buffer, in IDs. */
const FEW: u32 = 64;
const FEW_PAIRS: usize = memory.data(1024, 8);

let row: usize = FEW_PAIRS;
let capacity: u32 = FEW;

export abstract class IdList {
  static count: u32 = 0;

  static begin(): void {
    IdList.count = 0;
  }

  /** Appends an ID. Returns false if out of memory. */
  static add(ms: u64, seq: u64): bool {
    if (IdList.count == capacity && !grow()) return false;
    IdList.set(IdList.count++, ms, seq);
    return true;
  }

  @inline static set(index: u32, ms: u64, seq: u64): void {
    const at = row + index * PAIR;
    store<u64>(at, ms);
    store<u64>(at, seq, 8);
  }

  @inline static ms(index: u32): u64 {
    return load<u64>(row + index * PAIR);
  }

  @inline static seq(index: u32): u64 {
    return load<u64>(row + index * PAIR, 8);
  }

  static end(): void {
    if (row != FEW_PAIRS) free(row);
    row = FEW_PAIRS;
    capacity = FEW;
  }
}

function grow(): bool {
  const bytes = IdList.count * PAIR;
  const isFirst = row == FEW_PAIRS;
  const moved = isFirst ? alloc(bytes * 4) : resize(row, bytes, bytes * 2);
  if (moved == 0) return false;
  if (isFirst) memory.copy(moved, FEW_PAIRS, bytes);
  row = moved;
  capacity = sizeOf(moved) / PAIR;
  return true;
}
