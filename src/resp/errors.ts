// The error replies of the protocol, each defined once. Most of the texts match Redis byte for byte. Command
// handlers throw these errors, and the request dispatcher catches them and sends the reply.

/**
 * An error reply. The message is the text on the wire, starting with the error code and without the leading
 * `-`.
 */
export class ReplyError extends Error {
  constructor(text: string) {
    super(text);
    this.name = "ReplyError";
  }
}

export const fixed = (text: string): ReplyError => new ReplyError(text);

export const WRONG_TYPE = fixed("WRONGTYPE Operation against a key holding the wrong kind of value");
export const NOT_INTEGER = fixed("ERR value is not an integer or out of range");
export const NOT_FLOAT = fixed("ERR value is not a valid float");
export const SYNTAX = fixed("ERR syntax error");
export const OVERFLOW = fixed("ERR increment or decrement would overflow");
export const DECREMENT_OVERFLOW = fixed("ERR decrement would overflow");
export const NO_SUCH_KEY = fixed("ERR no such key");
export const OUT_OF_RANGE_OFFSET = fixed("ERR offset is out of range");
export const STRING_TOO_LONG = fixed("ERR string exceeds maximum allowed size (proto-max-bulk-len)");
export const OUT_OF_MEMORY = fixed("OOM command not allowed when used memory > 'maxmemory'.");
export const TOO_MANY_CLIENTS = fixed("ERR max number of clients reached");
export const NO_AUTH = fixed("NOAUTH Authentication required.");
export const PAYLOAD_REJECTED = fixed("ERR DUMP payload version or checksum are wrong");
export const CLUSTER_DISABLED = fixed("ERR This instance has cluster support disabled");

// The `numkeys` and LIMIT arguments.
export const NUMKEYS_TOO_MANY = fixed("ERR Number of keys can't be greater than number of args");
export const NUMKEYS_NEGATIVE = fixed("ERR Number of keys can't be negative");
export const NEGATIVE_LIMIT = fixed("ERR LIMIT can't be negative");

// Strings and generic key commands.
export const NOT_FINITE = fixed("ERR increment would produce NaN or Infinity");
export const LCS_NOT_STRINGS = fixed("ERR The specified keys must contain string values");
export const LCS_AMBIGUOUS = fixed("ERR If you want both the length and indexes, please just use IDX.");
export const LCS_TOO_LARGE = fixed(
  "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
);
export const EXPIRE_NX_OTHERS = fixed("ERR NX and XX, GT or LT options at the same time are not compatible");
export const EXPIRE_GT_LT = fixed("ERR GT and LT options at the same time are not compatible");
export const NOT_COPYABLE = fixed("ERR not supported for this module key");
export const SAME_OBJECT = fixed("ERR source and destination objects are the same");
export const DATABASE_OUT_OF_RANGE = fixed("ERR DB index is out of range");
export const INVALID_FIRST_DATABASE = fixed("ERR invalid first DB index");
export const INVALID_SECOND_DATABASE = fixed("ERR invalid second DB index");
export const SELECT_IN_CLUSTER = fixed("ERR SELECT is not allowed in cluster mode");
export const DATABASE_UNAVAILABLE = fixed(
  "ERR The selected database is no longer available: this node is now in cluster mode, which has only database 0. Send SELECT 0 to continue",
);
export const SELECT_IN_TRANSACTION = fixed(
  "ERR A transaction cannot select another database in cluster mode. Send SELECT before MULTI",
);
export const COPY_IN_CLUSTER = fixed("ERR Copying to another database is not allowed in cluster mode");
export const MOVE_IN_CLUSTER = fixed("ERR MOVE is not allowed in cluster mode");
export const SWAPDB_IN_CLUSTER = fixed("ERR SWAPDB is not allowed in cluster mode");
export const INVALID_CURSOR = fixed("ERR invalid cursor");
export const NOVALUES_OUTSIDE_HSCAN = fixed("ERR NOVALUES option can only be used in HSCAN");
const POLICY_NOTE =
  "Please note that when switching between policies at runtime LRU and LFU data will take some time to adjust.";
export const IDLE_TIME_NOT_TRACKED = fixed(
  `ERR An LFU maxmemory policy is selected, idle time not tracked. ${POLICY_NOTE}`,
);
export const FREQUENCY_NOT_TRACKED = fixed(
  `ERR An LFU maxmemory policy is not selected, access frequency not tracked. ${POLICY_NOTE}`,
);

// Bitmaps.
export const BIT_OFFSET = fixed("ERR bit offset is not an integer or out of range");
export const BIT_VALUE = fixed("ERR bit is not an integer or out of range");
export const BITPOS_BIT = fixed("ERR The bit argument must be 1 or 0.");
export const DIGEST_LENGTH = fixed("ERR must be exactly 16 hexadecimal characters");
export const DELEX_NOT_STRING = fixed("ERR Key should be of string type if conditions are specified");
export const DELEX_CONDITION = fixed("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
export const MSETEX_NUMKEYS = fixed("ERR invalid numkeys value");
export const MSETEX_PAIRS = fixed("ERR wrong number of key-value pairs");
export const BOUNDS_REVERSED = fixed("ERR LBOUND can't be greater than UBOUND");
export const ENX_WITHOUT_EXPIRY = fixed("ERR ENX flag requires an expiration");
export const INCREMENT_INFINITE = fixed("ERR BYFLOAT increment cannot be Infinity");
export const VALUE_INFINITE = fixed("ERR value cannot be Infinity");
export const APPLIED_INFINITE = fixed("ERR applied increment would be Infinity");
export const APPLIED_OVERFLOW = fixed("ERR applied increment would overflow");
export const bitopNeedsTwoSources = (operation: string): ReplyError =>
  new ReplyError(`ERR BITOP ${operation} must be called with at least two source keys.`);
export const BITOP_NOT = fixed("ERR BITOP NOT must be called with a single source key.");
export const FIELD_TYPE = fixed(
  "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.",
);
export const FIELD_OVERFLOW = fixed("ERR Invalid OVERFLOW type specified");
export const FIELD_WRITE = fixed("ERR BITFIELD_RO only supports the GET subcommand");

// HyperLogLogs.
export const NOT_HLL = fixed("WRONGTYPE Key is not a valid HyperLogLog string value.");
export const HLL_DAMAGED = fixed("INVALIDOBJ Corrupted HLL object detected");
export const HLL_MISSING = fixed("ERR The specified key does not exist");
export const HLL_NOT_SPARSE = fixed("ERR HLL encoding is not sparse");
export const HLL_SELFTEST_FAILED = fixed(
  "ERR TESTFAILED the HyperLogLog self-test found wrong registers or estimates",
);

// Hashes.
export const FIELDS_MISPLACED = fixed(
  "ERR Mandatory argument FIELDS is missing or not at the right position",
);
export const FIELDS_MISSING = fixed("ERR missing FIELDS argument");
export const FIELDS_TWICE = fixed("ERR FIELDS keyword specified multiple times");
export const FIELDS_EMPTY = fixed("ERR FIELDS requires at least numfields and one field argument");
export const FIELDS_TOO_FEW = fixed("ERR wrong number of arguments");
export const FIELDS_COUNT = fixed("ERR Number of fields must be a positive integer");
export const FIELDS_COUNT_ZERO = fixed("ERR Parameter `numFields` should be greater than 0");
export const FIELDS_COUNT_INVALID = fixed("ERR invalid number of fields");
export const FIELDS_COUNT_MISMATCH = fixed(
  "ERR The `numfields` parameter must match the number of arguments",
);
export const FIELD_TIME_MISSING = fixed("ERR missing expire time");
export const FIELD_TIME_NEGATIVE = fixed("ERR invalid expire time, must be >= 0");
export const HEXPIRE_CONDITIONS = fixed("ERR Multiple condition flags specified");
export const HSETEX_CONDITIONS = fixed("ERR Only one of FXX or FNX arguments can be specified");
export const HSETEX_EXPIRIES = fixed(
  "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified",
);
export const HGETEX_EXPIRIES = fixed(
  "ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified",
);
export const FIELD_NOT_INTEGER = fixed("ERR hash value is not an integer");
export const FIELD_NOT_FLOAT = fixed("ERR hash value is not a float");
export const INCREMENT_NOT_FINITE = fixed("ERR value is NaN or Infinity");

// SORT.
export const SORT_BY_IN_CLUSTER = fixed(
  "ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.",
);
export const SORT_GET_IN_CLUSTER = fixed(
  "ERR GET option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.",
);
export const SORT_NOT_DOUBLE = fixed("ERR One or more scores can't be converted into double");

// The count argument of commands that return random elements.
export const COUNT_RANGE = fixed(
  "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807",
);
export const PAIR_COUNT_RANGE = fixed("ERR value is out of range");

// Scripts.
export const NO_SCRIPT = fixed("NOSCRIPT No matching script. Please use EVAL.");
export const STALE_FOR_SCRIPT = fixed("ERR Can not execute the command on a stale replica");
export const RESTRICTED_PROXY_USER = fixed(
  "NOPERM the scripts of a restricted client need a proxy whose own user has '~* &* +@all'",
);
export const NOT_IN_CLUSTER = fixed("ERR Can not run script on cluster, 'no-cluster' flag is set.");
export const MASTER_DOWN_FOR_SCRIPT = fixed(
  "MASTERDOWN Link with MASTER is down, replica-serve-stale-data is set to 'no' and 'allow-stale' flag is not set on " +
    "the script.",
);
export const READ_ONLY_FOR_SCRIPT = fixed("READONLY Can not run script with write flag on readonly replica");
export const SCRIPT_WRITES = fixed("ERR Can not execute a script with write flag using *_ro command.");
export const OOM_FOR_SCRIPT = fixed(
  "OOM allow-oom flag is not set on the script, can not run it when used memory > 'maxmemory'",
);
const NO_WRITING_SCRIPTS = "Writable scripts are blocked. Use 'no-writes' flag for read only scripts.";
export const MISCONF_FOR_SCRIPT = fixed(
  "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. " +
    NO_WRITING_SCRIPTS,
);
export const aofMisconfForScript = (reason: string): ReplyError =>
  new ReplyError(
    "MISCONF Redis is configured to persist data to AOF, but it's currently unable to persist to disk. " +
      `${NO_WRITING_SCRIPTS} AOF error: ${reason}`,
  );
export const NOT_BUSY = fixed("NOTBUSY No scripts in execution right now.");
export const busyWith = (kind: string): ReplyError =>
  new ReplyError(`BUSY Redis is busy running a script. You can only call ${kind} KILL or SHUTDOWN NOSAVE.`);
export const UNKILLABLE = fixed(
  "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script " +
    "termination or kill the server in a hard way using the SHUTDOWN NOSAVE command.",
);
export const UNKILLABLE_OF_MASTER = fixed(
  "UNKILLABLE The busy script was sent by a master instance in the context of replication and cannot be killed.",
);
export const SCRIPT_FLUSH_MODE = fixed("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
export const SCRIPT_DEBUG_PIPELINED = fixed("ERR SCRIPT DEBUG must be called outside a pipeline");
export const SCRIPT_DEBUG_MODE = fixed("ERR Use SCRIPT DEBUG YES/SYNC/NO");
export const NO_SCRIPT_DEBUGGER = fixed(
  "ERR slotmesh has no script debugger; only SCRIPT DEBUG NO is supported",
);

// Lists. Sets and sorted sets also use some of these errors.
export const INDEX_OUT_OF_RANGE = fixed("ERR index out of range");
export const NOT_POSITIVE = fixed("ERR value is out of range, must be positive");
export const NUMKEYS_NOT_POSITIVE = fixed("ERR numkeys should be greater than 0");
export const COUNT_NOT_POSITIVE = fixed("ERR count should be greater than 0");
export const LPOS_RANK = fixed(
  "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
);
export const LPOS_COUNT = fixed("ERR COUNT can't be negative");
export const LPOS_MAXLEN = fixed("ERR MAXLEN can't be negative");

// Sorted sets.
export const ZADD_NX_XX = fixed("ERR XX and NX options at the same time are not compatible");
export const ZADD_NX_GT_LT = fixed("ERR GT, LT, and/or NX options at the same time are not compatible");
export const ZADD_INCR_PAIRS = fixed("ERR INCR option supports a single increment-element pair");
export const SCORE_NAN = fixed("ERR resulting score is not a number (NaN)");
export const SCORE_RANGE = fixed("ERR min or max is not a float");
export const LEX_RANGE = fixed("ERR min or max not valid string range item");
export const LIMIT_BY_RANK = fixed(
  "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX",
);
export const WEIGHT_NOT_FLOAT = fixed("ERR weight value is not a float");
export const WITHSCORES_BY_LEX = fixed(
  "ERR syntax error, WITHSCORES not supported in combination with BYLEX",
);

// Geospatial indexes.
export const GEO_UNIT = fixed("ERR unsupported unit provided. please use M, KM, FT, MI");
export const GEO_RADIUS = fixed("ERR need numeric radius");
export const GEO_RADIUS_NEGATIVE = fixed("ERR radius cannot be negative");
export const GEO_WIDTH = fixed("ERR need numeric width");
export const GEO_HEIGHT = fixed("ERR need numeric height");
export const GEO_BOX_NEGATIVE = fixed("ERR height or width cannot be negative");
export const GEO_MEMBER = fixed("ERR could not decode requested zset member");
export const GEO_COUNT = fixed("ERR COUNT must be > 0");
export const GEO_ANY = fixed("ERR the ANY argument requires COUNT argument");
export const GEO_VERTEX_COUNT = fixed("ERR invalid number of vertices");
export const GEO_VERTICES_MISSING = fixed("ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
export const GEO_POLYGON_COST = fixed(
  "ERR the polygon is too complex for this many members: use fewer vertices",
);
const GEO_WITH_CONFLICT = "is not compatible with WITHDIST, WITHHASH and WITHCOORD options";
export const GEO_SEARCH_STORE = fixed(`ERR GEOSEARCHSTORE ${GEO_WITH_CONFLICT}`);
export const GEO_RADIUS_STORE = fixed(`ERR STORE option in GEORADIUS ${GEO_WITH_CONFLICT}`);
/** @param command the command name as sent, one character per byte */
export const noCentre = (command: string): ReplyError =>
  fixed(`ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${command}`);
/** @param command the command name as sent, one character per byte */
export const noShape = (command: string): ReplyError =>
  fixed(`ERR exactly one of BYRADIUS and BYBOX can be specified for ${command}`);
export const invalidCoordinates = (longitude: string, latitude: string): ReplyError =>
  fixed(`ERR invalid longitude,latitude pair ${longitude},${latitude}`);

// Blocking commands.
export const NOT_A_TIMEOUT = fixed("ERR timeout is not an integer or out of range");
export const NEGATIVE_TIMEOUT = fixed("ERR timeout is negative");
export const TIMEOUT_OUT_OF_RANGE = fixed("ERR timeout is out of range");
export const NOT_A_TIME = fixed("ERR timeout is not a float or out of range");
export const UNBLOCKED = fixed("UNBLOCKED client unblocked via CLIENT UNBLOCK");
export const ROLE_CHANGED = fixed(
  "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)",
);

// DUMP and RESTORE.
export const BUSY_KEY = fixed("BUSYKEY Target key name already exists.");
export const INVALID_TTL = fixed("ERR Invalid TTL value, must be >= 0");
export const INVALID_IDLE = fixed("ERR Invalid IDLETIME value, must be >= 0");
export const INVALID_FREQUENCY = fixed("ERR Invalid FREQ value, must be >= 0 and <= 255");
export const PAYLOAD_DAMAGED = fixed("ERR Bad data format");
/** The start of RESTORE's error for a type that slotmesh lacks. The key and the type follow. */
export const UNSUPPORTED_PAYLOAD_PREFIX = "ERR cannot restore key ";

// MIGRATE.
export const MIGRATE_KEY_NOT_EMPTY = fixed(
  "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string",
);
export const CANNOT_CONNECT_TO_TARGET = fixed("IOERR error or timeout connecting to the client");
export const CANNOT_WRITE_TO_TARGET = fixed("IOERR error or timeout writing to target instance");
export const CANNOT_READ_FROM_TARGET = fixed("IOERR error or timeout reading to target instance");

// Transactions.
export const NESTED_MULTI = fixed("ERR MULTI calls can not be nested");
export const WATCH_INSIDE_MULTI = fixed("ERR WATCH inside MULTI is not allowed");
export const DISCARD_WITHOUT_MULTI = fixed("ERR DISCARD without MULTI");
export const EXEC_WITHOUT_MULTI = fixed("ERR EXEC without MULTI");
export const NOT_IN_TRANSACTION = fixed("ERR Command not allowed inside a transaction");
export const TRANSACTION_ABORTED = fixed("EXECABORT Transaction discarded because of previous errors.");

// COMMAND GETKEYS.
export const INVALID_COMMAND = fixed("ERR Invalid command specified");
export const COMMAND_WITHOUT_KEYS = fixed("ERR The command has no key arguments");
export const INVALID_ARGUMENT_COUNT = fixed("ERR Invalid number of arguments specified for command");
export const INVALID_ARGUMENTS = fixed("ERR Invalid arguments specified for command");

// Connections.
export const PROTOCOL_NOT_INTEGER = fixed("ERR Protocol version is not an integer or out of range");
export const NO_SUCH_PROTOCOL = fixed("NOPROTO unsupported protocol version");
export const CLIENT_ID_NOT_POSITIVE = fixed("ERR client-id should be greater than 0");
export const INVALID_PAUSE_MODE = fixed("ERR CLIENT PAUSE mode must be WRITE or ALL");
export const INVALID_UNBLOCK_REASON = fixed("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
export const WRONG_PASSWORD = fixed("WRONGPASS invalid username-password pair or user is disabled.");
export const NO_PASSWORD = fixed(
  "ERR AUTH <password> called without any password configured for the default user. " +
    "Are you sure your configuration is correct?",
);
export const HELLO_NO_AUTH = fixed(
  "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> " +
    "option can be used to authenticate the client and select the RESP protocol version at the same time",
);
export const BAD_CLIENT_NAME = fixed(
  "ERR Client names cannot contain spaces, newlines or special characters.",
);
export const BAD_CLIENT_ID = fixed("ERR Invalid client ID");
export const NO_SUCH_CLIENT = fixed("ERR No such client");
export const SSUBSCRIBE_IN_EXEC = fixed("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client");
export const MONITOR_IN_EXEC = fixed("ERR MONITOR isn't allowed for DENY BLOCKING client");

// CLIENT TRACKING.
export const ONE_REDIRECTION = fixed("ERR A client can only redirect to a single other client");
export const NO_REDIRECTION_TARGET = fixed("ERR The client ID you want redirect to does not exist");
export const PREFIX_NEEDS_BCAST = fixed("ERR PREFIX option requires BCAST mode to be enabled");
export const BCAST_SWITCH = fixed(
  "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with " +
    "a different mode.",
);
export const OPT_WITH_BCAST = fixed("ERR OPTIN and OPTOUT are not compatible with BCAST");
export const BOTH_OPTS = fixed("ERR You can't specify both OPTIN mode and OPTOUT mode");
export const OPT_SWITCH = fixed(
  "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with " +
    "a different mode.",
);
export const NOT_TRACKING = fixed(
  "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
);
export const YES_NEEDS_OPTIN = fixed(
  "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.",
);
export const NO_NEEDS_OPTOUT = fixed(
  "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.",
);

// Replication.
export const REPLICAOF_IN_CLUSTER = fixed("ERR REPLICAOF not allowed in cluster mode.");
export const REPLICAOF_IN_FAILOVER = fixed("ERR REPLICAOF not allowed while failing over.");
export const FAILOVER_IN_CLUSTER = fixed(
  "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.",
);
export const NO_FAILOVER = fixed("ERR No failover in progress.");
export const FAILOVER_IN_PROGRESS = fixed("ERR FAILOVER already in progress.");
export const FAILOVER_TIMEOUT = fixed("ERR FAILOVER timeout must be greater than 0");
export const FAILOVER_OF_REPLICA = fixed("ERR FAILOVER is not valid when server is a replica.");
export const FAILOVER_WITHOUT_REPLICAS = fixed("ERR FAILOVER requires connected replicas.");
export const FAILOVER_FORCE_NEEDS_TARGET = fixed(
  "ERR FAILOVER with force option requires both a timeout and target HOST and IP.",
);
export const FAILOVER_NOT_REPLICA = fixed("ERR FAILOVER target HOST and PORT is not a replica.");
export const FAILOVER_OFFLINE = fixed("ERR FAILOVER target replica is not online.");
export const PSYNC_FAILOVER_TO_MASTER = fixed("ERR PSYNC FAILOVER can't be sent to a master.");
export const PSYNC_FAILOVER_WRONG_REPLID = fixed("ERR PSYNC FAILOVER replid must match my replid.");
export const CLIENT_IS_REPLICA = fixed("ERR Command is not valid when client is a replica.");
export const INVALID_MASTER_PORT = fixed("ERR Invalid master port");
export const WAITAOF_ON_REPLICA = fixed(
  "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and " +
    "are not propagated.",
);
export const WAITAOF_WITHOUT_FILE = fixed(
  "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.",
);
export const WAIT_ON_REPLICA = fixed(
  "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured " +
    "to be writable (which is not the default) writes to replicas are just local and are not propagated.",
);
export const NOT_ADDRESS = fixed(
  "ERR REPLCONF ip-address provided by replica instance is not a valid address",
);

// Requests that are rejected because of the state of the node or the kind of client.
export const READ_ONLY_REPLICA = fixed("READONLY You can't write against a read only replica.");
export const SLOTS_KEEP_MOVING = fixed(
  "TRYAGAIN Slots keep changing their owner, so the command may not have covered every key exactly once",
);
export const repeatedKey = (slot: number): ReplyError =>
  new ReplyError(
    `TRYAGAIN Two masters have the same key of slot ${slot}, so the command would count it twice: finish that slot's migration`,
  );
export const FAILOVER_FOR_SCRIPT = fixed("TRYAGAIN A failover is in progress");
export const NO_REPLICAS = fixed("NOREPLICAS Not enough good replicas to write.");
export const MASTER_DOWN = fixed(
  "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
);
export const NOT_SYNCED = fixed(
  "MASTERDOWN This replica does not have its master's data yet. Retry after the full sync, or use the master.",
);
export const MISCONF = fixed(
  "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may " +
    "modify the data set are disabled, because this instance is configured to report errors during writes if RDB " +
    "snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.",
);
export const aofMisconf = (reason: string): ReplyError =>
  new ReplyError(`MISCONF Errors writing to the AOF file: ${reason}`);
export const bucketMisconf = (reason: string): ReplyError =>
  new ReplyError(`MISCONF Errors writing to the bucket: ${reason}`);
export const WAITBUCKET_WITHOUT_BUCKET = fixed("ERR This server has no bucket");
export const NOT_IN_STREAM = fixed("ERR Only write commands are accepted in a replication stream");
export const LOADING = fixed("LOADING Redis is loading the dataset in memory");
/**
 * The error that aborts a running snapshot. It is used when the dataset is flushed or replaced, and saving
 * the snapshot's remaining keys first would stall the server.
 */
export const SNAPSHOT_ABORTED = fixed("ERR the dataset was flushed before the snapshot was complete");

// Server administration and DEBUG.
export const NO_SHUTDOWN = fixed("ERR No shutdown in progress.");
export const DEBUG_DATABASE_OUT_OF_RANGE = fixed("ERR Out of range database");
export const NOT_SDS_STRING = fixed("ERR Not an sds encoded string.");
export const NO_HASHTABLE = fixed(
  "ERR The value stored at the specified key is not represented using an hash table",
);
export const NO_LISTPACK = fixed("ERR Not a listpack encoded object.");
export const NO_QUICKLIST = fixed("ERR Not a quicklist encoded object.");
export const EVICTION_OFF = fixed("ERR maxmemory-clients is disabled.");
export const SLOWLOG_COUNT = fixed("ERR count should be greater than or equal to -1");
export const NOT_PURGED = fixed(
  "ERR this platform cannot return engine memory to the operating system; free memory is reused instead",
);
export const SAVE_IN_PROGRESS = fixed("ERR Background save already in progress");
export const NO_SAVE_TO_CANCEL = fixed("ERR Background saving is currently not in progress or scheduled");
export const SAVE_FAILED = fixed("ERR");
export const REWRITE_IN_PROGRESS = fixed("ERR Background append only file rewriting already in progress");
export const REWRITE_FAILED = fixed(
  "ERR Can't execute an AOF background rewriting. Please check the server logs for more information.",
);
export const RELOAD_OPTIONS = fixed("ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.");
export const RELOAD_FAILED = fixed("ERR Error trying to load the RDB dump, check server logs.");

// Functions.
export const NO_LIBRARY_NAME = fixed("ERR library name argument was not given");
export const FUNCTION_POLICY = fixed(
  "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.",
);
export const FUNCTION_FLUSH_MODE = fixed("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
export const NO_FUNCTION_CODE = fixed("ERR Function code is missing");
export const NO_LIBRARY = fixed("ERR Library not found");
export const NO_FUNCTION = fixed("ERR Function not found");
export const BAD_KEY_COUNT = fixed("ERR Bad number of keys provided");
export const DAMAGED_FUNCTIONS = fixed("ERR Failed loading library payload");
export const FUNCTION_PRE_GA = fixed("ERR Pre-GA function format not supported");
export const NOT_A_FUNCTION = fixed("ERR given type is not a function");

// Cluster commands.
export const BAD_SLOT = fixed("ERR Invalid slot");
export const BAD_SLOT_OR_COUNT = fixed("ERR Invalid slot or number of keys");
export const NO_MIGRATIONS_ONGOING = fixed("ERR No migrations ongoing");
export const UNKNOWN_ARGUMENT = fixed("ERR unknown argument");
export const reversedSlots = (start: number, end: number): ReplyError =>
  fixed(`ERR Start slot number ${start} is greater than end slot number ${end}`);
export const UNKNOWN_SLOT_METRIC = fixed("ERR Unrecognized sort metric for ORDERBY.");
export const SLOT_LIMIT = fixed("ERR Limit has to lie in between 1 and 16384 (maximum number of slots).");
export const SEVERAL_FILTERS = fixed("ERR Multiple filters of the same type are disallowed.");

// Errors that quote part of the request.
/** @param command the full command name in upper case, such as `CLUSTER MIGRATESLOTS` */
export const cannotBlockInExec = (command: string): ReplyError =>
  fixed(
    `ERR ${command} waits for another server, so it cannot run inside a transaction: send it outside of MULTI`,
  );
/** Returns the error for an EXEC that was itself rejected, which also discards the transaction. */
export const abortedBy = ({ message }: ReplyError): ReplyError =>
  fixed(`EXECABORT Transaction discarded because of: ${message.replace(/^ERR /, "")}`);
/** @param command the full command name, such as `get` or `client|kill` */
export const wrongArgumentCount = (command: string): ReplyError =>
  fixed(`ERR wrong number of arguments for '${command}' command`);
/** @param command the full command name */
export const noInputKeys = (command: string): ReplyError =>
  fixed(`ERR at least 1 input key is needed for '${command}' command`);
/**
 * Returns the error for an unknown subcommand, or for a subcommand with the wrong number of arguments.
 * @param subcommand the subcommand as sent, one character per byte
 */
export const subcommandSyntaxError = (container: string, subcommand: string): ReplyError =>
  fixed(`ERR unknown subcommand or wrong number of arguments for '${subcommand}'. Try ${container} HELP.`);
/** @param command the full command name, such as `setex` */
export const unknownArgument = (argument: string): ReplyError =>
  fixed(`ERR unknown argument: ${argument.replace(/(?<![\r\n])[\r\n]+$/, "")}`);
export const invalidExpireTime = (command: string): ReplyError =>
  fixed(`ERR invalid expire time in '${command}' command`);
/**
 * @param option the option as sent, one character per byte. It is quoted up to the first NUL byte, without
 * trailing line breaks.
 */
export const unsupportedOption = (option: string): ReplyError =>
  fixed(`ERR Unsupported option ${option.replace(/\0[^]*$/, "").replace(/[\r\n]+$/, "")}`);
/**
 * @param subcommand the subcommand as sent, one character per byte. It is quoted up to the first NUL byte.
 */
export const unknownPfdebug = (subcommand: string): ReplyError =>
  fixed(`ERR Unknown PFDEBUG subcommand '${subcommand.replace(/\0[^]*$/, "")}'`);
export const outOfRange = (min: number, max: number): ReplyError =>
  fixed(`ERR value is out of range, value must between ${min} and ${max}`);

/** Truncates a latin1 string at the first NUL byte, like a C string. */
export const upToZero = (text: string): string => text.replace(/\0[^]*$/, "");

export const unknownSugaddOption = (option: string): ReplyError =>
  fixed(`Unknown argument \`${upToZero(option)}\``);
export const unknownSuggetOption = (option: string): ReplyError =>
  fixed(`Unrecognized argument: ${upToZero(option)}`);

export const subscribedModeError = (name: string): ReplyError =>
  new ReplyError(
    `ERR Can't execute '${name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context`,
  );

/**
 * Removes the arguments that a server quotes in its error for an unknown command. They can be values, or the password
 * on a server that has renamed AUTH.
 */
export const withoutArguments = (error: string): string => error.replace(/, with args beginning with.*/s, "");
