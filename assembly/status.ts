// The return value of an engine command. Like abi.ts, this file serves both the engine and the host.
//
// n >= 0: success. The reply is in the arena and n is the number of changes (0 = nothing to propagate).
//   If the RECORDED bit is set, the host propagates the commands at STATE_RECORD_PTR instead of the request.
// n < 0: a REFUSED_ code. The command failed before its first change and wrote no reply.
//   The host writes the error reply.
export const RECORDED = 0x40000000;
/** Not an error: the engine did nothing, and the command's TypeScript handler must run the request. */
export const LEFT_TO_HANDLER = -100;
/**
 * Not an error: the command changed nothing, and its reply is the large string at STATE_RESULT_PTR. The host
 * borrows the string (heap/loans.ts), or calls `replyResult`.
 */
export const REPLY_BY_REFERENCE = -101;
// Errors of any command.
export const REFUSED_WRONG_TYPE = -1;
export const REFUSED_SYNTAX = -2;
/** Wrong number of arguments that the arity check cannot detect, such as an MSET key without a value. */
export const REFUSED_ARITY = -3;
/**
 * A multi-key command was given no input key. As with REFUSED_ARITY, the error text includes the command
 * name.
 */
export const REFUSED_NO_INPUT_KEYS = -4;
/** Linear memory has reached its limit. */
export const REFUSED_OUT_OF_MEMORY = -5;
export const REFUSED_NO_SUCH_KEY = -6;
/** The scan cursor is not a valid number. */
export const REFUSED_CURSOR = -7;
/** NOVALUES in a scan of a set or a sorted set. */
export const REFUSED_NOVALUES = -8;
/** The whole error text is at STATE_RESULT_PTR (wire/refusal.ts). */
export const REFUSED_WITH_TEXT = -9;
/** Ends that text if a replayed command has met a limit or a missing feature of slotmesh. */
export const UNSUPPORTED_SUFFIX = " (unsupported)";
/** COPY of an extended value whose kind has no `copy` method. */
export const REFUSED_NOT_COPYABLE = -99;
// Numbers.
export const REFUSED_NOT_INTEGER = -10;
export const REFUSED_NOT_FLOAT = -11;
export const REFUSED_OVERFLOW = -12;
export const REFUSED_DECREMENT_OVERFLOW = -13;
/** The count of elements to pop is negative or not an integer. */
export const REFUSED_NOT_POSITIVE = -14;
export const REFUSED_COUNT_NOT_POSITIVE = -15;
export const REFUSED_NEGATIVE_LIMIT = -16;
export const REFUSED_NUMKEYS_NOT_POSITIVE = -17;
/** `numkeys` is greater than the number of remaining arguments. */
export const REFUSED_NUMKEYS_TOO_MANY = -18;
/** The count of random elements is -2^63, which cannot be negated. */
export const REFUSED_COUNT_RANGE = -19;
/** The count of random elements would overflow when doubled for WITHVALUES or WITHSCORES. */
export const REFUSED_PAIR_COUNT_RANGE = -20;
// Strings.
export const REFUSED_STRING_TOO_LONG = -30;
export const REFUSED_OFFSET = -31;
// Bitmaps.
export const REFUSED_BIT_OFFSET = -32;
/** The bit argument of SETBIT (first code) or BITPOS (second code) is neither 0 nor 1. */
export const REFUSED_BIT_VALUE = -33;
export const REFUSED_BITPOS_VALUE = -34;
/** BITOP NOT with more than one source key. */
export const REFUSED_BITOP_NOT = -35;
export const REFUSED_FIELD_TYPE = -36;
export const REFUSED_FIELD_OVERFLOW = -37;
/** BITFIELD_RO with a subcommand that writes. */
export const REFUSED_FIELD_WRITE = -38;
// HyperLogLogs.
export const REFUSED_NOT_HLL = -80;
/** The value has a HyperLogLog header, but its register data is corrupt. */
export const REFUSED_HLL_CORRUPT = -81;
export const REFUSED_HLL_MISSING = -82;
export const REFUSED_HLL_NOT_SPARSE = -83;
/** PFSELFTEST failed. */
export const REFUSED_HLL_SELFTEST = -84;
// Lists.
/** The LSET index is out of range. */
export const REFUSED_INDEX = -40;
export const REFUSED_LPOS_RANK = -41;
export const REFUSED_LPOS_COUNT = -42;
export const REFUSED_LPOS_MAXLEN = -43;
// Hashes.
/** HINCRBY: the field's current value is not an integer. */
export const REFUSED_FIELD_NOT_INTEGER = -50;
// Hash field expiry. Redis words an invalid `numfields` in three ways, depending on the command.
export const REFUSED_FIELDS_MISPLACED = -400;
export const REFUSED_FIELDS_MISSING = -401;
export const REFUSED_FIELDS_TWICE = -402;
export const REFUSED_FIELDS_EMPTY = -403;
export const REFUSED_FIELDS_TOO_FEW = -404;
export const REFUSED_FIELDS_COUNT = -405;
export const REFUSED_FIELDS_COUNT_ZERO = -406;
export const REFUSED_FIELDS_COUNT_INVALID = -407;
export const REFUSED_FIELDS_COUNT_MISMATCH = -408;
export const REFUSED_FIELD_TIME_MISSING = -409;
export const REFUSED_FIELD_TIME_NEGATIVE = -410;
export const REFUSED_HEXPIRE_CONDITIONS = -411;
export const REFUSED_HSETEX_CONDITIONS = -412;
export const REFUSED_HSETEX_EXPIRIES = -413;
export const REFUSED_HGETEX_EXPIRIES = -414;
/** The error text includes the command name. */
export const REFUSED_FIELD_TIME_RANGE = -415;
/** The error text quotes the argument whose index is in STATE_RESULT_PTR. */
export const REFUSED_UNKNOWN_ARGUMENT = -416;
// Suggestions. The error texts quote the argument whose index is in STATE_RESULT_PTR.
export const REFUSED_SUGADD_OPTION = -680;
export const REFUSED_SUGGET_OPTION = -681;
// Sorted sets: conflicting ZADD options, invalid scores and invalid ranges.
export const REFUSED_ZADD_NX_XX = -60;
export const REFUSED_ZADD_NX_GT_LT = -61;
export const REFUSED_ZADD_INCR_PAIRS = -62;
export const REFUSED_SCORE_NAN = -63;
export const REFUSED_SCORE_RANGE = -64;
export const REFUSED_LEX_RANGE = -65;
export const REFUSED_WEIGHT = -66;
// ZRANGE options that are incompatible with the range type.
export const REFUSED_LIMIT_BY_RANK = -67;
export const REFUSED_WITHSCORES_BY_LEX = -68;
// Geospatial indexes.
export const REFUSED_GEO_UNIT = -90;
export const REFUSED_GEO_RADIUS = -91;
export const REFUSED_GEO_RADIUS_NEGATIVE = -92;
export const REFUSED_GEO_WIDTH = -93;
export const REFUSED_GEO_HEIGHT = -94;
export const REFUSED_GEO_BOX_NEGATIVE = -95;
export const REFUSED_GEO_MEMBER = -96;
export const REFUSED_GEO_COUNT = -97;
export const REFUSED_GEO_ANY = -98;
/** WITHDIST, WITHHASH or WITHCOORD in a search that stores its result. */
export const REFUSED_GEO_SEARCH_STORE = -110;
export const REFUSED_GEO_RADIUS_STORE = -111;
/** The search has no centre or no shape. The error text includes the command name as the client sent it. */
export const REFUSED_GEO_CENTRE = -112;
export const REFUSED_GEO_SHAPE = -113;
export const REFUSED_GEO_VERTEX_COUNT = -114;
export const REFUSED_GEO_VERTICES_MISSING = -115;
export const REFUSED_GEO_POLYGON_COST = -116;
/**
 * Longitude or latitude out of range. The code returned is this value minus the longitude's argument index.
 */
export const REFUSED_GEO_COORDINATES_AT = -1000;
// Streams: IDs and trimming.
export const REFUSED_STREAM_ID = -130;
export const REFUSED_START_ID = -131;
export const REFUSED_END_ID = -132;
export const REFUSED_TWO_STRATEGIES = -133;
export const REFUSED_TRIM_LENGTH = -134;
export const REFUSED_TRIM_LIMIT = -135;
export const REFUSED_LIMIT_ALONE = -136;
export const REFUSED_LIMIT_EXACT = -137;
export const REFUSED_NO_STRATEGY = -138;
/**
 * XADD errors, in order: the ID is 0-0; the stream has used the highest possible ID; the ID is not greater
 * than the stream's last ID; the entry is too large.
 */
export const REFUSED_ID_ZERO = -139;
export const REFUSED_ID_EXHAUSTED = -140;
export const REFUSED_ID_NOT_GREATER = -141;
export const REFUSED_ENTRY_TOO_LONG = -142;
// XREAD.
export const REFUSED_TIMEOUT = -143;
export const REFUSED_NEGATIVE_TIMEOUT = -144;
export const REFUSED_UNBALANCED_STREAMS = -145;
export const REFUSED_READ_GROUP = -146;
export const REFUSED_READ_NOACK = -147;
export const REFUSED_READ_NEW = -148;
// XSETID.
export const REFUSED_SETID_DELETED = -149;
export const REFUSED_SETID_TOP = -150;
export const REFUSED_SETID_ADDED = -151;
export const REFUSED_NEGATIVE_ADDED = -152;
/** Invalid arguments for a subcommand. The error text includes the subcommand name as the client sent it. */
export const REFUSED_SUBCOMMAND_SYNTAX = -153;
// Consumer groups.
export const REFUSED_GROUP_NEEDS_KEY = -154;
export const REFUSED_GROUP_EXISTS = -155;
export const REFUSED_NEGATIVE_READ = -156;
export const REFUSED_GROUP_MISSING = -157;
export const REFUSED_GROUP_LAST = -158;
export const REFUSED_CLAIM_IDLE = -160;
export const REFUSED_AUTOCLAIM_IDLE = -161;
export const REFUSED_CLAIM_IDLE_OPTION = -162;
export const REFUSED_CLAIM_TIME = -163;
export const REFUSED_CLAIM_RETRIES = -164;
export const REFUSED_AUTOCLAIM_COUNT = -165;
// These error texts quote request arguments. The engine stores the indexes of those arguments in
// STATE_RESULT_PTR and STATE_RESULT_LENGTH.
export const REFUSED_NO_GROUP = -166;
export const REFUSED_NO_GROUP_OF_KEY = -167;
export const REFUSED_NO_GROUP_TO_READ = -168;
export const REFUSED_CLAIM_OPTION = -169;
export const REFUSED_AUTOCLAIM_MEMORY = -170;
// Stream commands and options that are newer than Redis 7.0.
export const REFUSED_IDS_COUNT = -600;
export const REFUSED_IDS_TOO_FEW = -601;
export const REFUSED_IDS_MISSING = -602;
export const REFUSED_NACK_MODE = -603;
export const REFUSED_NACK_IDS_COUNT = -604;
export const REFUSED_NACK_IDS_TOO_FEW = -605;
export const REFUSED_NACK_IDS_MISSING = -606;
export const REFUSED_NACK_RETRIES = -607;
export const REFUSED_READ_CLAIM = -608;
export const REFUSED_MIN_IDLE = -609;
export const REFUSED_NEGATIVE_MIN_IDLE = -610;
export const REFUSED_UNBALANCED_GROUP = -611;
export const REFUSED_GROUP_NEWEST = -612;
export const REFUSED_SETID_BELOW_DELETED = -613;
export const REFUSED_TIMEOUT_RANGE = -615;
export const REFUSED_NACK_OPTION = -616;
export const REFUSED_IDMP_TWICE = -617;
export const REFUSED_IDMP_GIVEN_ID = -618;
export const REFUSED_IDMP_AUTO_PID = -619;
export const REFUSED_IDMP_PID = -620;
export const REFUSED_IDMP_IID = -621;
export const REFUSED_IDMP_NO_SETTING = -622;
export const REFUSED_IDMP_DURATION = -623;
export const REFUSED_IDMP_DURATION_TWICE = -624;
export const REFUSED_IDMP_MAXSIZE = -625;
export const REFUSED_IDMP_MAXSIZE_TWICE = -626;
export const REFUSED_IDMP_RECORD_PID = -627;
export const REFUSED_IDMP_RECORD_IID = -628;
export const REFUSED_IDMP_NO_ENTRY = -629;
export const REFUSED_IDMP_CONFLICT = -630;
export const REFUSED_READ_MAXCOUNT = -631;
export const REFUSED_READ_MAXSIZE = -632;
export const REFUSED_READ_MAXCOUNT_BELOW_COUNT = -633;
