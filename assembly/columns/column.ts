// A growable array of fixed-size rows, such as one row per document. The rows are in chunks, so growth copies at
// most one chunk and needs no long run of free pages. The last chunk grows and shrinks, which moves its rows.
//
//   directory: | chunk u32 | chunk u32 | … |    a full chunk has 1 << shift rows
import { alloc, free, resize, sizeOf } from "../heap/heap";
import { relocate } from "../heap/sparse";
import { relocateBlock } from "../kinds/relocation";

/** A full chunk has more than half of this size, so rounding it up to whole pages wastes little. */
const MAX_CHUNK_BYTES: u32 = 1048576;

@unmanaged
export class Column {
  directory: usize;
  chunks: u32;
  /** The number of rows that exist. */
  capacity: u32;
  rowBytes: u32;
  shift: u32;

  /** Makes the record an empty column. */
  init(rowBytes: u32): void {
    assert(rowBytes != 0 && rowBytes <= MAX_CHUNK_BYTES);
    this.directory = this.chunks = this.capacity = 0;
    this.rowBytes = rowBytes;
    this.shift = 31 - clz(MAX_CHUNK_BYTES / rowBytes);
  }

  /** Returns the address of a row, which is valid until the next `reserve`, `shrink` or `relocate`. */
  @inline at(row: u32): usize {
    assert(row < this.capacity, "row beyond a column");
    return load<u32>(this.owner(row >> this.shift)) + (row & ((1 << this.shift) - 1)) * this.rowBytes;
  }

  /** Makes at least `rows` rows exist. New rows are zeroed. Returns false if out of memory. */
  reserve(rows: u32): bool {
    while (this.capacity < rows) if (!this.grow()) return false;
    return true;
  }

  /** Frees the rows that are well beyond the first `rows`, or all rows if `rows` is 0. Never fails. */
  shrink(rows: u32): void {
    if (rows == 0) return this.release();
    if (this.capacity - rows <= 2 * this.stepRows(rows)) return;
    const kept = this.capacityAbove(rows);
    while (this.lastStart() >= kept) {
      this.capacity = this.lastStart();
      free(load<u32>(this.owner(--this.chunks)));
    }
    this.resizeLast(kept);
  }

  /** Frees all rows, which leaves an empty column. */
  release(): void {
    for (let chunk: u32 = 0; chunk < this.chunks; chunk++) free(load<u32>(this.owner(chunk)));
    if (this.directory != 0) free(this.directory);
    this.directory = this.chunks = this.capacity = 0;
  }

  /** Defragments the column's blocks. */
  relocate(): void {
    if (this.directory == 0) return;
    this.directory = relocate(this.directory);
    for (let chunk: u32 = 0; chunk < this.chunks; chunk++) relocateBlock(this.owner(chunk));
  }

  bytes(): f64 {
    return <f64>this.capacity * this.rowBytes;
  }

  @inline private owner(chunk: u32): usize {
    return this.directory + (chunk << 2);
  }

  /** The step of growing and shrinking. It is small, so that eviction frees memory in proportion to the keys. */
  @inline private stepRows(rows: u32): u32 {
    return 1 << min<u32>(31 - clz((rows >> 4) | 1), this.shift);
  }

  /**
   * Growing and shrinking choose from the same capacities. A column that is built again from its rows is therefore
   * never larger, so a full node can load its own files.
   */
  @inline private capacityAbove(rows: u32): u32 {
    return (rows | (this.stepRows(rows) - 1)) + 1;
  }

  /** Returns the first row of the last chunk. */
  @inline private lastStart(): u32 {
    return (this.chunks - 1) << this.shift;
  }

  private grow(): bool {
    const wanted = this.capacityAbove(this.capacity);
    const end = this.chunks << this.shift;
    if (this.capacity < end) return this.resizeLast(min(wanted, end));
    if (!this.reserveOwner()) return false;
    const rows = min<u32>(wanted - end, 1 << this.shift);
    const chunk = alloc(rows * this.rowBytes);
    if (chunk == 0) return false;
    memory.fill(chunk, 0, rows * this.rowBytes);
    store<u32>(this.owner(this.chunks++), <u32>chunk);
    this.capacity += rows;
    return true;
  }

  private resizeLast(capacity: u32): bool {
    const bytes = (capacity - this.lastStart()) * this.rowBytes;
    const keptBytes = min(bytes, (this.capacity - this.lastStart()) * this.rowBytes);
    const moved = resize(load<u32>(this.owner(this.chunks - 1)), keptBytes, bytes);
    if (moved == 0) return false;
    memory.fill(moved + keptBytes, 0, bytes - keptBytes);
    store<u32>(this.owner(this.chunks - 1), <u32>moved);
    this.capacity = capacity;
    return true;
  }

  private reserveOwner(): bool {
    const used = this.chunks << 2;
    if (this.directory != 0 && used < sizeOf(this.directory)) return true;
    const moved = this.directory == 0 ? alloc(16) : resize(this.directory, used, used * 2);
    if (moved != 0) this.directory = moved;
    return moved != 0;
  }
}
