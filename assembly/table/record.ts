// Defines the 16-byte header of a hash table, called its record. The keyspace has one record per hash slot. A
// large set, hash or sorted set stores a record in its value. A record needs no alignment.
//
//   | root u32 | count u32 | buckets u32 | spare u32 |
//
//   root   address of the buckets (see bucket.ts), or 0 if there are none
//   spare  for a hash slot, the number of keys with an expiry; for a hash, see itemexpiry.ts; otherwise 0

/** Size of a record in bytes. */
export const TABLE_RECORD: u32 = 16;

export abstract class TableRecord {
  @inline static root(record: usize): usize {
    return load<u32>(record);
  }
  @inline static setRoot(record: usize, root: usize): void {
    store<u32>(record, <u32>root);
  }
  /** Returns the number of elements in the table. */
  @inline static count(record: usize): u32 {
    return load<u32>(record, 4);
  }
  @inline static setCount(record: usize, count: u32): void {
    store<u32>(record, count, 4);
  }
  @inline static buckets(record: usize): u32 {
    return load<u32>(record, 8);
  }
  @inline static setBuckets(record: usize, count: u32): void {
    store<u32>(record, count, 8);
  }
  @inline static spare(record: usize): u32 {
    return load<u32>(record, 12);
  }
  @inline static setSpare(record: usize, value: u32): void {
    store<u32>(record, value, 12);
  }
}
