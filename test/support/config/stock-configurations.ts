// The directives in the default configuration files of several Redis and Valkey releases, without the
// comments.
export const RELEASES = [
  "Redis 3.2",
  "Redis 4",
  "Redis 5",
  "Redis 6.2",
  "Redis 7.0",
  "Redis 7.2",
  "Valkey 8",
] as const;
export type Release = (typeof RELEASES)[number];

/** Groups of lines, each with the first and the last release whose file contains them. */
// prettier-ignore
const LINES: readonly (readonly [first: Release, last: Release, lines: readonly string[]])[] = [
  ["Redis 3.2", "Redis 4", ["slave-serve-stale-data yes", "slave-read-only yes", "slave-priority 100", "client-output-buffer-limit slave 256mb 64mb 60"]],
  ["Redis 3.2", "Redis 5", ["bind 127.0.0.1", "supervised no", "save 900 1", "save 300 10", "save 60 10000"]],
  ["Redis 3.2", "Redis 6.2", ["repl-diskless-sync no", "lua-time-limit 5000", "hash-max-ziplist-entries 512", "hash-max-ziplist-value 64", "list-max-ziplist-size -2", "zset-max-ziplist-entries 128", "zset-max-ziplist-value 64"]],
  ["Redis 3.2", "Redis 7.2", ["pidfile /var/run/redis_6379.pid"]],
  ["Redis 3.2", "Valkey 8", ["protected-mode yes", "port 6379", "tcp-backlog 511", "timeout 0", "tcp-keepalive 300", "daemonize no", "loglevel notice", 'logfile ""', "databases 16", "stop-writes-on-bgsave-error yes", "rdbcompression yes", "rdbchecksum yes", "dbfilename dump.rdb", "dir ./", "repl-diskless-sync-delay 5", "repl-disable-tcp-nodelay no", "appendonly no", 'appendfilename "appendonly.aof"', "appendfsync everysec", "no-appendfsync-on-rewrite no", "auto-aof-rewrite-percentage 100", "auto-aof-rewrite-min-size 64mb", "aof-load-truncated yes", "slowlog-log-slower-than 10000", "slowlog-max-len 128", "latency-monitor-threshold 0", 'notify-keyspace-events ""', "list-compress-depth 0", "set-max-intset-entries 512", "hll-sparse-max-bytes 3000", "activerehashing yes", "client-output-buffer-limit normal 0 0 0", "client-output-buffer-limit pubsub 32mb 8mb 60", "hz 10", "aof-rewrite-incremental-fsync yes"]],
  ["Redis 4", "Redis 4", ["slave-lazy-flush no", "aof-use-rdb-preamble no"]],
  ["Redis 4", "Redis 5", ["always-show-logo yes"]],
  ["Redis 4", "Redis 7.2", ["lazyfree-lazy-eviction no", "lazyfree-lazy-expire no", "lazyfree-lazy-server-del no"]],
  ["Redis 5", "Redis 7.2", ["replica-lazy-flush no"]],
  ["Redis 5", "Valkey 8", ["replica-serve-stale-data yes", "replica-read-only yes", "replica-priority 100", "aof-use-rdb-preamble yes", "stream-node-max-bytes 4096", "stream-node-max-entries 100", "client-output-buffer-limit replica 256mb 64mb 60", "dynamic-hz yes", "rdb-save-incremental-fsync yes"]],
  ["Redis 6.2", "Redis 7.2", ["lazyfree-lazy-user-del no", "lazyfree-lazy-user-flush no"]],
  ["Redis 6.2", "Valkey 8", ["bind 127.0.0.1 -::1", "always-show-logo no", "set-proc-title yes", 'proc-title-template "{title} {listen-addr} {server-mode}"', "rdb-del-sync-files no", "repl-diskless-load disabled", "acllog-max-len 128", "oom-score-adj no", "oom-score-adj-values 0 200 800", "disable-thp yes", "jemalloc-bg-thread yes"]],
  ["Redis 7.0", "Valkey 8", ["repl-diskless-sync yes", "repl-diskless-sync-max-replicas 0", 'appenddirname "appendonlydir"', "aof-timestamp-enabled no", "hash-max-listpack-entries 512", "hash-max-listpack-value 64", "list-max-listpack-size -2", "zset-max-listpack-entries 128", "zset-max-listpack-value 64"]],
  ["Redis 7.2", "Valkey 8", ['locale-collate ""', "set-max-listpack-entries 128", "set-max-listpack-value 64"]],
  ["Valkey 8", "Valkey 8", ["pidfile /var/run/valkey_6379.pid", "hide-user-data-from-log yes", "dual-channel-replication-enabled no", "lazyfree-lazy-eviction yes", "lazyfree-lazy-expire yes", "lazyfree-lazy-server-del yes", "replica-lazy-flush yes", "lazyfree-lazy-user-del yes", "lazyfree-lazy-user-flush yes"]],
];

/**
 * Returns the lines of a release's default file. The order differs from the original, which is harmless
 * because repeated directives accumulate.
 */
export function stockConfiguration(release: Release): readonly string[] {
  const at = RELEASES.indexOf(release);
  return LINES.filter(
    ([first, last]) => RELEASES.indexOf(first) <= at && at <= RELEASES.indexOf(last),
  ).flatMap(([, , lines]) => lines);
}
