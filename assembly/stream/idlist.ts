// A temporary growable array of stream IDs. XREADGROUP and XAUTOCLAIM collect IDs here in a read-only first
// pass, before they change anything. There is only one array, so only one command can use it at a time.
import { alloc, free, resize, sizeOf } from "../heap/heap";

const PAIR: u32 = 16;
/** Capacity of the static initial buffer, in IDs. */
const STATIC_CAPACITY: u32 = 64;
const STATIC_BUFFER: usize = memory.data(1024, 8);

let buffer: usize = STATIC_BUFFER;
let capacity: u32 = STATIC_CAPACITY;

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
    const at = buffer + index * PAIR;
    store<u64>(at, ms);
    store<u64>(at, seq, 8);
  }

  @inline static ms(index: u32): u64 {
    return load<u64>(buffer + index * PAIR);
  }

  @inline static seq(index: u32): u64 {
    return load<u64>(buffer + index * PAIR, 8);
  }

  static end(): void {
    if (buffer != STATIC_BUFFER) free(buffer);
    buffer = STATIC_BUFFER;
    capacity = STATIC_CAPACITY;
  }
}

function grow(): bool {
  const bytes = IdList.count * PAIR;
  const isFirst = buffer == STATIC_BUFFER;
  const moved = isFirst ? alloc(bytes * 4) : resize(buffer, bytes, bytes * 2);
  if (moved == 0) return false;
  if (isFirst) memory.copy(moved, STATIC_BUFFER, bytes);
  buffer = moved;
  capacity = sizeOf(moved) / PAIR;
  return true;
}
