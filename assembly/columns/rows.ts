// A column whose rows are taken and freed one by one. A row's number is the id of a document or of a name. Ids are
// reused, so they stay dense.
//
//   row in use: | address of an item u32 | … |    free row: | 0 u32 | next free id + 1, u32 | … |
import { Column } from "./column";

export const NO_ID: u32 = u32.MAX_VALUE;

@unmanaged
export class Rows extends Column {
  /** The number of rows in use. */
  count: u32;
  /** All ids are below this number. */
  end: u32;
  /** The first free id plus 1, or 0. */
  firstFree: u32;

  @inline isUsed(id: u32): bool {
    return load<u32>(this.at(id)) != 0;
  }

  /** Returns the id of a zeroed row, which the caller fills at once, or NO_ID if out of memory. */
  take(): u32 {
    let id = this.end;
    if (this.firstFree != 0) {
      id = this.firstFree - 1;
      this.firstFree = load<u32>(this.at(id), 4);
      memory.fill(this.at(id), 0, this.rowBytes);
    } else if (this.reserve(id + 1)) {
      this.end++;
    } else {
      if (this.count == 0) this.release();
      return NO_ID;
    }
    this.count++;
    return id;
  }

  /** Frees a row, and the column's memory with the last row. */
  drop(id: u32): void {
    store<u32>(this.at(id), 0);
    store<u32>(this.at(id), this.firstFree, 4);
    this.firstFree = id + 1;
    if (--this.count != 0) return;
    this.release();
    this.end = this.firstFree = 0;
  }
}
