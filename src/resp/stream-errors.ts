// The error replies of the stream commands. See errors.ts.
import { fixed, type ReplyError, upToZero } from "./errors.ts";

export const INVALID_STREAM_ID = fixed("ERR Invalid stream ID specified as stream command argument");
export const INVALID_START_ID = fixed("ERR invalid start ID for the interval");
export const INVALID_END_ID = fixed("ERR invalid end ID for the interval");
export const TWO_STRATEGIES = fixed(
  "ERR syntax error, MAXLEN and MINID options at the same time are not compatible",
);
export const TRIM_LENGTH = fixed("ERR The MAXLEN argument must be >= 0.");
export const TRIM_LIMIT = fixed("ERR The LIMIT argument must be >= 0.");
export const LIMIT_WITHOUT_STRATEGY = fixed(
  "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy",
);
export const LIMIT_WITHOUT_TILDE = fixed(
  "ERR syntax error, LIMIT cannot be used without the special ~ option",
);
export const NO_STRATEGY = fixed("ERR syntax error, XTRIM must be called with a trimming strategy");
export const ID_ZERO = fixed("ERR The ID specified in XADD must be greater than 0-0");
export const ID_EXHAUSTED = fixed(
  "ERR The stream has exhausted the last possible ID, unable to add more items",
);
export const ID_TOO_SMALL = fixed(
  "ERR The ID specified in XADD is equal or smaller than the target stream top item",
);
export const ENTRY_TOO_LONG = fixed("ERR Elements are too large to be stored");
export const NOT_MILLISECONDS = fixed("ERR timeout is not an integer or out of range");
export const UNBALANCED_STREAMS = fixed(
  "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$' must be specified.",
);
export const READ_GROUP = fixed(
  "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.",
);
export const READ_NOACK = fixed(
  "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.",
);
export const READ_NEW = fixed(
  "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.",
);
export const SETID_DELETED = fixed(
  "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id",
);
export const SETID_TOP = fixed("ERR The ID specified in XSETID is smaller than the target stream top item");
export const SETID_ADDED = fixed(
  "ERR The entries_added specified in XSETID is smaller than the target stream length",
);
export const NEGATIVE_ADDED = fixed("ERR entries_added must be positive");

// Stream consumer groups.
export const GROUP_NEEDS_KEY = fixed(
  "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.",
);
export const GROUP_EXISTS = fixed("BUSYGROUP Consumer Group name already exists");
export const NEGATIVE_ENTRIES_READ = fixed("ERR value for ENTRIESREAD must be positive or -1");
export const GROUP_MISSING = fixed("ERR Missing GROUP option for XREADGROUP");
export const GROUP_READS_LAST = fixed(
  "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.",
);
export const IDS_COUNT = fixed("ERR Number of IDs must be a positive integer");
export const IDS_TOO_FEW = fixed("ERR The `numids` parameter must match the number of arguments");
export const IDS_MISSING = fixed("ERR IDS option is required");
export const NACK_MODE = fixed("ERR mode must be SILENT, FAIL, or FATAL");
export const NACK_IDS_COUNT = fixed("ERR numids must be a positive integer");
export const NACK_IDS_TOO_FEW = fixed("ERR number of IDs doesn't match numids");
export const NACK_IDS_MISSING = fixed("ERR syntax error, expected IDS keyword");
export const NACK_RETRIES = fixed("ERR Invalid RETRYCOUNT value, must be >= 0");
export const READ_CLAIM = fixed(
  "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.",
);
export const MIN_IDLE = fixed("ERR min-idle-time is not an integer or out of range");
export const NEGATIVE_MIN_IDLE = fixed("ERR min-idle-time must be a positive integer");
export const UNBALANCED_GROUP = fixed(
  "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.",
);
export const GROUP_NEWEST = fixed(
  "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.",
);
export const SETID_BELOW_DELETED = fixed(
  "ERR The ID specified in XSETID is smaller than current max_deleted_entry_id",
);
export const IDMP_TWICE = fixed("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
export const IDMP_GIVEN_ID = fixed(
  "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs",
);
export const IDMP_AUTO_PID = fixed("ERR syntax error, IDMPAUTO requires a non-empty producer ID");
export const IDMP_PID = fixed("ERR syntax error, IDMP requires a non-empty producer ID");
export const IDMP_IID = fixed("ERR syntax error, IDMP requires a non-empty idempotent ID");
export const IDMP_NO_SETTING = fixed("ERR At least one parameter must be specified");
export const IDMP_DURATION = fixed("ERR IDMP-DURATION must be between 1 and 86400 seconds");
export const IDMP_DURATION_TWICE = fixed("ERR IDMP-DURATION specified multiple times");
export const IDMP_MAXSIZE = fixed("ERR IDMP-MAXSIZE must be between 1 and 10000 entries");
export const IDMP_MAXSIZE_TWICE = fixed("ERR IDMP-MAXSIZE specified multiple times");
export const IDMP_RECORD_PID = fixed("ERR producer ID must be non-empty");
export const IDMP_RECORD_IID = fixed("ERR idempotent ID must be non-empty");
export const IDMP_NO_ENTRY = fixed("ERR No such message in stream");
export const IDMP_CONFLICT = fixed("ERR IID already exists for this producer with a different stream ID");
export const READ_MAXCOUNT = fixed("ERR MAXCOUNT must be a positive integer");
export const READ_MAXSIZE = fixed("ERR MAXSIZE must be a positive integer");
export const READ_MAXCOUNT_BELOW_COUNT = fixed("ERR MAXCOUNT must be greater than or equal to COUNT");
export const CLAIM_IDLE = fixed("ERR Invalid min-idle-time argument for XCLAIM");
export const AUTOCLAIM_IDLE = fixed("ERR Invalid min-idle-time argument for XAUTOCLAIM");
export const CLAIM_IDLE_OPTION = fixed("ERR Invalid IDLE option argument for XCLAIM");
export const CLAIM_TIME = fixed("ERR Invalid TIME option argument for XCLAIM");
export const CLAIM_RETRIES = fixed("ERR Invalid RETRYCOUNT option argument for XCLAIM");
export const AUTOCLAIM_COUNT = fixed("ERR COUNT must be > 0");
export const AUTOCLAIM_COUNT_TOO_HIGH = fixed(
  "ERR Insufficient memory, failed allocating transient memory, COUNT too high.",
);

// Consumer group errors. The parameters are request arguments as sent, one character per byte.
export const noGroup = (key: string, group: string): ReplyError =>
  fixed(`NOGROUP No such key '${upToZero(key)}' or consumer group '${upToZero(group)}'`);
export const noGroupOfKey = (group: string, key: string): ReplyError =>
  fixed(`NOGROUP No such consumer group '${upToZero(group)}' for key name '${upToZero(key)}'`);
export const noGroupToRead = (key: string, group: string): ReplyError =>
  fixed(`${noGroup(key, group).message} in XREADGROUP with GROUP option`);
export const unknownNackOption = (option: string): ReplyError =>
  fixed(`ERR Unrecognized XNACK option '${upToZero(option)}'`);
export const unknownClaimOption = (option: string): ReplyError =>
  fixed(`ERR Unrecognized XCLAIM option '${upToZero(option)}'`);
