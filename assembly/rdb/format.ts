// Constants of Redis's RDB format, and the status codes of the engine's RDB functions. They have no type
// annotations, so that both AssemblyScript and TypeScript can import this file.

// RDB versions. Redis and Valkey share versions up to 11. Redis continued with 12, and Valkey with 80, so the
// version also identifies the dialect.
/** Redis 7.0's version, which is written whenever it can hold the data. */
export const RDB_VERSION = 10;
/** Redis 7.2, and Valkey 7.2 and 8: the newest version that both dialects read. */
export const RDB_VERSION_SHARED = 11;
/** Redis 7.4: adds hashes with expiring fields. */
export const RDB_VERSION_FIELD_EXPIRY = 12;
/** Redis 8.6: adds the idempotent producers of streams. */
export const RDB_VERSION_PRODUCERS = 13;
/** Redis 8.8: adds pending stream entries without a consumer (XNACK). slotmesh writes no newer version. */
export const RDB_VERSION_NEWEST = 14;
/** Redis 8.10: adds hash templates. slotmesh only reads this version. */
export const RDB_VERSION_TEMPLATES = 15;
/** Valkey 9: adds hashes with expiring fields to version 11. */
export const RDB_VERSION_VALKEY = 80;

// Opcodes, which can appear in place of a value type.
/** Redis: the field names that several hashes share. */
export const RDB_HASH_TEMPLATE = 242;
/** Redis: data that modules have attached to the next key. */
export const RDB_KEY_METADATA = 243;
export const RDB_SLOT_INFO = 244;
export const RDB_FUNCTION2 = 245;
export const RDB_FUNCTION_PRE_GA = 246;
export const RDB_MODULE_AUX = 247;
export const RDB_IDLE = 248;
export const RDB_FREQ = 249;
export const RDB_AUX = 250;
export const RDB_RESIZEDB = 251;
export const RDB_EXPIRE_MS = 252;
export const RDB_EXPIRE_SECONDS = 253;
export const RDB_SELECTDB = 254;
export const RDB_EOF = 255;

// Value types. A data type has several codes where Redis has changed its serialization.
export const RDB_TYPE_STRING = 0;
/** A count, followed by that many strings. */
export const RDB_TYPE_LIST = 1;
export const RDB_TYPE_SET = 2;
/**
 * A count, then members with text scores. A score is a length byte followed by digits, or a single byte: 253
 * for NaN, 254 for +inf, 255 for -inf.
 */
export const RDB_TYPE_ZSET = 3;
/** A count, then alternating fields and values. */
export const RDB_TYPE_HASH = 4;
/** A count, then members with scores as little-endian doubles. */
export const RDB_TYPE_ZSET_2 = 5;
// A module's value, which starts with the 64-bit ID of its type.
export const RDB_TYPE_MODULE_PRE_GA = 6;
export const RDB_TYPE_MODULE = 7;
// A single string that contains the whole value: a zipmap, ziplist, intset or listpack.
export const RDB_TYPE_HASH_ZIPMAP = 9;
export const RDB_TYPE_LIST_ZIPLIST = 10;
export const RDB_TYPE_SET_INTSET = 11;
export const RDB_TYPE_ZSET_ZIPLIST = 12;
export const RDB_TYPE_HASH_ZIPLIST = 13;
/** A count, followed by that many ziplists. */
export const RDB_TYPE_LIST_QUICKLIST = 14;
/**
 * A stream as Redis 5 and 6 write it: without the first ID, the greatest deleted ID, and the entries-added
 * and entries-read counters.
 */
export const RDB_TYPE_STREAM = 15;
export const RDB_TYPE_HASH_LISTPACK = 16;
export const RDB_TYPE_ZSET_LISTPACK = 17;
/** A count, then for each node its container type (RDB_NODE_PLAIN or RDB_NODE_PACKED) and a string. */
export const RDB_TYPE_LIST_QUICKLIST_2 = 18;
export const RDB_TYPE_STREAM_2 = 19;
export const RDB_TYPE_SET_LISTPACK = 20;
/** Like RDB_TYPE_STREAM_2, plus each consumer's last active time. */
export const RDB_TYPE_STREAM_3 = 21;
// Hashes with expiring fields, as a table and as a listpack. The release candidates of Redis 7.4 wrote the
// first two types, which lack the earliest expiry time at the start.
export const RDB_TYPE_HASH_METADATA_PRE_GA = 22;
export const RDB_TYPE_HASH_LISTPACK_EX_PRE_GA = 23;
export const RDB_TYPE_HASH_METADATA = 24;
export const RDB_TYPE_HASH_LISTPACK_EX = 25;
/** Like RDB_TYPE_STREAM_3, plus the state of idempotent producers (Redis 8.6). */
export const RDB_TYPE_STREAM_4 = 26;
/** Like RDB_TYPE_STREAM_4, plus each group's pending entries without a consumer (Redis 8.8). */
export const RDB_TYPE_STREAM_5 = 27;
export const RDB_TYPE_ARRAY = 28;
// Hashes with a template. src/rdb/hash-templates.ts converts them for the engine.
export const RDB_TYPE_TEMPLATE_LISTPACK = 29;
export const RDB_TYPE_TEMPLATE_LISTPACK_REF = 30;
export const RDB_TYPE_TEMPLATE_ARRAY = 31;
export const RDB_TYPE_TEMPLATE_ARRAY_REF = 32;
/** The state of a rate limiter, which only special builds of Redis 8.10 write. */
export const RDB_TYPE_GCRA = 33;

/**
 * Valkey gives the type bytes above RDB_TYPE_STREAM_3 other meanings than Redis. Such a type has this bit set in
 * memory, and its low byte is the type byte.
 */
export const RDB_VALKEY_TYPE_BIT = 0x100;
/** Valkey's type 22: a count, then each field, its value and its expiry time (i64 Unix ms, -1 for none). */
export const RDB_TYPE_HASH_VALKEY = RDB_VALKEY_TYPE_BIT | 22;
/** Valkey's opcode 243: the name and the slot ranges of an atomic slot import that is in progress. */
export const RDB_SLOT_IMPORT = RDB_VALKEY_TYPE_BIT | 243;

// Opcodes of the fields of a module's data.
export const RDB_MODULE_END = 0;
export const RDB_MODULE_INTEGER = 2;
export const RDB_MODULE_FLOAT = 3;
export const RDB_MODULE_DOUBLE = 4;
export const RDB_MODULE_TEXT = 5;

/** The node's string is a single element. */
export const RDB_NODE_PLAIN = 1;
/** The node's string is a listpack. */
export const RDB_NODE_PACKED = 2;

// Length encoding. The top two bits of the first byte select the form.
/** 00: the low six bits are the length. */
export const RDB_LENGTH_6 = 0;
/** 01: a 14-bit length. The low six bits are its high part, and the next byte is its low part. */
export const RDB_LENGTH_14 = 1;
/** 10: a first byte of 0x80 is followed by a big-endian 32-bit length, and 0x81 by a 64-bit length. */
export const RDB_LENGTH_32 = 0x80;
export const RDB_LENGTH_64 = 0x81;
/** 11: a specially encoded string instead of a length. The low six bits select the encoding. */
export const RDB_ENCODED = 3;
export const RDB_ENCODED_INT8 = 0;
export const RDB_ENCODED_INT16 = 1;
export const RDB_ENCODED_INT32 = 2;
export const RDB_ENCODED_LZF = 3;

/** Strings up to this length are never compressed. */
export const RDB_UNCOMPRESSED_LIMIT = 20;

/**
 * Size in bytes of a DUMP payload's footer: the RDB version (u16), then the CRC-64 of all preceding bytes.
 */
export const RDB_PAYLOAD_FOOTER = 10;
export const RDB_PAYLOAD_CHECKSUM = 8;

// Errors from decoding a DUMP payload or an RDB value. The numbers do not overlap with the REFUSED_ codes in
// abi.ts.
/** The payload is too short, has a newer RDB version, or has a wrong checksum. */
export const RDB_PAYLOAD_REJECTED = -101;
/** The value is corrupt or has an unsupported type, even though the footer is valid. */
export const RDB_PAYLOAD_DAMAGED = -102;

// Results of loading a value incrementally.
/** The value is not complete yet. */
export const RDB_VALUE_OPEN = 0;
export const RDB_VALUE_WHOLE = 1;
/** The value is an empty collection, which cannot be stored. */
export const RDB_VALUE_EMPTY = 2;
/**
 * The loader for long strings (`rdbFeedText`) did not load the string because the string is short. The caller
 * must use the general loader (`rdbFeed`) instead.
 */
export const RDB_VALUE_SHORT = 3;

// Results of writing a DUMP payload incrementally.
/** The payload is not complete yet. */
export const RDB_DUMP_OPEN = 0;
export const RDB_DUMP_WHOLE = 1;
/** The key no longer exists, or its value has changed. */
export const RDB_DUMP_GONE = 2;

// Results of writing the keys of one hash slot to a snapshot, which takes several calls.
export const RDB_SLOT_WHOLE = 0;
/** More keys remain to be written. */
export const RDB_SLOT_OPEN = 1;
/** The call wrote only part of a value. The rest of that value must be written before anything else. */
export const RDB_SLOT_INSIDE = 2;
/**
 * The caller asked for one key to be written immediately, but its value is too large to write in one call.
 */
export const RDB_SLOT_LONG = 3;
