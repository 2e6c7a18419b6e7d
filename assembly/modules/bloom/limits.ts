// The limits of a Bloom filter. They are the same on every node. docs/developers/bloom.md lists them.

/** Total size of the bitmaps of one filter: 2 GiB. */
export const MAX_BITMAP_BYTES: u64 = 0x80000000;
/** Each sub-filter halves the error rate, and the smallest double is 2^-1074. */
export const MAX_SUB_FILTERS: u32 = 1074;
/** Enough for the smallest error rate. */
export const MAX_HASHES: u32 = 1075;
/** Capacity and item count of one sub-filter. Far more than a bitmap can serve, and no sum overflows. */
export const MAX_ITEMS: u64 = 0x10000000000;

// The limits of arguments are those of RedisBloom.
export const MAX_INITIAL_CAPACITY: u64 = 0x40000000;
export const MAX_EXPANSION: u64 = 32768;
/** A higher rate is accepted, and lowered to this one. */
export const MAX_ERROR_RATE: f64 = 0.25;
