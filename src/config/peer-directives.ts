// Directives of other Redis and Valkey versions that have no effect in slotmesh. They are listed so that a node
// starts on the configuration files of those servers.
import {
  count,
  emptyString,
  HIDDEN_IGNORED,
  HIDDEN_UNSUPPORTED,
  no,
  type Options,
  port,
  row,
  START,
  yes,
} from "./directive.ts";
import { choice, INT_MAX, list, LONG_MAX, memory } from "./kinds.ts";

const HIDDEN_IGNORED_START: Options = { ...HIDDEN_IGNORED, ...START };

export const PEER_DIRECTIVES = {
  // Connections and threads
  "max-new-connections-per-cycle": count(10, 1, 1000, HIDDEN_IGNORED),
  "max-new-tls-connections-per-cycle": count(1, 1, 1000, HIDDEN_IGNORED),
  "events-per-io-thread": count(2, 0, INT_MAX, HIDDEN_IGNORED),
  "prefetch-batch-max-size": count(16, 0, 128, HIDDEN_IGNORED),
  lookahead: count(16, 1, INT_MAX, HIDDEN_IGNORED),
  "io-threads-always-active": no(HIDDEN_IGNORED),
  "min-io-threads-avoid-copy-reply": count(7, 0, INT_MAX, HIDDEN_IGNORED),
  "min-string-size-avoid-copy-reply": count(16384, 0, INT_MAX, HIDDEN_IGNORED),
  "min-string-size-avoid-copy-reply-threaded": count(65536, 0, INT_MAX, HIDDEN_IGNORED),
  mptcp: no(HIDDEN_IGNORED_START),
  "repl-mptcp": no(HIDDEN_IGNORED_START),
  "rdma-port": port(0, HIDDEN_IGNORED),
  "rdma-bind": row(list(16, "Too many bind addresses specified."), "", HIDDEN_IGNORED),
  "rdma-completion-vector": count(-1, -1, 1024, HIDDEN_IGNORED_START),
  "rdma-rx-size": row(memory(), "1mb", HIDDEN_IGNORED_START),
  "gopher-enabled": no(HIDDEN_IGNORED),
  "tls-auto-reload-interval": count(0, 0, INT_MAX, HIDDEN_IGNORED),

  // Logging and debugging
  "hide-user-data-from-log": yes(HIDDEN_IGNORED),
  "extended-redis-compatibility": no(HIDDEN_IGNORED),
  "debug-context": emptyString(HIDDEN_IGNORED),
  "enable-debug-assert": no(HIDDEN_IGNORED_START),
  "key-memory-histograms": no(HIDDEN_IGNORED),

  // Data and scripts
  "hash-seed": emptyString(HIDDEN_IGNORED_START),
  "search-enable-unstable-features": no(HIDDEN_IGNORED),
  "import-mode": no(HIDDEN_UNSUPPORTED),
  "active-defrag-cycle-us": count(500, 0, 100000, HIDDEN_IGNORED),
  "array-slice-size": count(4096, 256, 65536, HIDDEN_IGNORED),
  "array-sparse-kmax": count(10, 0, 256, HIDDEN_IGNORED),
  "array-sparse-kmin": count(5, 0, 256, HIDDEN_IGNORED),
  "vset-force-single-threaded-execution": no(HIDDEN_IGNORED),
  "lua-enable-deprecated-api": no({ ...HIDDEN_IGNORED_START, alias: "lua-enable-insecure-api" }),

  // Persistence and replication
  "dual-channel-replication-enabled": no(HIDDEN_IGNORED),
  "repl-rdb-channel": yes(HIDDEN_IGNORED),
  "replica-full-sync-buffer-limit": row(memory(), "0", HIDDEN_IGNORED),
  "rdb-version-check": row(choice("strict", "relaxed"), "strict", HIDDEN_IGNORED),
  "aof-load-corrupt-tail-max-size": count(0, 0, LONG_MAX, HIDDEN_IGNORED),

  // Cluster
  "cluster-blacklist-ttl": count(60, -1, LONG_MAX, HIDDEN_IGNORED),
  "cluster-compatibility-sample-ratio": count(0, 0, 100, HIDDEN_IGNORED),
  "cluster-config-save-behavior": row(choice("sync", "best-effort"), "sync", HIDDEN_IGNORED),
  "cluster-message-gossip-perc": count(10, 1, 100, HIDDEN_IGNORED),
  "cluster-ping-interval": count(0, 0, LONG_MAX, HIDDEN_IGNORED),
  "cluster-slot-migration-handoff-max-lag-bytes": row(memory(), "1mb", HIDDEN_IGNORED),
  "cluster-slot-migration-max-archived-tasks": count(32, 1, INT_MAX, HIDDEN_IGNORED),
  "cluster-slot-migration-sync-buffer-drain-timeout": count(60000, 0, LONG_MAX, HIDDEN_IGNORED),
  "cluster-slot-migration-write-pause-timeout": count(10000, 0, LONG_MAX, HIDDEN_IGNORED),
  "slot-migration-max-failover-repl-bytes": row(memory({ unlimited: true }), "0", HIDDEN_IGNORED),
};

const DATA_MODULE =
  /(^|\/)(rejson|redisearch|redisbloom|redistimeseries|libjson|libsearch|libvalkey_bloom)\.(so|dylib)$/;
const BUILT_IN_REASONS: Readonly<Record<string, string>> = {
  rejson: "JSON is built in",
  libjson: "JSON is built in",
  redisearch: "search is built in",
  libsearch: "search is built in, with RediSearch's commands",
  redisbloom: "Bloom filters, cuckoo filters and sketches are built in",
  redistimeseries: "time series are built in",
  libvalkey_bloom: "Bloom filters are built in, with RedisBloom's format",
};
const DATA_MODULE_SETTING = /^(search|json|bf|cf|ts)[-.][\w-]+$/i;

/**
 * True for a line that loads or configures a data type module of Redis 8 or Valkey. Such a line can be ignored,
 * because a node refuses to load data of a type that it lacks. Any other module might restrict access.
 */
export const isDataModuleLine = ([name = "", value]: readonly string[]): boolean =>
  value !== undefined &&
  (name.toLowerCase() === "loadmodule" ? DATA_MODULE.test(value) : DATA_MODULE_SETTING.test(name));

/** Returns why a line that `isDataModuleLine` accepts is ignored. */
export function ignoredModuleReason([name = "", value = ""]: readonly string[]): string {
  if (name.toLowerCase() !== "loadmodule") return "the settings of modules are not supported";
  return BUILT_IN_REASONS[DATA_MODULE.exec(value)![2]!]!;
}
