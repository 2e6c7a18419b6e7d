// The replies that depend on the `compat-version` directive. docs/developers/compatibility.md is generated
// from the table in this file, and a test runs each row's example against slotmesh, Redis 7.0 and Redis 8.8.

/** A value of the `compat-version` directive. */
export type CompatVersion = "7.0" | "8";

/** The server version that HELLO, INFO and scripts report. */
export const REDIS_VERSIONS: Readonly<Record<CompatVersion, string>> = { "7.0": "7.0.15", "8": "8.8.0" };

/**
 * A reply that Redis 8 changed. `v7` and `v8` are excerpts of the example's last reply, in which spaces
 * separate the elements and a null is `(nil)`. An empty excerpt means that the reply lacks the other excerpt.
 */
export interface Difference {
  /** Markdown. */
  readonly what: string;
  /** Inline requests for an empty server, separated by "; ". Without them, the row needs a test of its own. */
  readonly example?: string;
  readonly v7: string;
  readonly v8: string;
  /** True if the example needs cluster mode. */
  readonly inCluster?: true;
}

/** The differences, by their heading in the documentation. */
export const DIFFERENCES = {
  Numbers: [
    {
      what: "Scores and other doubles have fewer digits",
      example: "ZINCRBY z 3.3 m",
      v7: "3.2999999999999998",
      v8: "3.3",
    },
    {
      what: "Whole numbers up to 2^62 have no exponent",
      example: "ZINCRBY z 1e18 m",
      v7: "1e+18",
      v8: "1000000000000000000",
    },
    {
      what: "Numbers that a script passes to a command or returns as `double`",
      example: "EVAL \"return redis.call('ECHO', 3.3)\" 0",
      v7: "3.2999999999999998",
      v8: "3.3",
    },
    {
      what: "Negative zero that a script passes to a command",
      example: `EVAL "return redis.call('ECHO', tonumber('-0'))" 0`,
      v7: "-0",
      v8: "0",
    },
    {
      what: "`DEBUG DIGEST` hashes the text of scores",
      example: "ZADD z 3.3 m; DEBUG DIGEST-VALUE z",
      v7: "69c90333b328",
      v8: "9f000126addf",
    },
    {
      what: "Coordinates in `GEOPOS` and `WITHCOORD`",
      example: "GEOADD g 1 1 m; GEOPOS g m",
      v7: "0.99999994039535522 0.99999945914297683",
      v8: "0.9999999403953552 0.9999994591429768",
    },
  ],
  "Keys and strings": [
    {
      what: "`OBJECT REFCOUNT` and `DEBUG OBJECT` of a small integer",
      example: "SET k 5; OBJECT REFCOUNT k",
      v7: "2147483647",
      v8: "1",
    },
    {
      what: "`COPY` to another database in cluster mode",
      example: "COPY k k DB 1",
      v7: "ERR Copying to another database",
      v8: "ERR DB index is out of range",
      inCluster: true,
    },
    {
      what: "`OBJECT ENCODING` of a short string that has over 41 bytes with its key",
      example: "SET k 01234567890123456789012345678901234567890; OBJECT ENCODING k",
      v7: "embstr",
      v8: "raw",
    },
    {
      what: "`SET` with a past expiry time deletes the key at once, with a `del` event",
      example: "MULTI; SET k v PXAT 1; DBSIZE; EXEC",
      v7: "OK 1",
      v8: "OK 0",
    },
    {
      what: "`BITCOUNT` and `BITPOS` validate the range before they look up the key",
      example: "BITPOS missing 1 x",
      v7: "-1",
      v8: "ERR value is not an integer",
    },
  ],
  Collections: [
    {
      what: "-2^63 as the count of `LREM` or the rank of `LPOS`",
      example: "LPOS k a RANK -9223372036854775808",
      v7: "(nil)",
      v8: "ERR value is out of range",
    },
    {
      what: "Encoding after an `HSET` that exceeds `hash-max-listpack-entries` only by duplicate fields",
      example:
        "CONFIG SET hash-max-listpack-entries 1; HSET h a 1 a 2; CONFIG SET hash-max-listpack-entries 512; OBJECT ENCODING h",
      v7: "listpack",
      v8: "hashtable",
    },
    {
      what: "The encoding of a small set of strings",
      example: "SADD k a; OBJECT ENCODING k",
      v7: "hashtable",
      v8: "listpack",
    },
    {
      what: "The encoding of a small list",
      example: "RPUSH k a; OBJECT ENCODING k",
      v7: "quicklist",
      v8: "listpack",
    },
    {
      what: "`DEBUG OBJECT` of a small list",
      example: "RPUSH k a; DEBUG OBJECT k",
      v7: "ql_nodes:1",
      v8: "",
    },
    {
      what: "The encoding after `SADD` or `ZADD` with more arguments than the compact encoding has room for",
      v7: "by the number of members",
      v8: "hashtable, skiplist",
    },
    {
      what: "The encoding after `SPOP` leaves a few integers of a hashtable",
      v7: "intset",
      v8: "listpack",
    },
    {
      what: "A blocked pop when a `STORE` command overwrites a stream",
      v7: "served if any client waits for a stream",
      v8: "served if XREADGROUP waits for the key",
    },
    {
      what: "A blocked pop when several of its keys have changed",
      v7: "uses the key that became ready",
      v8: "checks all keys in order",
    },
    {
      what: "A negative or empty cursor in the `SCAN` commands",
      example: "SSCAN k -1",
      v7: "0",
      v8: "ERR invalid cursor",
    },
    {
      what: "A cursor with leading white space",
      example: 'SCAN " 0"',
      v7: "ERR invalid cursor",
      v8: "0",
    },
    {
      what: "`NOVALUES` outside `HSCAN`",
      example: "SCAN 0 NOVALUES",
      v7: "ERR syntax error",
      v8: "ERR NOVALUES option",
    },
    {
      what: "`ZRANK` and `ZREVRANK` with an unknown option",
      example: "ZRANK k a x",
      v7: "ERR wrong number of arguments",
      v8: "ERR syntax error",
    },
    {
      what: "A `SORT` weight that is empty, or has leading white space or a NUL byte",
      example: 'RPUSH k " 1"; SORT k',
      v7: "1",
      v8: "ERR One or more scores",
    },
    {
      what: "A subnormal `SORT` weight",
      example: "RPUSH k 1e-320; SORT k",
      v7: "ERR One or more scores",
      v8: "1e-320",
    },
    {
      what: "`SORT` in a cluster with `GET #` or a pattern in the key's slot",
      example: "RPUSH k 42; SORT k BY {k}*",
      v7: "ERR BY option",
      v8: "42",
      inCluster: true,
    },
  ],
  Streams: [
    {
      what: "Six idempotence fields in `XINFO STREAM`",
      example: "XADD s 1 a b; XGROUP CREATE s g 0; XINFO STREAM s",
      v7: "",
      v8: "idmp-duration 100",
    },
    {
      what: "`nacked-count` and `active-time` in `XINFO STREAM FULL`",
      example: "XADD s 1 a b; XGROUP CREATE s g 0; XINFO STREAM s FULL",
      v7: "",
      v8: "nacked-count 0",
    },
    {
      what: "`inactive` in `XINFO CONSUMERS`",
      example: "XADD s 1 a b; XGROUP CREATE s g 0; XGROUP CREATECONSUMER s g c; XINFO CONSUMERS s g",
      v7: "",
      v8: "inactive -1",
    },
    {
      what: "A read or claim without a result creates the consumer and sets its seen time",
      example: "XADD s 1 a b; XGROUP CREATE s g 0; XCLAIM s g c 0 9; XINFO GROUPS s",
      v7: "consumers 0",
      v8: "consumers 1",
    },
    {
      what: "`lag` and `entries-read` after unread entries were removed",
      example:
        "XADD s 1 a b; XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >; XADD s MAXLEN 0 2 a b; XINFO GROUPS s",
      v7: "lag 1",
      v8: "lag 0",
    },
    {
      what: "`ENTRIESREAD` is limited to the number of entries added",
      example: "XADD s 1 a b; XGROUP CREATE s g 0; XGROUP SETID s g 0 ENTRIESREAD 5; XINFO GROUPS s",
      v7: "entries-read 5",
      v8: "entries-read 1",
    },
    {
      what: "A delivery count stops at 2^63 - 1",
      example:
        "XADD s 1 a b; XGROUP CREATE s g 0; XCLAIM s g c 0 1 FORCE RETRYCOUNT 9223372036854775807; XCLAIM s g c 0 1; XPENDING s g - + 1",
      v7: "-922337203685477",
      v8: "",
    },
    {
      what: "`XSETID` below a deleted ID",
      example: "XADD s 2 a b; XDEL s 2; XSETID s 1",
      v7: "OK",
      v8: "ERR The ID specified in XSETID is smaller",
    },
    {
      what: "A `BLOCK` timeout that overflows",
      example: "XADD s 1 a b; XREAD BLOCK 9223372036854775807 STREAMS s 0",
      v7: "1-0",
      v8: "ERR timeout is out of range",
    },
    {
      what: "`CLAIM` in `XREAD`",
      example: "XREAD CLAIM 1 STREAMS s 0",
      v7: "ERR syntax error",
      v8: "ERR The CLAIM option is only supported",
    },
    {
      what: "`+` in `XREADGROUP`",
      example: "XADD s 1 a b; XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s +",
      v7: "ERR Invalid stream ID",
      v8: "ERR The + ID is meaningless",
    },
    {
      what: "`XREADGROUP` with a missing ID",
      example: "XREADGROUP GROUP g c STREAMS s t >",
      v7: "ERR Unbalanced XREAD",
      v8: "ERR Unbalanced 'xreadgroup'",
    },
    {
      what: "A blocked `XREAD` or `XREADGROUP` that is woken",
      v7: "reads the stream that became ready",
      v8: "runs the whole request again",
    },
    {
      what: "The RDB version of files and payloads with consumers",
      v7: "10",
      v8: "11, which stores active times",
    },
  ],
  Server: [
    {
      what: "`INFO` has more fields, such as `pubsub_clients`, `evicted_scripts` and `acl_access_denied_auth`",
      example: "INFO clients",
      v7: "",
      v8: "total_blocking_keys_on_nokey:0",
    },
    {
      what: "`MEMORY STATS` has more fields",
      example: "MEMORY STATS",
      v7: "",
      v8: "allocator.muzzy",
    },
    {
      what: "Arguments in `COMMAND DOCS` have a `display_text`",
      example: "COMMAND DOCS GET",
      v7: "",
      v8: "display_text",
    },
    {
      what: "`INFO keyspace` counts the hashes that have expiring fields",
      example: "SET k v; INFO keyspace",
      v7: "",
      v8: "subexpiry=0",
    },
    {
      what: "The version in `INFO`, `HELLO` and `redis.REDIS_VERSION`",
      example: "INFO server",
      v7: "redis_version:7.0.15",
      v8: "redis_version:8.8.0",
    },
    {
      what: "`CONFIG GET` patterns match newer directives; a full name always works",
      example: "CONFIG GET set-max-*",
      v7: "",
      v8: "set-max-listpack-entries",
    },
    {
      what: "An unknown command without arguments",
      example: "NOSUCH",
      v7: "with args beginning with:",
      v8: "",
    },
    {
      what: "A timeout whose deadline overflows 64 bits",
      example: "BLPOP k 1e16",
      v7: "ERR timeout is negative",
      v8: "ERR timeout is out of range",
    },
  ],
  "Connections, ACL and scripts": [
    {
      what: "The scripts of `EVAL` that stay cached",
      v7: "up to lua-memory-limit",
      v8: "500",
    },
    {
      what: "`TIME` inside a script",
      v7: "advances",
      v8: "is constant until the script is busy",
    },
    {
      what: "The time for keys' TTLs and for streams inside a long script",
      v7: "advances",
      v8: "is constant",
    },
    {
      what: "User names of `ACL GETUSER` and `ACL DELUSER` in the slow log",
      v7: "name",
      v8: "(redacted)",
    },
    {
      what: "A Pub/Sub message that the subscriber's own request causes",
      v7: "message, reply",
      v8: "reply, message",
    },
    {
      what: "The keys that `CLIENT TRACKING` records for a script",
      v7: "declared keys",
      v8: "keys read",
    },
    {
      what: "A read after `MULTI` while memory is full",
      v7: "OOM",
      v8: "QUEUED",
    },
    {
      what: "Subscribing while memory is full",
      v7: "subscribe",
      v8: "OOM",
    },
    {
      what: "Clients of a user that still exists after `ACL LOAD`",
      v7: "disconnected",
      v8: "connected",
    },
    {
      what: "The client address of a script's command in `SLOWLOG GET`",
      v7: "?:0",
      v8: "",
    },
    {
      what: "`CLIENT LIST` and `CLIENT INFO` have more fields, such as `watch`, `tot-net-in` and `tot-cmds`",
      example: "CLIENT INFO",
      v7: "multi=-1 qbuf",
      v8: "multi=-1 watch=0",
    },
    {
      what: "`CLIENT KILL` with an invalid `MAXAGE`",
      example: "CLIENT KILL MAXAGE 0",
      v7: "ERR syntax error",
      v8: "ERR maxage should be greater than 0",
    },
    {
      what: "`HELLO` lists the built-in modules; `MODULE LIST` and `INFO` always do",
      v7: "",
      v8: "ReJSON, bf, search and the others",
    },
    {
      what: "A failed `HELLO` applies none of its options",
      example: "HELLO 2 SETNAME app x; CLIENT GETNAME",
      v7: "app",
      v8: "(nil)",
    },
    {
      what: "Command rules are listed and saved as written",
      example: "ACL SETUSER u reset on nopass +get -get; ACL GETUSER u",
      v7: "-@all keys",
      v8: "-@all -get",
    },
    {
      what: "Users have the flag `sanitize-payload` by default",
      example: "ACL GETUSER default",
      v7: "",
      v8: "sanitize-payload",
    },
    {
      what: "A denied command, key or channel",
      example: "ACL SETUSER u reset on nopass; AUTH u x; GET k",
      v7: "NOPERM this user has",
      v8: "NOPERM User u has",
    },
    {
      what: "A denied call in a script",
      example: "ACL SETUSER u reset on nopass +eval; AUTH u x; EVAL \"redis.call('ping')\" 0",
      v7: "ERR The user executing the script",
      v8: "ERR ACL failure in script",
    },
    {
      what: "`ACL DRYRUN` names the user",
      example: "ACL SETUSER u reset on nopass; ACL DRYRUN u PING",
      v7: "This user has",
      v8: "User u has",
    },
    {
      what: "`ACL LOG` entries have an ID and timestamps",
      example: "ACL SETUSER u reset on nopass +acl; AUTH u x; PING; ACL LOG 1",
      v7: "",
      v8: "entry-id",
    },
    {
      what: "Scripts may call blocking commands and `WAIT`, which return at once",
      example: "EVAL \"return redis.call('blpop', 'k', 0)\" 0",
      v7: "not allowed from script",
      v8: "(nil)",
    },
    {
      what: "`redis.acl_check_cmd` checks the number of arguments",
      example: "EVAL \"return redis.acl_check_cmd('echo')\" 0",
      v7: "",
      v8: "Wrong number of args",
    },
    {
      what: "A script that accesses keys which the node cannot serve gets the reason",
      example: "EVAL \"redis.call('mget', 'a', 'b')\" 0",
      v7: "non local key",
      v8: "don't hash to the same slot",
      inCluster: true,
    },
  ],
  Cluster: [
    {
      what: "`CLUSTER INFO` has fields for atomic slot migrations",
      example: "CLUSTER INFO",
      v7: "",
      v8: "cluster_slot_migration_active_tasks:0",
      inCluster: true,
    },
    {
      what: "A master in `CLUSTER SHARDS` after it has failed and been replaced",
      v7: "separate shard",
      v8: "former shard",
    },
    {
      what: "`SPUBLISH` in a transaction, on a replica or in a migrating slot",
      v7: "redirected",
      v8: "served",
    },
  ],
  // Handlers throw the 7.0 error. In these rows, `v7` is the start of its text, which `errorText` replaces.
  "Reworded errors": [
    {
      what: "`XREAD` with a missing ID",
      example: "XREAD STREAMS s t 0",
      v7: "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$'",
      v8: "ERR Unbalanced 'xread' list of streams: for each stream key an ID, '+', or '$'",
    },
    {
      what: "`SORT … BY` with a pattern outside the key's slot",
      example: "SORT k BY *",
      v7: "ERR BY option of SORT denied in Cluster mode.",
      v8: "ERR BY option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.",
      inCluster: true,
    },
    {
      what: "`SORT … GET` with a pattern outside the key's slot",
      example: "SORT k GET *",
      v7: "ERR GET option of SORT denied in Cluster mode.",
      v8: "ERR GET option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.",
      inCluster: true,
    },
    {
      what: "`redis.log` with an invalid level",
      example: 'EVAL "redis.log(9, 1)" 0',
      v7: "ERR Invalid debug level",
      v8: "ERR Invalid log level",
    },
    {
      what: "`redis.set_repl` without an argument",
      example: 'EVAL "redis.set_repl()" 0',
      v7: "ERR redis.set_repl() requires two arguments",
      v8: "ERR redis.set_repl() requires one argument",
    },
    {
      what: "`CLUSTER MEET` with an invalid bus port",
      example: "CLUSTER MEET 127.0.0.1 1 x",
      v7: "ERR Invalid TCP bus port",
      v8: "ERR Invalid bus port",
      inCluster: true,
    },
    {
      what: "`CLUSTER MEET` with an invalid port",
      example: "CLUSTER MEET 127.0.0.1 x",
      v7: "ERR Invalid TCP base port",
      v8: "ERR Invalid base port",
      inCluster: true,
    },
  ],
} satisfies Record<string, readonly Difference[]>;

/** Returns the text of an error reply in the wording of `version`, given its text in Redis 7.0. */
export function errorText(text: string, version: CompatVersion): string {
  if (version === "7.0") return text;
  const row = DIFFERENCES["Reworded errors"].find(({ v7 }) => text.startsWith(v7));
  return row === undefined ? text : row.v8 + text.slice(row.v7.length);
}
