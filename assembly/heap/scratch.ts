// A growable list of bytes for the temporary data of one command. The list starts in static memory, so a small
// command allocates nothing. Growth moves the list: keep offsets into it, not addresses.
import { allocBuffer, resizeBuffer } from "./buffers";
import { free, sizeOf } from "./heap";

const MAX_BYTES: u64 = 0x80000000;

@unmanaged
export class Scratch {
  start: usize;
  length: u32;
  capacity: u32;
  staticBytes: u32;

  /** Creates a list in `bytes` bytes of static memory: `Scratch.at(memory.data(1024, 8), 1024)`. */
  static at(address: usize, bytes: u32): Scratch {
    const list = changetype<Scratch>(address);
    list.staticBytes = bytes - offsetof<Scratch>();
    list.useStatic();
    return list;
  }

  @inline end(): usize {
    return this.start + this.length;
  }

  /** Makes room for `bytes` more bytes. Returns false if out of memory. */
  @inline reserve(bytes: u32): bool {
    return bytes <= this.capacity - this.length || this.grow(bytes);
  }

  /** Adds `bytes` uninitialized bytes and returns their address, or 0 if out of memory. */
  @inline extend(bytes: u32): usize {
    if (!this.reserve(bytes)) return 0;
    this.length += bytes;
    return this.end() - bytes;
  }

  /** Adds a u32. Returns false if out of memory. */
  @inline push(value: u32): bool {
    if (!this.reserve(sizeof<u32>())) return false;
    store<u32>(this.end(), value);
    this.length += sizeof<u32>();
    return true;
  }

  /** Empties the list and frees its buffer. Call it before the command returns. */
  @inline clear(): void {
    this.length = 0;
    if (this.isStatic()) return;
    free(this.start);
    this.useStatic();
  }

  @inline private isStatic(): bool {
    return this.start == changetype<usize>(this) + offsetof<Scratch>();
  }

  private useStatic(): void {
    this.start = changetype<usize>(this) + offsetof<Scratch>();
    this.capacity = this.staticBytes;
  }

  private grow(bytes: u32): bool {
    const needed = <u64>this.length + bytes;
    if (needed > MAX_BYTES) return false;
    const size = <u32>max(needed, min(<u64>this.capacity * 2, MAX_BYTES));
    const moved = this.isStatic() ? allocBuffer(size) : resizeBuffer(this.start, this.length, size);
    if (moved == 0) return false;
    if (this.isStatic()) memory.copy(moved, this.start, this.length);
    this.start = moved;
    this.capacity = sizeOf(moved);
    return true;
  }
}
