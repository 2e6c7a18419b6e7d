// A growable array of fixed-size rows, such as one row per document. The rows are in chunks, so growth copies at
// most one chunk and needs no long run of free pages. The first chunk starts small and doubles, which moves its rows.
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

  /** Returns the address of a row, which is valid until the next `reserve` or `relocate`. */
  @inline at(row: u32): usize {
    assert(row < this.capacity, "row beyond a column");
    return load<u32>(this.owner(row >> this.shift)) + (row & ((1 << this.shift) - 1)) * this.rowBytes;
  }

  /** Makes at least `rows` rows exist. New rows are zeroed. Returns false if out of memory. */
  reserve(rows: u32): bool {
    while (this.capacity < rows) if (!this.grow()) return false;
    return true;
  }

  /** Frees the chunks that are well beyond the first `rows` rows, or all chunks if `rows` is 0. */
  shrink(rows: u32): void {
    if (rows == 0) return this.release();
    const chunkRows: u32 = 1 << this.shift;
    for (; this.capacity - rows > chunkRows + (chunkRows >> 1); this.capacity -= chunkRows)
      free(load<u32>(this.owner(--this.chunks)));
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

  private grow(): bool {
    const chunkRows: u32 = 1 << this.shift;
    if (this.capacity != 0 && this.capacity < chunkRows) return this.doubleFirst();
    if (!this.reserveOwner()) return false;
    const rows: u32 = this.capacity == 0 ? 1 : chunkRows;
    const chunk = alloc(rows * this.rowBytes);
    if (chunk == 0) return false;
    memory.fill(chunk, 0, rows * this.rowBytes);
    store<u32>(this.owner(this.chunks++), <u32>chunk);
    this.capacity += rows;
    return true;
  }

  private doubleFirst(): bool {
    const bytes = this.capacity * this.rowBytes;
    const moved = resize(load<u32>(this.directory), bytes, bytes * 2);
    if (moved == 0) return false;
    memory.fill(moved + bytes, 0, bytes);
    store<u32>(this.directory, <u32>moved);
    this.capacity *= 2;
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
