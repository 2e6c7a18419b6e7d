// The table of configuration directives. Startup, CONFIG GET, SET and REWRITE, the typed accessors and
// docs/operators/configuration.md derive from it. The descriptions are in descriptions.ts.
//
// The defaults are those of Redis 7.0.15, except for `bind` (loopback, as in Redis's sample redis.conf),
// `cluster-enabled` (yes), `activedefrag` (yes) and `active-defrag-ignore-bytes` (lower, so that unused
// memory is freed).
import { MAX_SECRETS } from "../cluster/bus/signed/connection.ts";
import { ADDRESS_LENGTH, hasAddressCharacters } from "../cluster/packet-validation.ts";
import { canSetProcessTitle } from "../io/process.ts";
import {
  type Directive,
  type Options,
  row,
  START,
  UNSUPPORTED_START,
  IGNORED,
  IGNORED_START,
  HIDDEN_IGNORED,
  alias,
  hiddenAlias,
  yes,
  no,
  count,
  port,
  emptyString,
} from "./directive.ts";
import {
  fraction,
  INT_MAX,
  LONG_MAX,
  address,
  anyBytes,
  choice,
  choices,
  fileName,
  extendedChoice,
  integer,
  list,
  magnitude,
  memory,
  string,
  withSubstitute,
  soleValue,
} from "./kinds.ts";
import {
  databaseNumbers,
  eventClasses,
  oomScores,
  outputLimits,
  percentiles,
  savePoints,
  slotCounts,
} from "./lists.ts";
import { NO_OTHER_VERSION } from "../resp/redis-version.ts";
import { compactionPolicy } from "./compaction-policy.ts";
import { PEER_DIRECTIVES } from "./peer-directives.ts";
import { validateTitleTemplate } from "./title-template.ts";
import { DUPLICATE_POLICIES, MAX_CHUNK_BYTES, MIN_CHUNK_BYTES } from "../engine/series/model.ts";
import { isIpv4, isIpv6 } from "../cluster/ip-address.ts";

/** Some runtimes cannot set the process title. */
const TITLE: Options = { supported: canSetProcessTitle ? true : "ignored" };

const BUCKET: Options = { ...START, hidden: "row" };

const signals = choices(
  ["default", "save", "nosave", "now", "force"],
  (words) =>
    words.includes("save") && words.includes("nosave")
      ? "shutdown options SAVE and NOSAVE can't be used simultaneously"
      : undefined,
  ["safe", "failover"],
);

const bytewiseLocale = withSubstitute(string(), (name) =>
  /^(|POSIX|C|C\.utf-?8)$/i.test(name) ? undefined : "C",
);

const databaseCount = (max: number) =>
  withSubstitute(integer(1, INT_MAX), (wanted) => (wanted > max ? String(max) : undefined));

const hostname = string((word) => {
  if (word.length > 255) return "Hostnames must be less than 256 characters";
  return /^[A-Za-z0-9.-]*$/.test(word)
    ? undefined
    : "Hostnames may only contain alphanumeric characters, hyphens or dots";
});

/**
 * An announced IP address or hostname. It becomes a word in nodes.conf, CLUSTER NODES or INFO, so it must not
 * contain a comma, a space or a quote.
 * @param maxLength the size of the field in the message that carries the address
 */
const announcedAddress = (maxLength: number) =>
  string((word) => {
    if (word.length > maxLength) return `Addresses must be less than ${maxLength + 1} characters`;
    return hasAddressCharacters(word)
      ? undefined
      : "Addresses may only contain alphanumeric characters, hyphens, underscores, dots, colons or percent signs";
  });

const ipv4 = string((word) => (word === "" || isIpv4(word) ? undefined : "Invalid IPv4 address"));
const ipv6 = string((word) => (word === "" || isIpv6(word) ? undefined : "Invalid IPv6 address"));

/** A Valkey peer writes the zone to its nodes.conf without escaping. */
const zoneName = withSubstitute(string(), (name) => (/^[\w./:-]{0,255}$/.test(name) ? undefined : ""));

const baseName = (option: string, what = "filename", mayBeEmpty = false) =>
  fileName((word) => {
    if (word === "" && !mayBeEmpty) return `${option} can't be empty`;
    return /[/\\]|^\.\.?$/.test(word) ? `${option} can't be a path, just a ${what}` : undefined;
  });

const guarded = (): Directive<"no" | "yes" | "local"> => row(choice("no", "yes", "local"), "no", START);

const network = {
  bind: row(list(16, "Too many bind addresses specified."), ["127.0.0.1", "-::1"]),
  "bind-source-addr": emptyString(),
  port: port(6379),
  /** slotmesh only: serves INFO as Prometheus metrics. 0 = disabled. */
  "metrics-port": port(0),
  "tcp-backlog": count(511, 0, INT_MAX, START),
  "tcp-keepalive": count(300, 0, INT_MAX),
  timeout: count(0, 0, INT_MAX),
  unixsocket: row(fileName(), "", START),
  unixsocketperm: row(integer(0, 0o777, { octal: true }), "0", START),
  /** From Valkey 8. */
  unixsocketgroup: emptyString({ ...START, hidden: "row" }),
  "socket-mark-id": count(0, 0, 4294967295, UNSUPPORTED_START),
  "protected-mode": yes(),
  maxclients: count(10000, 1, 4294967295),
  requirepass: row(anyBytes(), ""),
  /** slotmesh only. */
  "sentinel-signed-hellos": yes(START),
  "proto-max-bulk-len": row(memory({ min: 1048576 }), "512mb"),
  "client-query-buffer-limit": row(memory({ min: 1048576 }), "1gb"),
  "client-output-buffer-limit": row(
    outputLimits,
    "normal 0 0 0 replica 268435456 67108864 60 pubsub 33554432 8388608 60".split(" "),
  ),
  "maxmemory-clients": row(memory({ percent: true }), "0", { memoryDivisor: 4 }),
};

const general = {
  daemonize: no(START),
  supervised: row(choice("upstart", "systemd", "auto", "no"), "no", START),
  pidfile: row(fileName(), "", START),
  loglevel: row(choice("debug", "verbose", "notice", "warning", "nothing"), "notice"),
  logfile: row(fileName(), "", START),
  /** From Valkey 8.1, which lacks `json`. */
  "log-format": row(choice("legacy", "logfmt", "json"), "legacy"),
  /** From Valkey 8.1. */
  "log-timestamp-format": row(choice("legacy", "iso8601", "milliseconds"), "legacy"),
  "syslog-enabled": no(IGNORED_START),
  "syslog-ident": row(string(), "redis", IGNORED_START),
  "syslog-facility": row(
    choice("user", "local0", "local1", "local2", "local3", "local4", "local5", "local6", "local7"),
    "local0",
    IGNORED_START,
  ),
  databases: row(databaseCount(16), "16", START),
  dir: row(fileName(), ".", { change: "protected", watched: true }),
  "always-show-logo": no(IGNORED_START),
  "set-proc-title": yes({ ...START, ...TITLE }),
  "proc-title-template": row(string(validateTitleTemplate), "{title} {listen-addr} {server-mode}", TITLE),
  "warm-up": yes(START),
  "crash-log-enabled": yes(),
  "crash-memcheck-enabled": yes(IGNORED),
  "enable-protected-configs": guarded(),
  "enable-debug-command": guarded(),
  "enable-module-command": row(choice("no", "yes", "local"), "no", IGNORED_START),
  "shutdown-timeout": count(10, 0, INT_MAX),
  "shutdown-on-sigint": row(signals, "default"),
  "shutdown-on-sigterm": row(signals, "default"),
  "ignore-warnings": emptyString(IGNORED),
  "use-exit-on-panic": no(HIDDEN_IGNORED),
  "watchdog-period": count(0, 0, INT_MAX, HIDDEN_IGNORED),
  "disable-thp": yes(IGNORED_START),
  "oom-score-adj": row(choice("no", "yes", "relative", "absolute"), "no", IGNORED),
  "oom-score-adj-values": row(oomScores, ["0", "200", "800"], IGNORED),
  "io-threads": count(1, 1, 256, IGNORED_START),
  "io-threads-do-reads": no(IGNORED_START),
  server_cpulist: emptyString({ ...IGNORED_START, ...hiddenAlias("server-cpulist") }),
  bio_cpulist: emptyString({ ...IGNORED_START, ...hiddenAlias("bio-cpulist") }),
  aof_rewrite_cpulist: emptyString({ ...IGNORED_START, ...hiddenAlias("aof-rewrite-cpulist") }),
  bgsave_cpulist: emptyString({ ...IGNORED_START, ...hiddenAlias("bgsave-cpulist") }),
  "jemalloc-bg-thread": yes(IGNORED),
  "locale-collate": row(bytewiseLocale, "", { hidden: "row" }),
  "availability-zone": row(zoneName, "", { hidden: "row" }),
};

const keyspace = {
  maxmemory: row(memory({ max: 2n ** 64n - 1n }), "0"),
  "memory-ceiling": row(memory({ min: 2 ** 24, max: 2 ** 32 }), "4gb", { ...START, hidden: "row" }),
  "maxmemory-policy": row(
    choice(
      "volatile-lru",
      "volatile-lfu",
      "volatile-random",
      "volatile-ttl",
      "volatile-lrm",
      "allkeys-lru",
      "allkeys-lfu",
      "allkeys-random",
      "allkeys-lrm",
      "noeviction",
    ),
    "noeviction",
  ),
  /** slotmesh only. */
  "maxmemory-exempt-databases": row(databaseNumbers, "", { hidden: "row" }),
  "maxmemory-samples": count(5, 1, INT_MAX),
  "maxmemory-eviction-tenacity": count(10, 0, 100),
  "lfu-log-factor": count(10, 0, INT_MAX),
  "lfu-decay-time": count(1, 0, INT_MAX),
  hz: row(integer(0, INT_MAX, { clamp: [1, 500] }), "10"),
  "dynamic-hz": yes(IGNORED),
  activerehashing: yes(IGNORED),
  "active-expire-effort": count(1, 1, 10),
  "lazyexpire-nested-arbitrary-keys": yes({ hidden: "row" }),
  // Large values are always freed incrementally, regardless of these five and `replica-lazy-flush`.
  "lazyfree-lazy-eviction": no(),
  "lazyfree-lazy-expire": no(),
  "lazyfree-lazy-server-del": no(),
  "lazyfree-lazy-user-del": no(),
  "lazyfree-lazy-user-flush": no(),
  "notify-keyspace-events": row(eventClasses, ""),
  activedefrag: yes(),
  "active-defrag-cycle-min": count(1, 1, 99),
  "active-defrag-cycle-max": count(25, 1, 99),
  "active-defrag-ignore-bytes": row(memory({ min: 1 }), "8mb"),
  "active-defrag-max-scan-fields": count(1000, 1, LONG_MAX, IGNORED),
  "active-defrag-threshold-lower": count(10, 0, 1000),
  "active-defrag-threshold-upper": count(100, 0, 1000),
  "bf-error-rate": row(fraction(0.25), "0.01", { hidden: "row" }),
  "bf-expansion-factor": count(2, 0, 32768, { hidden: "row" }),
  "bf-initial-size": count(100, 1, 2 ** 30, { hidden: "row" }),
  "cf-bucket-size": count(2, 1, 255, { hidden: "row" }),
  "cf-expansion-factor": count(1, 0, 32768, { hidden: "row" }),
  "cf-initial-size": count(1024, 2, 2 ** 30, { hidden: "row" }),
  "cf-max-expansions": count(32, 1, 65536, { hidden: "row" }),
  "cf-max-iterations": count(20, 1, 65535, { hidden: "row" }),
  "hash-max-listpack-entries": count(512, 0, LONG_MAX, alias("hash-max-ziplist-entries")),
  "hash-max-listpack-value": row(memory(), "64", alias("hash-max-ziplist-value")),
  "hll-sparse-max-bytes": row(memory(), "3000"),
  "list-compress-depth": count(0, 0, INT_MAX),
  "list-max-listpack-size": count(-2, -INT_MAX - 1, INT_MAX, alias("list-max-ziplist-size")),
  "search-default-dialect": count(1, 1, 4, { hidden: "row" }),
  "search-timeout": count(5000, 0, INT_MAX, { hidden: "row" }),
  "set-max-intset-entries": count(512, 0, LONG_MAX),
  "set-max-listpack-entries": count(128, 0, LONG_MAX, { hidden: "row" }),
  "set-max-listpack-value": count(64, 0, LONG_MAX, { hidden: "row" }),
  "stream-idmp-duration": count(100, 1, 86400, { hidden: "row" }),
  "stream-idmp-maxsize": count(100, 1, 10000, { hidden: "row" }),
  "stream-node-max-bytes": row(memory(), "4096"),
  "stream-node-max-entries": count(100, 0, LONG_MAX),
  "ts-chunk-size-bytes": row(integer(MIN_CHUNK_BYTES, MAX_CHUNK_BYTES, { multipleOf: 8 }), "4096", {
    hidden: "row",
  }),
  "ts-compaction-policy": row(compactionPolicy(), "", { hidden: "row" }),
  "ts-duplicate-policy": row(choice(...DUPLICATE_POLICIES), "block", { hidden: "row" }),
  "ts-encoding": row(choice("compressed", "uncompressed"), "compressed", { hidden: "row" }),
  "ts-ignore-max-time-diff": count(0, 0, LONG_MAX, { hidden: "row" }),
  "ts-ignore-max-val-diff": row(magnitude(), "0", { hidden: "row" }),
  "ts-retention-policy": count(0, 0, LONG_MAX, { hidden: "row" }),
  "zset-max-listpack-entries": count(128, 0, LONG_MAX, alias("zset-max-ziplist-entries")),
  "zset-max-listpack-value": row(memory(), "64", alias("zset-max-ziplist-value")),
  /** slotmesh only. */
  "compat-version": row(soleValue("8", NO_OTHER_VERSION), "8", HIDDEN_IGNORED),
  /** Payloads are always fully validated. */
  "sanitize-dump-payload": row(choice("no", "yes", "clients"), "no"),
};

const monitoring = {
  "slowlog-log-slower-than": count(10000, -1, LONG_MAX, hiddenAlias("commandlog-execution-slower-than")),
  "slowlog-max-len": count(128, 0, LONG_MAX, hiddenAlias("commandlog-slow-execution-max-len")),
  "slowlog-entry-max-argc": count(32, 2, INT_MAX),
  "slowlog-entry-max-string-len": count(128, 1, LONG_MAX),
  "commandlog-request-larger-than": count(1048576, -1, LONG_MAX),
  "commandlog-large-request-max-len": count(128, 0, LONG_MAX),
  "commandlog-reply-larger-than": count(1048576, -1, LONG_MAX),
  "commandlog-large-reply-max-len": count(128, 0, LONG_MAX),
  "latency-monitor-threshold": count(0, 0, LONG_MAX),
  "latency-tracking": yes(),
  "latency-tracking-info-percentiles": row(percentiles, ["50", "99", "99.9"]),
  "tracking-table-max-keys": count(1000000, 0, LONG_MAX),
  /** slotmesh only: the limit per Lua interpreter. Scripts and functions have one interpreter each. */
  "lua-memory-limit": row(memory({ min: 4194304 }), "256mb"),
  "lua-load-limit": row(memory({}), "0", { memoryDivisor: 32 }),
  "lua-write-limit": row(memory({}), "0", { memoryDivisor: 8 }),
  "busy-reply-threshold": count(5000, 0, LONG_MAX, { alias: "lua-time-limit" }),
  "acl-pubsub-default": row(choice("allchannels", "resetchannels"), "resetchannels"),
  "acllog-max-len": count(128, 0, LONG_MAX),
  aclfile: row(fileName(), "", START),
};

const replication = {
  replicaof: row(address(), ["no", "one"], { change: "start", alias: "slaveof" }),
  masterauth: row(anyBytes(), "", hiddenAlias("primaryauth")),
  masteruser: emptyString(hiddenAlias("primaryuser")),
  "replica-serve-stale-data": yes(alias("slave-serve-stale-data")),
  "replica-read-only": yes(alias("slave-read-only")),
  "replica-priority": count(100, 0, INT_MAX, alias("slave-priority")),
  "replica-announced": yes(),
  "replica-announce-ip": row(announcedAddress(255), "", alias("slave-announce-ip")),
  "replica-announce-port": port(0, alias("slave-announce-port")),
  "replica-lazy-flush": no(alias("slave-lazy-flush")),
  "replica-ignore-maxmemory": yes(alias("slave-ignore-maxmemory")),
  "replica-ignore-disk-write-errors": no(IGNORED),
  "repl-check-commands": yes({ hidden: "row" }),
  "repl-timeout": count(60, 1, INT_MAX),
  "repl-ping-replica-period": count(10, 1, INT_MAX, alias("repl-ping-slave-period")),
  "repl-backlog-size": row(memory({ min: 1, atLeast: 16384 }), "1mb"),
  "repl-backlog-ttl": count(3600, 0, LONG_MAX),
  "repl-disable-tcp-nodelay": no(IGNORED),
  "repl-diskless-sync": yes(IGNORED),
  /** Redis waits 5 seconds for more replicas. In slotmesh, a replica can join a running full sync. */
  "repl-diskless-sync-delay": count(0, 0, INT_MAX),
  "repl-diskless-sync-max-replicas": count(0, 0, INT_MAX),
  /** Decides only whether the received RDB is kept as the dump file. Loading is the same. */
  "repl-diskless-load": row(
    extendedChoice(["disabled", "on-empty-db", "swapdb", "flushdb"], ["flush-before-load"]),
    "disabled",
  ),
  "min-replicas-to-write": count(0, 0, INT_MAX, alias("min-slaves-to-write")),
  "min-replicas-max-lag": count(10, 0, INT_MAX, alias("min-slaves-max-lag")),
  "propagation-error-behavior": row(choice("ignore", "panic", "panic-on-replicas"), "ignore"),
};

const cluster = {
  "cluster-enabled": yes(START),
  "cluster-host-state": emptyString({ hidden: "row" }),
  /** slotmesh only: a node that has never met another node and owns no slot serves every key. */
  "cluster-solo": yes(),
  "cluster-pinned-databases": no(),
  "cluster-config-file": row(fileName(), "nodes.conf", START),
  "cluster-node-timeout": count(15000, 0, LONG_MAX),
  "cluster-port": port(0, START),
  "cluster-announce-ip": row(announcedAddress(ADDRESS_LENGTH), ""),
  "cluster-announce-hostname": row(hostname, ""),
  "cluster-announce-human-nodename": emptyString(HIDDEN_IGNORED),
  "cluster-announce-client-ipv4": row(ipv4, "", { hidden: "row" }),
  "cluster-announce-client-ipv6": row(ipv6, "", { hidden: "row" }),
  "cluster-announce-client-port": port(0, { hidden: "row" }),
  "cluster-announce-client-tls-port": port(0, { hidden: "row" }),
  "cluster-announce-port": port(0),
  "cluster-announce-bus-port": port(0),
  "cluster-announce-tls-port": port(0),
  "cluster-preferred-endpoint-type": row(choice("ip", "hostname", "unknown-endpoint"), "ip"),
  "cluster-manual-failover-timeout": count(5000, 1, INT_MAX, { hidden: "row" }),
  "cluster-migration-barrier": count(1, 0, INT_MAX),
  "cluster-allow-replica-migration": yes(),
  "cluster-require-full-coverage": yes(),
  "cluster-replica-validity-factor": count(10, 0, INT_MAX, alias("cluster-slave-validity-factor")),
  /** slotmesh only: fails over immediately when a master's process has died. */
  "cluster-fast-fail": row(choice("no", "crash", "yes"), "crash"),
  /** From Redis 8.12, which refuses to start without TLS instead. */
  "cluster-bus-port-protected-mode": yes(),
  /** slotmesh only: authenticates bus peers. During a rotation, lists the new and the old secret. */
  "cluster-bus-secret": row(
    list(MAX_SECRETS, "at most two secrets are allowed: the new one and the old one"),
    "",
  ),
  /** From Valkey 9. */
  "auto-failover-on-shutdown": no(),
  /** slotmesh only: the least number of replicas in a shard's in-sync list. */
  "cluster-write-acks": count(0, 0, 100),
  /** slotmesh only: replies do not wait for replicas, as in Redis. */
  "async-replication": no(),
  "cluster-replica-no-failover": no(alias("cluster-slave-no-failover")),
  "cluster-allow-reads-when-down": no(),
  "cluster-allow-pubsubshard-when-down": yes(),
  "cluster-slot-stats-enabled": row(slotCounts, "no"),
  /** From Valkey 9. valkey-cli reads it before it migrates keys; a cluster has one database. */
  "cluster-databases": row(databaseCount(1), "1", { ...IGNORED_START, hidden: "row" }),
  "cluster-link-sendbuf-limit": row(memory({ max: 2n ** 64n - 1n }), "0", { memoryDivisor: 8 }),
  /** From Valkey 9. */
  "cluster-slot-migration-log-max-len": count(1000, 0, LONG_MAX),
};

const persistence = {
  save: row(savePoints, ["3600", "1", "300", "100", "60", "10000"]),
  dbfilename: row(baseName("dbfilename", "filename", true), "dump.rdb", { change: "protected" }),
  "stop-writes-on-bgsave-error": yes(),
  rdbcompression: yes(),
  rdbchecksum: yes(START),
  "rdb-del-sync-files": no(),
  /** slotmesh only. */
  "rdb-dialect": row(choice("redis", "redis7", "valkey"), "redis"),
  "rdb-key-save-delay": count(0, -INT_MAX - 1, INT_MAX, { hidden: "row" }),
  "key-load-delay": count(0, -INT_MAX - 1, INT_MAX, HIDDEN_IGNORED),
  "loading-process-events-interval-bytes": count(2097152, 1024, INT_MAX, HIDDEN_IGNORED),
  "rdb-save-incremental-fsync": yes(),
  appendonly: yes(),
  appendfilename: row(baseName("appendfilename"), "appendonly.aof", START),
  appenddirname: row(baseName("appenddirname", "dirname"), "appendonlydir", START),
  appendfsync: row(choice("everysec", "always", "no"), "always"),
  "no-appendfsync-on-rewrite": no(),
  "auto-aof-rewrite-percentage": count(100, 0, INT_MAX),
  "auto-aof-rewrite-min-size": row(memory(), "64mb"),
  "aof-load-truncated": yes(),
  "aof-use-rdb-preamble": yes(),
  "aof-rewrite-incremental-fsync": yes(),
  "aof-timestamp-enabled": yes(),
  "aof-disable-auto-gc": no(),
  bucket: emptyString(BUCKET),
  "bucket-hold-replies": no(BUCKET),
  "bucket-takeover": yes(BUCKET),
  "bucket-lease-time": count(20_000, 1000, 3_600_000, BUCKET),
  "bucket-retention": count(604_800, 1, INT_MAX, BUCKET),
};

const tls = {
  "tls-port": port(0),
  /** Cannot change at run time, because the bus port derives from it. */
  "tls-cluster": no({ watched: true }),
  "tls-replication": no(),
  "tls-auth-clients": row(choice("no", "yes", "optional"), "yes"),
  /** From Valkey 9. */
  "tls-auth-clients-user": row(choice("off", "cn"), "off"),
  "tls-cert-file": row(fileName(), ""),
  "tls-key-file": row(fileName(), ""),
  "tls-key-file-pass": emptyString(),
  "tls-client-cert-file": row(fileName(), ""),
  "tls-client-key-file": row(fileName(), ""),
  "tls-client-key-file-pass": emptyString(),
  "tls-ca-cert-file": row(fileName(), ""),
  "tls-ca-cert-dir": row(fileName(), ""),
  "tls-dh-params-file": row(fileName(), ""),
  "tls-ciphers": emptyString(),
  "tls-ciphersuites": emptyString(),
  "tls-protocols": emptyString(),
  "tls-prefer-server-ciphers": no(),
  "tls-session-caching": yes(),
  "tls-session-cache-size": count(20480, 0, INT_MAX),
  "tls-session-cache-timeout": count(300, 0, INT_MAX),
};

export const DIRECTIVES = {
  ...network,
  ...general,
  ...keyspace,
  ...monitoring,
  ...replication,
  ...cluster,
  ...persistence,
  ...tls,
  ...PEER_DIRECTIVES,
};

/** The directives by topic. */
export const GROUPS = {
  Connections: network,
  General: general,
  "Keys and memory": keyspace,
  "Monitoring, scripting and ACL": monitoring,
  Replication: replication,
  Cluster: cluster,
  Persistence: persistence,
  TLS: tls,
  "Directives of other Redis and Valkey versions": PEER_DIRECTIVES,
} satisfies Record<string, object>;

export type Name = keyof typeof DIRECTIVES;
export type ValueOf<N extends Name> = (typeof DIRECTIVES)[N] extends Directive<infer V> ? V : never;
/** Names whose value is a V: `NameOf<number>`, `NameOf<boolean>`. */
export type NameOf<V> = { [N in Name]: [ValueOf<N>] extends [V] ? N : never }[Name];

/** Redis keywords that are not settings, each with the reason why slotmesh rejects it. */
export const REJECTED_DIRECTIVES: Readonly<Record<string, string>> = {
  loadmodule: "loadable modules are not supported",
  "refuse-partial":
    "a script that needs the keys of several shards always fails: remove 'refuse-partial', and send commands such as KEYS outside the script",
  "test-memory": "slotmesh has no memory test; use memtester or memtest86",
  "check-system":
    "slotmesh has no system checks: redis-server's checks concern fork(), which slotmesh does not use",
};

/** Supported keywords that are not settings. */
export const OTHER_LINES: ReadonlySet<string> = new Set(["include", "rename-command", "user"]);

/** Former directives. Redis 7.0 ignores such a line if it has exactly one value. */
export const OBSOLETE_DIRECTIVES: ReadonlySet<string> = new Set([
  "list-max-ziplist-entries",
  "list-max-ziplist-value",
  "lua-replicate-commands",
]);

const BY_SPELLING: ReadonlyMap<string, Name> = new Map(
  (Object.keys(DIRECTIVES) as Name[]).flatMap((name) => {
    const { alias: other } = DIRECTIVES[name];
    return other === undefined ? [[name, name] as const] : [[name, name] as const, [other, name] as const];
  }),
);

/** Looks up a directive by name or alias, ignoring case. */
export const findDirective = (word: string): Name | undefined => BY_SPELLING.get(word.toLowerCase());

/** Returns all names and aliases. */
export const spellings = (): IterableIterator<string> => BY_SPELLING.keys();
