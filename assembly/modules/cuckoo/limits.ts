// The limits of a cuckoo filter. They are the same on every node. docs/developers/sketches.md lists them.

/** Total size of the sub-filters of one filter: 2 GiB. */
export const MAX_FILTER_BYTES: u64 = 0x80000000;
/** An insertion or a lookup may test every sub-filter. */
export const MAX_SUB_FILTERS: u32 = 4096;
/** One compaction compares at most about this many slots, because each fingerprint may test every older sub-filter. */
export const MAX_COMPACTION_SLOTS: i32 = 1 << 25;

// The limits of arguments are those of RedisBloom.
export const MAX_CAPACITY: u32 = 0x40000000;
export const MAX_BUCKET_SIZE: u32 = 255;
export const MAX_ITERATIONS: u32 = 65535;
export const MAX_EXPANSION: u32 = 32768;
