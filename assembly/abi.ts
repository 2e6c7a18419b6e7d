// Constants shared by the engine (the WebAssembly module that stores the keyspace) and the host (the
// TypeScript server). They have no type annotations, so that one file serves both: AssemblyScript reads them
// as i32 and TypeScript as numbers.

// --- State block: variables that the engine and the host share ---------------------------------------------
// Each constant is a fixed address below the module's static data (memoryBase in asconfig.json).
/** f64: Unix time in milliseconds by which keys and fields expire. The host sets it before calling the engine. */
export const STATE_NOW_MS = 64;
/** u32: index of the selected database. */
export const STATE_DB = 72;
/**
 * u32: hash slot of the request's first key, or NO_SLOT. Single-key commands use it instead of hashing the
 * key again.
 */
export const STATE_SLOT = 76;
/** u32: RESP version of replies, 2 or 3. */
export const STATE_PROTOCOL = 80;
/** u32: number of arguments of the request, including the command name. */
export const STATE_ARGC = 84;
/** u32: address of the argv table, which has an (address u32, length u32) pair per argument. */
export const STATE_ARGV = 88;
/** u32: start of the reply arena, the growable buffer that replies are written to. */
export const STATE_REPLY = 92;
/** u32: address of the next reply byte. Both the engine and the host append here and advance it. */
export const STATE_REPLY_END = 96;
/** u32: end of the arena's capacity. Call `reserveReply` before writing past it. */
export const STATE_REPLY_LIMIT = 100;
/**
 * u32: 24-bit access clock that is stored in a key when the key is read or written. The clock is the time in
 * seconds, or (minutes << 8 | LFU_INITIAL) under an LFU policy.
 */
export const STATE_ACCESS_CLOCK = 104;
/** u32: how expired keys are treated, an EXPIRED_ constant. */
export const STATE_KEEP_EXPIRED = 108;
/** u32: number of key events that the host has not yet collected (see keyspace/events.ts). */
export const STATE_EVENT_COUNT = 112;
/** f64: keyspace hit and miss counters. The host reads and resets them. */
export const STATE_HITS = 120;
export const STATE_MISSES = 128;
/** u32 pair: address and length of a value that an engine call returns by reference. */
export const STATE_RESULT_PTR = 136;
export const STATE_RESULT_LENGTH = 140;
/** f64: a number that an engine call returns in addition to its status. */
export const STATE_RESULT_NUMBER = 144;
/** f64: maximum size of linear memory in bytes, at most 2^32 - 65536. */
export const STATE_MEMORY_LIMIT = 152;
/** u32 pair: address and length of the commands to propagate instead of the request (see wire/record.ts). */
export const STATE_RECORD_PTR = 160;
export const STATE_RECORD_LENGTH = 164;
/**
 * Limits of the compact encodings, named after their configuration directives. STATE_LIST_MAX_LISTPACK_SIZE
 * is an i32; the other limits are u32.
 */
export const STATE_LIST_MAX_LISTPACK_SIZE = 168;
export const STATE_LIST_COMPRESS_DEPTH = 172;
export const STATE_HASH_MAX_ENTRIES = 176;
export const STATE_HASH_MAX_VALUE = 180;
export const STATE_SET_MAX_INTSET = 184;
export const STATE_ZSET_MAX_ENTRIES = 188;
export const STATE_ZSET_MAX_VALUE = 192;
/**
 * u32: bit mask of the key event classes that the engine must record for the host. The class with the CLASS_
 * constant `c` is bit `c >> 8`.
 */
export const STATE_EVENTS_WANTED = 200;
/** u32: hll-sparse-max-bytes. */
export const STATE_HLL_SPARSE_MAX_BYTES = 204;
/** u32 each: stream-idmp-duration and stream-idmp-maxsize. 0 means Redis's default. */
export const STATE_STREAM_IDMP_DURATION = 208;
export const STATE_STREAM_IDMP_MAXSIZE = 212;
/** u32: the number of blocked clients that wait for an existing list to grow. */
export const STATE_GROWTH_WAITERS = 216;
/**
 * u32: non-zero if the access clock is an LFU counter (table/frequency.ts) instead of the last access time.
 */
export const STATE_LFU = 224;
/** u32 each: lfu-log-factor and lfu-decay-time. */
export const STATE_LFU_LOG_FACTOR = 228;
export const STATE_LFU_DECAY_MINUTES = 232;
/** u32 each: stream-node-max-bytes and stream-node-max-entries. 0 means no limit. */
export const STATE_STREAM_MAX_BYTES = 236;
export const STATE_STREAM_MAX_ENTRIES = 240;
/** u32: non-zero if lookups must not update the access clock (CLIENT NO-TOUCH). */
export const STATE_NO_TOUCH = 244;
/** u32: non-zero to accept DUMP payloads without verifying their checksum. */
export const STATE_SKIP_CHECKSUM = 248;
/** u32, for tests: list elements of at least this many bytes get their own quicklist node. 0 = off. */
export const STATE_LIST_PACKED_THRESHOLD = 252;
/** u32: proto-max-bulk-len, the size in bytes up to which a command such as APPEND may grow a string. */
export const STATE_STRING_MAX = 256;
/** u32: 1 under an LRM eviction policy, where reads do not update the access clock. */
export const STATE_LRM = 264;
/** u32 each: set-max-listpack-entries and set-max-listpack-value. */
export const STATE_SET_MAX_ENTRIES = 268;
export const STATE_SET_MAX_VALUE = 272;
/** u32: non-zero with `cluster-pinned-databases yes`. */
export const STATE_PINS_DATABASES = 276;
/** f64: bf-error-rate. */
export const STATE_BLOOM_ERROR_RATE = 280;
/** u32 each: bf-initial-size and bf-expansion-factor. */
export const STATE_BLOOM_CAPACITY = 288;
export const STATE_BLOOM_EXPANSION = 292;
/** f64: `maxmemory` if the policy evicts keys, otherwise 0. */
export const STATE_EVICTION_BYTES = 296;
/** u32 each: cf-initial-size, cf-bucket-size, cf-max-iterations, cf-expansion-factor and cf-max-expansions. */
export const STATE_CUCKOO_CAPACITY = 304;
export const STATE_CUCKOO_BUCKET_SIZE = 308;
export const STATE_CUCKOO_MAX_ITERATIONS = 312;
export const STATE_CUCKOO_EXPANSION = 316;
export const STATE_CUCKOO_MAX_EXPANSIONS = 348;
/** u32: size of the reserve below STATE_MEMORY_LIMIT (heap/reserve.ts), in pages. */
export const STATE_RESERVE_PAGES = 320;
/** u32: a WRITE_ constant, which decides how much of the reserve the running command may use. */
export const STATE_WRITE_KIND = 324;
/** u32: the number of consecutive pages that the last failed allocation needed. The host resets it to 0. */
export const STATE_LACKED_RUN = 328;
/** u32: the total of free pages that it needed; 0 if enough pages were free, but not consecutive. */
export const STATE_LACKED_PAGES = 332;
/** u32: non-zero if the client's next request may reach another process (keyspace/cursortag.ts). */
export const STATE_TAGS_CURSORS = 344;
/** u32: has the current generation of writes in its low 16 bits (keyspace/generations.ts). 0 if no reply waits for writes. */
export const STATE_GENERATION = 984;
/** u32: how many generations ago the last write occurred that the running batch may reveal. */
export const STATE_REVEALED_AGE = 988;
/** u32: the number of prefixes in STATE_KEY_FILTER. With none, every modified key is reported. */
export const STATE_KEY_FILTER_COUNT = 1004;
/** Up to MAX_KEY_PREFIXES prefixes (keyspace/keyfilter.ts) of KEY_PREFIX_BYTES each: | length u8 | bytes | */
export const STATE_KEY_FILTER = 2048;
export const MAX_KEY_PREFIXES = 32;
export const KEY_PREFIX_BYTES = 32;
/** The Bloom filters of keys and hash fields (keyspace/keyfilter.ts) read only this many bytes of a name. */
export const FILTERED_NAME_BYTES = 256;
/** The size of a Bloom filter of keys, and the multiplier of its hash. */
export const KEY_BITMAP_BITS = 65536;
export const KEY_HASH_FACTOR = 0x61c88647;
/** u32: non-zero if a lookup has found an entry with a value above 64 KiB, or a long key. The host resets it. */
export const STATE_FOUND_LARGE = 992;
/** u32: the number of commands at STATE_RECORD_PTR. */
export const STATE_RECORD_COUNT = 996;
/** u32: offset in the reply arena of the last reply of `runRequests` (pipeline/run.ts). */
export const STATE_LAST_REPLY_AT = 1000;
/** f64 each: `runRequests` stops when the reply arena or the used memory exceeds this size. */
export const STATE_MAX_REPLY_BYTES = 1008;
export const STATE_MAX_USED_BYTES = 1016;
/** One record for each request that the host has decoded ahead. The AHEAD_ constants are the offsets of its words. */
export const STATE_LOOKAHEAD = 1024;
export const MAX_LOOKAHEAD = 32;
export const AHEAD_RECORD_BYTES = 32;
/** Address of the request's argv table, and its number of arguments. */
export const AHEAD_ARGV = 0;
export const AHEAD_ARGC = 4;
/** Address of the first key's pair in that table, or 0. The engine computes the key's slot. */
export const AHEAD_KEY = 8;
export const AHEAD_SLOT = 12;
/** For `runRequests`: the command's index in the function table, its WRITE_ constant, and its return value. */
export const AHEAD_COMMAND = 16;
export const AHEAD_WRITE_KIND = 20;
export const AHEAD_STATUS = 24;
/** If that value has the RECORDED bit: the address of a copy of the record, which follows its length (u32). */
export const AHEAD_LOG_RECORD = 28;
/** The argv tables of those requests, back to back. */
export const STATE_LOOKAHEAD_ARGV = 3072;
export const MAX_LOOKAHEAD_ARGUMENTS = 128;

// --- Direct calls: commands that a script runs without the host (calls/run.ts) -----------------------------
/** u32: a CALLS_ constant. */
export const STATE_CALL_MODE = 352;
export const CALLS_CLOSED = 0;
export const CALLS_OPEN = 1;
/** Open for the keys that match one of STATE_CALL_PATTERNS. */
export const CALLS_BY_PATTERN = 2;
/** The host must complete a command: see STATE_CALL_ID, STATE_CALL_STATUS and STATE_LAST_REPLY_AT. */
export const CALLS_UNFINISHED = 3;
/** u32: the closed gates. */
export const STATE_CALL_GATES = 356;
/** u32: the slot of all keys, or NO_SLOT if they may be in any slot. */
export const STATE_CALL_SLOT = 360;
/** u32: non-zero if the host needs the records. */
export const STATE_CALL_LOGGED = 364;
/** u32: the host completes a call with a longer reply. At most MAX_DIRECT_REPLY_BYTES. */
export const STATE_CALL_REPLY_BYTES = 368;
/** u32: the number of entries in the call log. The host resets it to 0. */
export const STATE_CALL_COUNT = 372;
/** The command id (u32) and the return value (i32) of an unfinished call. */
export const STATE_CALL_ID = 376;
export const STATE_CALL_STATUS = 380;
/** Glob patterns of | length u8 | bytes |, followed by a zero. */
export const STATE_CALL_PATTERNS = 384;
export const MAX_CALL_PATTERN_BYTES = 256;
/** The words of an entry in the call log. The record's addresses are equal if the call has no record. */
export const CALL_ID = 0;
export const CALL_SLOT = 4;
export const CALL_CHANGES = 8;
export const CALL_RECORD_START = 12;
export const CALL_RECORD_END = 16;
export const CALL_ENTRY_BYTES = 20;
/** The room for the records of all calls in the call log. */
export const CALL_BUFFER_BYTES = 16384;
export const MAX_DIRECT_ARGUMENTS = 256;
/** The host copies a longer reply faster. */
export const MAX_DIRECT_REPLY_BYTES = 2048;
/** In place of a reply's length. */
export const LEFT_TO_HOST = -1;
/** Up to this many nested C calls of Lua use so little of the JavaScript stack that a command needs no check of the rest. */
export const SHALLOW_C_CALLS = 16;
/** Whether a command trims a stream. */
export const TRIMS_NEVER = 0;
export const TRIMS_ONLY = 1;
export const TRIMS_AFTER_ADDING = 2;

export const PAGE_BYTES = 65536;
/** Not a client's write: a background task, a command of the server, or data from a master or a file. */
export const WRITE_NONE = 0;
/** Like WRITE_NONE, and only expiry modifies a key. */
export const READ_ONLY = 1;
/** A write that a full node admits, such as LPOP or EXPIRE. */
export const WRITE_CHANGES = 2;
/** A write with the `denyoom` flag. */
export const WRITE_ADDS = 3;

// --- Sizes -------------------------------------------------------------------------------------------------
export const SLOT_COUNT = 16384;
/** Slot value for a request without a key. */
export const NO_SLOT = 16384;
/** Number of databases that clients can select. */
export const DATABASE_COUNT = 16;
/** Staging database for the keys of slots being imported, until this node owns the slots. */
export const IMPORTING_DATABASE = DATABASE_COUNT;
/** Staging database for the keys of slots that another node has taken over, until the keys are deleted. */
export const EXPORTED_DATABASE = DATABASE_COUNT + 1;
/** Number of databases, including the staging databases. Those of database n are 2n above those of database 0. */
export const ALL_DATABASES = DATABASE_COUNT * 3;
/** Default of proto-max-bulk-len: the maximum size in bytes of a string value or an argument. */
export const STRING_LIMIT = 536870912;
/**
 * Hard limit on a string's size in bytes. Linear memory is 4 GiB and must also fit the string's spare
 * capacity and other data.
 */
export const LARGEST_STRING = 0xe0000000;

// --- Types and encodings of values -------------------------------------------------------------------------
export const TYPE_NONE = 0;
export const TYPE_STRING = 1;
export const TYPE_LIST = 2;
export const TYPE_SET = 3;
export const TYPE_ZSET = 4;
export const TYPE_HASH = 5;
export const TYPE_STREAM = 6;
/**
 * The last type code, which all further data types share (kinds/extended.ts). The host sees such a value as
 * TYPE_EXTENDED plus the index of its kind.
 */
export const TYPE_EXTENDED = 7;

export const ENCODING_RAW = 0;
export const ENCODING_INT = 1;
/**
 * A string of at most EMBSTR_LIMIT bytes that was never modified in place. It is stored like a raw string;
 * only OBJECT ENCODING shows the difference.
 */
export const ENCODING_EMBSTR = 2;
export const EMBSTR_LIMIT = 44;
/** The value is a listpack: a small hash, set or sorted set, or a single-node list. */
export const ENCODING_LISTPACK = 3;
/** The value is an intset: a small set of integers. */
export const ENCODING_INTSET = 4;
/**
 * The value is stored outside the key's entry (the heap block that contains the key). The entry contains only
 * a fixed-size header of the value, called a "record". The type determines the structure: a hash table for a
 * hash or set, a quicklist for a list, a hash table and a B+tree for a sorted set, a stream, or what an
 * extended kind defines.
 */
export const ENCODING_RECORD = 5;
/** The value is a small hash whose listpack also has an expiry time per field. */
export const ENCODING_LISTPACK_EX = 6;

// --- Treatment of expired keys -----------------------------------------------------------------------------
/** An expired key is deleted when a command accesses it. */
export const EXPIRED_DELETED = 0;
/**
 * An expired key is reported as missing but is not deleted. A replica waits for its master's DEL, and a
 * master waits until writes are no longer paused.
 */
export const EXPIRED_HIDDEN = 1;
/**
 * An expired key is treated as not expired. Used for commands from the master, because the master decides
 * when a key expires.
 */
export const EXPIRED_ALIVE = 2;

// --- Eviction ----------------------------------------------------------------------------------------------
/** Initial LFU counter of a new key (LFU_INIT_VAL). */
export const LFU_INITIAL = 5;
/** Maximum of the LFU counter. */
export const LFU_LIMIT = 255;
/** Which key is evicted first: least recently used, least frequently used, nearest expiry, or random. */
export const EVICT_LRU = 0;
export const EVICT_LFU = 1;
export const EVICT_TTL = 2;
export const EVICT_RANDOM = 3;
/** No eviction. */
export const EVICT_NONE = 4;

// --- Key events --------------------------------------------------------------------------------------------
// The second-lowest byte of an event code is its class. The host selects classes with STATE_EVENTS_WANTED.
// Most classes match those of notify-keyspace-events; CLASS_READY and CLASS_MODIFIED are internal.
// src/engine/events.ts has the notification names.
/**
 * A blocked client may be ready: a list, sorted set or stream was created, a stream got a new entry, or a
 * stream was deleted or overwritten.
 */
export const CLASS_READY = 0x000;
/** A key was created. */
export const CLASS_NEW = 0x100;
export const CLASS_MISSED = 0x200;
/** Events of this class and all higher classes are modifications of a key. */
export const CLASS_CHANGES = 0x300;
/** Expiry and eviction events are always recorded, whether or not the host asked for them. */
export const CLASS_EXPIRED = 0x300;
export const CLASS_EVICTED = 0x400;
export const CLASS_GENERIC = 0x500;
export const CLASS_STRING = 0x600;
export const CLASS_LIST = 0x700;
export const CLASS_SET = 0x800;
export const CLASS_HASH = 0x900;
export const CLASS_ZSET = 0xa00;
export const CLASS_STREAM = 0xb00;
/** The events of the data types that are modules in Redis. */
export const CLASS_MODULE = 0xc00;
/** The events of these three classes accompany a modification, and have the EVENT_NOTIFY_ONLY bit. */
export const CLASS_OVERWRITTEN = 0xd00;
export const CLASS_TYPE_CHANGED = 0xe00;
export const CLASS_FIELD = 0xf00;
/** Like CLASS_MODIFIED, for the keys in the Bloom filter of the class (keyspace/keyfilter.ts). */
export const CLASS_WATCHED = 0x1c00;
export const CLASS_TRACKED = 0x1d00;
/** Has no events. While it is selected, a change of a key marks its slot instead (keyspace/unreported.ts). */
export const CLASS_UNREPORTED = 0x1e00;
/**
 * Selecting this class makes the engine record every modification of a key, whatever the class of the event.
 * The class itself contains only EVENT_MODIFIED, which reports a modification that has no keyspace
 * notification, such as an addition to a sketch.
 */
export const CLASS_MODIFIED = 0x1f00;

/**
 * A key may now be ready for blocked clients. The code of the event is EVENT_READY plus the type of the key's value,
 * as the host sees it.
 */
export const EVENT_READY = 0x000;
/** A stream was deleted or overwritten. */
export const EVENT_STREAM_REMOVED = 0x010;
export const EVENT_NEW = 0x100;
export const EVENT_KEYMISS = 0x200;
export const EVENT_EXPIRED = 0x300;
export const EVENT_EVICTED = 0x400;
export const EVENT_DEL = 0x500;
export const EVENT_EXPIRE = 0x501;
export const EVENT_PERSIST = 0x502;
export const EVENT_RENAME_FROM = 0x503;
export const EVENT_RENAME_TO = 0x504;
export const EVENT_MOVE_FROM = 0x505;
export const EVENT_MOVE_TO = 0x506;
export const EVENT_COPY_TO = 0x507;
export const EVENT_RESTORE = 0x508;
export const EVENT_SET = 0x600;
export const EVENT_SETRANGE = 0x601;
export const EVENT_APPEND = 0x602;
export const EVENT_INCRBY = 0x603;
export const EVENT_INCRBYFLOAT = 0x604;
export const EVENT_SETBIT = 0x605;
export const EVENT_PFADD = 0x606;
export const EVENT_LPUSH = 0x700;
export const EVENT_RPUSH = 0x701;
export const EVENT_LPOP = 0x702;
export const EVENT_RPOP = 0x703;
export const EVENT_LINSERT = 0x704;
export const EVENT_LSET = 0x705;
export const EVENT_LREM = 0x706;
export const EVENT_LTRIM = 0x707;
export const EVENT_SORTSTORE = 0x708;
export const EVENT_SADD = 0x800;
export const EVENT_SREM = 0x801;
export const EVENT_SPOP = 0x802;
export const EVENT_SINTERSTORE = 0x803;
export const EVENT_SUNIONSTORE = 0x804;
export const EVENT_SDIFFSTORE = 0x805;
export const EVENT_HSET = 0x900;
export const EVENT_HINCRBY = 0x901;
export const EVENT_HINCRBYFLOAT = 0x902;
export const EVENT_HDEL = 0x903;
export const EVENT_HEXPIRE = 0x904;
export const EVENT_HPERSIST = 0x905;
/**
 * Field expiry, which is always recorded. Each EVENT_FIELD_EXPIRED has a field in place of the key. The key
 * follows in EVENT_HEXPIRED, or in EVENT_LAST_FIELD_EXPIRED, which has no keyspace notification.
 */
export const EVENT_FIELD_EXPIRED = 0x906;
export const EVENT_HEXPIRED = 0x907;
export const EVENT_LAST_FIELD_EXPIRED = 0x908;
export const EVENT_ZADD = 0xa00;
export const EVENT_ZINCR = 0xa01;
export const EVENT_ZREM = 0xa02;
export const EVENT_ZREMRANGEBYSCORE = 0xa03;
export const EVENT_ZREMRANGEBYRANK = 0xa04;
export const EVENT_ZREMRANGEBYLEX = 0xa05;
export const EVENT_ZDIFFSTORE = 0xa06;
export const EVENT_ZINTERSTORE = 0xa07;
export const EVENT_ZUNIONSTORE = 0xa08;
export const EVENT_ZRANGESTORE = 0xa09;
export const EVENT_ZPOPMIN = 0xa0a;
export const EVENT_ZPOPMAX = 0xa0b;
export const EVENT_GEOSEARCHSTORE = 0xa0c;
export const EVENT_GEORADIUSSTORE = 0xa0d;
export const EVENT_MODIFIED = 0x1f00;
export const EVENT_XADD = 0xb00;
export const EVENT_XTRIM = 0xb01;
export const EVENT_XDEL = 0xb02;
/**
 * XGROUP CREATE with MKSTREAM created the key. This is a modification without a keyspace notification of its
 * own.
 */
export const EVENT_XGROUP_MKSTREAM = 0xb03;
/**
 * Flag in an event code: the event only causes a keyspace notification. WATCH and client tracking ignore it.
 */
export const EVENT_NOTIFY_ONLY = 0x80;
export const EVENT_XSETID = 0xb80;
export const EVENT_XGROUP_CREATE = 0xb81;
export const EVENT_XGROUP_SETID = 0xb82;
export const EVENT_XGROUP_DESTROY = 0xb83;
export const EVENT_XGROUP_CREATECONSUMER = 0xb84;
export const EVENT_XGROUP_DELCONSUMER = 0xb85;
export const EVENT_JSON_SET = 0xc00;
export const EVENT_JSON_MSET = 0xc01;
export const EVENT_JSON_MERGE = 0xc02;
export const EVENT_JSON_DEL = 0xc03;
export const EVENT_JSON_CLEAR = 0xc04;
export const EVENT_JSON_TOGGLE = 0xc05;
export const EVENT_JSON_NUMINCRBY = 0xc06;
export const EVENT_JSON_NUMMULTBY = 0xc07;
export const EVENT_JSON_NUMPOWBY = 0xc08;
export const EVENT_JSON_STRAPPEND = 0xc09;
export const EVENT_JSON_ARRAPPEND = 0xc0a;
export const EVENT_JSON_ARRINSERT = 0xc0b;
export const EVENT_JSON_ARRPOP = 0xc0c;
export const EVENT_JSON_ARRTRIM = 0xc0d;
export const EVENT_TS_CREATE = 0xc10;
export const EVENT_TS_ALTER = 0xc11;
export const EVENT_TS_ADD = 0xc12;
export const EVENT_TS_ADD_DEST = 0xc13;
export const EVENT_TS_INCRBY = 0xc14;
export const EVENT_TS_DECRBY = 0xc15;
export const EVENT_TS_DEL = 0xc16;
export const EVENT_TS_CREATERULE_SRC = 0xc17;
export const EVENT_TS_CREATERULE_DEST = 0xc18;
export const EVENT_TS_DELETERULE_SRC = 0xc19;
export const EVENT_TS_DELETERULE_DEST = 0xc1a;
export const EVENT_OVERWRITTEN = 0xd80;
export const EVENT_TYPE_CHANGED = 0xe80;
/** Has a field in place of the key. The next event of CLASS_HASH concerns this field. */
export const EVENT_FIELD = 0xf80;

// --- Lookup modes for TypeScript command handlers ----------------------------------------------------------
/** Updates neither the hit and miss counters nor the access clock. */
export const LOOKUP_NO_TOUCH = 0;
/** Like LOOKUP_NO_TOUCH, but an expired key is reported as missing without being deleted. */
export const LOOKUP_PEEK = 3;
/** Counts a hit or a miss, without a `keymiss` notification. */
export const LOOKUP_COUNTED = 1;
/** A normal read: counts a hit or a miss and updates the access clock. */
export const LOOKUP_READ = 2;

// --- MIGRATE (rdb/movingkeys.ts) ---------------------------------------------------------------------------
/**
 * MIGRATE serialises its keys as RESTORE commands, one batch per call of `packMoving`. These are the results
 * of such a call, in order: all keys are written; more keys remain; the next value is large and must be
 * written incrementally.
 */
export const MOVING_ALL = 0;
export const MOVING_MORE = 1;
export const MOVING_LONG = 2;
/**
 * The MIGRATE_ constants are the status of one key of a MIGRATE command. Initially, the key has not been sent
 * to the target node.
 */
export const MIGRATE_UNSENT = 0;
/**
 * The key was sent. It counts as transferred unless the host changes its status to MIGRATE_KEPT, which means
 * that the target did not accept the key.
 */
export const MIGRATE_SENT = 1;
export const MIGRATE_KEPT = 2;
/** The key was transferred and has been deleted here. */
export const MIGRATE_DELETED = 3;
/** The target accepted the key in an earlier round, so it is not sent again. */
export const MIGRATE_STORED = 4;

// --- Search indexes (search/) ------------------------------------------------------------------------------
/** A term starts with the number of its range in the dictionary, big-endian. Each field's tags are a range. */
export const SEARCH_RANGE_BYTES = 2;
export const SEARCH_WORD_RANGE = 0;
export const SEARCH_DERIVED_RANGE = 1;
export const SEARCH_FIRST_TAG_RANGE = 2;
/** Bits of a position that number the words within a TEXT field. */
export const SEARCH_WORD_BITS = 26;
/** The parts of a document's record: see search/store/record.ts. An entry's id is one of these plus a field. */
export const SEARCH_NUMBERS_ID = 0x40000000;
export const SEARCH_SORT_VALUE_ID = 0x50000000;
export const SEARCH_TEXT_FLAG = 0x40000000;
export const SEARCH_INLINE_FREQUENCY_BITS = 7;
export const SEARCH_INLINE_WORD_BITS = 19;
/** In the `data` of a term that belongs to one field as a whole, the word is this number plus the field. */
export const SEARCH_FIRST_OWNER_WORD = 0x7f000;
/** The first byte of a stem and of a phonetic code. */
export const SEARCH_STEM_MARK = 1;
export const SEARCH_PHONETIC_MARK = 2;
/** A document has a fingerprint for each group of fields. Field n is in group n % SEARCH_GROUPS. */
export const SEARCH_GROUPS = 32;
/** The kinds of a filter's nodes: see search/query/filter.ts. */
export const FILTER_ALL = 0;
export const FILTER_TERMS = 1;
export const FILTER_PHRASE = 2;
export const FILTER_RANGE = 3;
export const FILTER_RADIUS = 4;
export const FILTER_WITHIN = 5;
export const FILTER_AND = 6;
export const FILTER_OR = 7;
export const FILTER_NOT = 8;
export const FILTER_OPTIONAL = 9;
export const FILTER_DOCUMENTS = 10;
export const PATTERN_EXACT = 0;
export const PATTERN_PREFIX = 1;
export const PATTERN_SUFFIX = 2;
export const PATTERN_INFIX = 3;
export const PATTERN_FUZZY = 4;
export const ORDER_BY_SCORE = 0;
export const ORDER_BY_DISTANCE = 1;
export const ORDER_BY_FIELD = 2;
export const ORDER_NONE = 3;
/** The scorers from DISMAX on use no statistics. */
export const SCORER_BM25STD = 0;
export const SCORER_BM25STD_TANH = 1;
export const SCORER_BM25 = 2;
export const SCORER_TFIDF = 3;
export const SCORER_TFIDF_DOCNORM = 4;
export const SCORER_DISMAX = 5;
export const SCORER_DOCSCORE = 6;
export const SCORER_HAMMING = 7;
/** The most terms that the prefix, suffix, infix and fuzzy patterns of one query may match together. */
export const SEARCH_MAX_EXPANSIONS = 250000;
/** The reasons for which a query fails. */
export const SEARCH_NO_MEMORY = -1;
export const SEARCH_OVERDUE = -2;
export const SEARCH_TOO_MANY_TERMS = -3;

// --- Regular expressions (env.ts) --------------------------------------------------------------------------
/** The pattern is valid in RedisJSON, but the host cannot run it. */
export const REGEX_UNSUPPORTED = -1;
/** The library could not be loaded, or it threw an unexpected error. */
export const REGEX_FAILED = -2;

// --- Vector indexes (vector/) -----------------------------------------------------------------------
export const VECTOR_FLAT = 0;
export const VECTOR_HNSW = 1;
export const VECTOR_L2 = 0;
export const VECTOR_IP = 1;
export const VECTOR_COSINE = 2;
export const VECTOR_MAX_DIMENSIONS = 32768;

// --- Injected faults ---------------------------------------------------------------------------------------
/** Read from an out-of-bounds address. */
export const FAULT_ACCESS = 0;
/** Execute an `unreachable` instruction. */
export const FAULT_UNREACHABLE = 1;

// The documents of a search index (search/source/).
export const SOURCE_BUFFER_BYTES = 4096;
/** The limit of a document's indexed values. */
export const SOURCE_MAX_BYTES = 8388608;
/** Differs from every REFUSED_ code. */
export const SOURCE_INVALID_PATH = -1000;
// The types of JSON values.
export const SOURCE_NULL = 0;
export const SOURCE_BOOLEAN = 1;
export const SOURCE_NUMBER = 2;
export const SOURCE_STRING = 3;
export const SOURCE_ARRAY = 4;
export const SOURCE_OBJECT = 5;

// --- Time series -------------------------------------------------------------------------------------------
/** The value count of a matcher that accepts every value of its label (modules/series/filter.ts). */
export const SERIES_ANY_VALUE = -1;
/** The most RESP bytes that one time or one value of a row needs, with its share of the headers. */
export const SERIES_FIELD_BYTES = 48;
