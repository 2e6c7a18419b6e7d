/// <reference lib="esnext.disposable" />
export type DirectiveValue = string | number | boolean | readonly (string | number)[];
export type Directives = Readonly<Record<string, DirectiveValue>>;
export type DirectiveName =
  | "acl-pubsub-default"
  | "aclfile"
  | "acllog-max-len"
  | "active-defrag-cycle-max"
  | "active-defrag-cycle-min"
  | "active-defrag-cycle-us"
  | "active-defrag-ignore-bytes"
  | "active-defrag-max-scan-fields"
  | "active-defrag-threshold-lower"
  | "active-defrag-threshold-upper"
  | "active-expire-effort"
  | "activedefrag"
  | "activerehashing"
  | "always-show-logo"
  | "aof-disable-auto-gc"
  | "aof-load-corrupt-tail-max-size"
  | "aof-load-truncated"
  | "aof-rewrite-cpulist"
  | "aof-rewrite-incremental-fsync"
  | "aof-timestamp-enabled"
  | "aof-use-rdb-preamble"
  | "aof_rewrite_cpulist"
  | "appenddirname"
  | "appendfilename"
  | "appendfsync"
  | "appendonly"
  | "array-slice-size"
  | "array-sparse-kmax"
  | "array-sparse-kmin"
  | "auto-aof-rewrite-min-size"
  | "auto-aof-rewrite-percentage"
  | "auto-failover-on-shutdown"
  | "availability-zone"
  | "bf-error-rate"
  | "bf-expansion-factor"
  | "bf-initial-size"
  | "bgsave-cpulist"
  | "bgsave_cpulist"
  | "bind"
  | "bind-source-addr"
  | "bio-cpulist"
  | "bio_cpulist"
  | "busy-reply-threshold"
  | "client-output-buffer-limit"
  | "client-query-buffer-limit"
  | "cluster-allow-pubsubshard-when-down"
  | "cluster-allow-reads-when-down"
  | "cluster-allow-replica-migration"
  | "cluster-announce-bus-port"
  | "cluster-announce-client-ipv4"
  | "cluster-announce-client-ipv6"
  | "cluster-announce-client-port"
  | "cluster-announce-client-tls-port"
  | "cluster-announce-hostname"
  | "cluster-announce-human-nodename"
  | "cluster-announce-ip"
  | "cluster-announce-port"
  | "cluster-announce-tls-port"
  | "cluster-blacklist-ttl"
  | "cluster-bus-secret"
  | "cluster-compatibility-sample-ratio"
  | "cluster-config-file"
  | "cluster-config-save-behavior"
  | "cluster-databases"
  | "cluster-enabled"
  | "cluster-fast-fail"
  | "cluster-host-state"
  | "cluster-link-sendbuf-limit"
  | "cluster-manual-failover-timeout"
  | "cluster-message-gossip-perc"
  | "cluster-migration-barrier"
  | "cluster-node-timeout"
  | "cluster-ping-interval"
  | "cluster-pinned-databases"
  | "cluster-port"
  | "cluster-preferred-endpoint-type"
  | "cluster-replica-no-failover"
  | "cluster-replica-validity-factor"
  | "cluster-require-full-coverage"
  | "cluster-slave-no-failover"
  | "cluster-slave-validity-factor"
  | "cluster-slot-migration-handoff-max-lag-bytes"
  | "cluster-slot-migration-log-max-len"
  | "cluster-slot-migration-max-archived-tasks"
  | "cluster-slot-migration-sync-buffer-drain-timeout"
  | "cluster-slot-migration-write-pause-timeout"
  | "cluster-slot-stats-enabled"
  | "cluster-solo"
  | "cluster-write-acks"
  | "commandlog-execution-slower-than"
  | "commandlog-large-reply-max-len"
  | "commandlog-large-request-max-len"
  | "commandlog-reply-larger-than"
  | "commandlog-request-larger-than"
  | "commandlog-slow-execution-max-len"
  | "compat-version"
  | "crash-log-enabled"
  | "crash-memcheck-enabled"
  | "daemonize"
  | "databases"
  | "dbfilename"
  | "debug-context"
  | "dir"
  | "disable-thp"
  | "dual-channel-replication-enabled"
  | "dynamic-hz"
  | "enable-debug-assert"
  | "enable-debug-command"
  | "enable-module-command"
  | "enable-protected-configs"
  | "events-per-io-thread"
  | "extended-redis-compatibility"
  | "gopher-enabled"
  | "hash-max-listpack-entries"
  | "hash-max-listpack-value"
  | "hash-max-ziplist-entries"
  | "hash-max-ziplist-value"
  | "hash-seed"
  | "hide-user-data-from-log"
  | "hll-sparse-max-bytes"
  | "hz"
  | "ignore-warnings"
  | "import-mode"
  | "include"
  | "io-threads"
  | "io-threads-always-active"
  | "io-threads-do-reads"
  | "jemalloc-bg-thread"
  | "key-load-delay"
  | "key-memory-histograms"
  | "latency-monitor-threshold"
  | "latency-tracking"
  | "latency-tracking-info-percentiles"
  | "lazyexpire-nested-arbitrary-keys"
  | "lazyfree-lazy-eviction"
  | "lazyfree-lazy-expire"
  | "lazyfree-lazy-server-del"
  | "lazyfree-lazy-user-del"
  | "lazyfree-lazy-user-flush"
  | "lfu-decay-time"
  | "lfu-log-factor"
  | "list-compress-depth"
  | "list-max-listpack-size"
  | "list-max-ziplist-size"
  | "loading-process-events-interval-bytes"
  | "locale-collate"
  | "log-format"
  | "log-timestamp-format"
  | "logfile"
  | "loglevel"
  | "lookahead"
  | "lua-enable-deprecated-api"
  | "lua-enable-insecure-api"
  | "lua-load-limit"
  | "lua-memory-limit"
  | "lua-time-limit"
  | "lua-write-limit"
  | "masterauth"
  | "masteruser"
  | "max-new-connections-per-cycle"
  | "max-new-tls-connections-per-cycle"
  | "maxclients"
  | "maxmemory"
  | "maxmemory-clients"
  | "maxmemory-eviction-tenacity"
  | "maxmemory-exempt-databases"
  | "maxmemory-policy"
  | "maxmemory-samples"
  | "memory-ceiling"
  | "metrics-port"
  | "min-io-threads-avoid-copy-reply"
  | "min-replicas-max-lag"
  | "min-replicas-to-write"
  | "min-slaves-max-lag"
  | "min-slaves-to-write"
  | "min-string-size-avoid-copy-reply"
  | "min-string-size-avoid-copy-reply-threaded"
  | "mptcp"
  | "no-appendfsync-on-rewrite"
  | "notify-keyspace-events"
  | "oom-score-adj"
  | "oom-score-adj-values"
  | "pidfile"
  | "port"
  | "prefetch-batch-max-size"
  | "primaryauth"
  | "primaryuser"
  | "proc-title-template"
  | "propagation-error-behavior"
  | "protected-mode"
  | "proto-max-bulk-len"
  | "rdb-del-sync-files"
  | "rdb-dialect"
  | "rdb-key-save-delay"
  | "rdb-save-incremental-fsync"
  | "rdb-version-check"
  | "rdbchecksum"
  | "rdbcompression"
  | "rdma-bind"
  | "rdma-completion-vector"
  | "rdma-port"
  | "rdma-rx-size"
  | "rename-command"
  | "repl-backlog-size"
  | "repl-backlog-ttl"
  | "repl-disable-tcp-nodelay"
  | "repl-diskless-load"
  | "repl-diskless-sync"
  | "repl-diskless-sync-delay"
  | "repl-diskless-sync-max-replicas"
  | "repl-mptcp"
  | "repl-ping-replica-period"
  | "repl-ping-slave-period"
  | "repl-rdb-channel"
  | "repl-timeout"
  | "replica-announce-ip"
  | "replica-announce-port"
  | "replica-announced"
  | "replica-full-sync-buffer-limit"
  | "replica-ignore-disk-write-errors"
  | "replica-ignore-maxmemory"
  | "replica-lazy-flush"
  | "replica-priority"
  | "replica-read-only"
  | "replica-serve-stale-data"
  | "replicaof"
  | "requirepass"
  | "sanitize-dump-payload"
  | "save"
  | "search-timeout"
  | "server-cpulist"
  | "server_cpulist"
  | "set-max-intset-entries"
  | "set-max-listpack-entries"
  | "set-max-listpack-value"
  | "set-proc-title"
  | "shutdown-on-sigint"
  | "shutdown-on-sigterm"
  | "shutdown-timeout"
  | "slave-announce-ip"
  | "slave-announce-port"
  | "slave-ignore-maxmemory"
  | "slave-lazy-flush"
  | "slave-priority"
  | "slave-read-only"
  | "slave-serve-stale-data"
  | "slaveof"
  | "slot-migration-max-failover-repl-bytes"
  | "slowlog-entry-max-argc"
  | "slowlog-entry-max-string-len"
  | "slowlog-log-slower-than"
  | "slowlog-max-len"
  | "socket-mark-id"
  | "stop-writes-on-bgsave-error"
  | "stream-idmp-duration"
  | "stream-idmp-maxsize"
  | "stream-node-max-bytes"
  | "stream-node-max-entries"
  | "supervised"
  | "syslog-enabled"
  | "syslog-facility"
  | "syslog-ident"
  | "tcp-backlog"
  | "tcp-keepalive"
  | "timeout"
  | "tls-auth-clients"
  | "tls-auth-clients-user"
  | "tls-auto-reload-interval"
  | "tls-ca-cert-dir"
  | "tls-ca-cert-file"
  | "tls-cert-file"
  | "tls-ciphers"
  | "tls-ciphersuites"
  | "tls-client-cert-file"
  | "tls-client-key-file"
  | "tls-client-key-file-pass"
  | "tls-cluster"
  | "tls-dh-params-file"
  | "tls-key-file"
  | "tls-key-file-pass"
  | "tls-port"
  | "tls-prefer-server-ciphers"
  | "tls-protocols"
  | "tls-replication"
  | "tls-session-cache-size"
  | "tls-session-cache-timeout"
  | "tls-session-caching"
  | "tracking-table-max-keys"
  | "unixsocket"
  | "unixsocketgroup"
  | "unixsocketperm"
  | "use-exit-on-panic"
  | "user"
  | "vset-force-single-threaded-execution"
  | "warm-up"
  | "watchdog-period"
  | "zset-max-listpack-entries"
  | "zset-max-listpack-value"
  | "zset-max-ziplist-entries"
  | "zset-max-ziplist-value";
export type AllDirectives = Directives & Readonly<Record<DirectiveName, DirectiveValue>>;
export type OnCrash = (error: Error, port: number) => void;
export declare class StartError extends Error {
  override readonly name = "StartError";
}
export type AclUsers = Readonly<Record<string, string>>;
export interface SecurityOptions {
  readonly users?: AclUsers | undefined;
  readonly tls?: boolean | undefined;
}
export interface TlsCredentials {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}
export interface TlsAccess {
  readonly tls?: TlsCredentials;
  readonly tlsFiles?: TlsCredentials;
}
export interface ClientLogin {
  readonly username?: string;
  readonly password?: string;
}
export interface IoredisConnection extends ClientLogin {
  readonly maxRetriesPerRequest: null;
  readonly tls?: TlsCredentials;
}
export interface NodeRedisConnection extends ClientLogin {
  readonly socket?: { readonly tls: true } & TlsCredentials;
}
export interface InterceptChoices {
  readonly onUnhandledRequest?: "warn" | "error" | "bypass" | undefined;
  readonly nativeClients?: "intercept" | "bypass" | undefined;
}
export interface InterceptOptions extends InterceptChoices {
  readonly intercept?: string | readonly string[] | undefined;
}
export interface ServerOptions extends SecurityOptions, InterceptOptions {
  readonly port?: number | undefined;
  readonly dir?: string | undefined;
  readonly config?: Directives | AllDirectives | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
}
export interface RequestPattern {
  readonly command: string;
  readonly key?: string | RegExp | undefined;
  readonly times?: number | undefined;
}
export interface RestartOptions {
  readonly keepData?: boolean | undefined;
}
export type CommandArgument = string | number | bigint | Uint8Array;
export type CommandReply = string | number | bigint | Uint8Array | null | Error | CommandReply[];
export type ReplyAs<T> = [T][T extends unknown ? 0 : never];
export interface BreakableNode {
  readonly host: string;
  readonly port: number;
  readonly url: string;
  readonly dir: string;
  readonly ioredisOptions: IoredisConnection & { readonly host: string; readonly port: number };
  readonly nodeRedisOptions: NodeRedisConnection & { readonly url: string };
  command<T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<ReplyAs<T>>;
  command<_T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<CommandReply>;
  kill(): Promise<void>;
  stop(): Promise<void>;
  restart(options?: RestartOptions): Promise<void>;
  pause(): void;
  resume(): void;
  failOn(
    requests: RequestPattern & {
      readonly error: string;
    },
  ): void;
  slowOn(
    requests: RequestPattern & {
      readonly ms: number;
    },
  ): void;
}
export type AddedMethod<Signature> = Signature & any;
export interface EmbeddedClock {
  advance(ms: number): Promise<void>;
  freeze?: AddedMethod<() => Promise<void>>;
  follow?: AddedMethod<(now?: () => number) => Promise<void>>;
  reset(): Promise<void>;
  now(): number;
}
export interface RestOptions {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly readOnly?: boolean | undefined;
}
export interface RestEndpoint {
  readonly url: string;
  readonly token: string;
}
export interface PinnedDatabase {
  readonly database: number;
}
export interface ProxyEndpoint {
  readonly url: string;
  readonly port: number;
}
export interface Snapshot {
  readonly type: "snapshot";
}
export interface EmbeddedDeployment extends TlsAccess {
  readonly clock: EmbeddedClock;
  command<T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<ReplyAs<T>>;
  command<_T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<CommandReply>;
  rest(options?: RestOptions): Promise<RestEndpoint>;
  dashboard(): Promise<string>;
  reset(options?: ResetOptions): Promise<void>;
  reset(): Promise<void>;
  snapshot(): Promise<Snapshot>;
  restore(snapshot: Snapshot): Promise<void>;
}
export interface EmbeddedServer extends BreakableNode, EmbeddedDeployment {
  readonly ports: [number];
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function startServer(options?: ServerOptions): Promise<EmbeddedServer>;
export interface OpenOptions {
  readonly dir: string;
  readonly port?: number | undefined;
  readonly config?: Directives | AllDirectives | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
  readonly onError?: ((error: Error) => void) | undefined;
}
export interface OpenedServer {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  readonly dir: string;
  readonly ioredisOptions: IoredisConnection & { readonly host: string; readonly port: number };
  readonly nodeRedisOptions: NodeRedisConnection & { readonly url: string };
  command<T = CommandReply>(name: string, ...args: CommandArgument[]): Promise<ReplyAs<T>>;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function openServer(options: OpenOptions): Promise<OpenedServer>;
export interface ClusterOptions extends SecurityOptions, InterceptOptions {
  readonly masters?: number | undefined;
  readonly replicas?: number | undefined;
  readonly port?: number | undefined;
  readonly dir?: string | undefined;
  readonly config?: Directives | AllDirectives | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
}
export interface SlotRange {
  readonly start: number;
  readonly end: number;
}
export interface ClusterMember extends BreakableNode {
  readonly id: string;
  readonly role: "master" | "replica";
  readonly masterPort: number | undefined;
  readonly slots: readonly SlotRange[];
}
export type ClusterCondition = "ok" | "failed over" | "resharded";
export type ClusterEvent =
  | {
      readonly type: "role";
      readonly node: ClusterMember;
      readonly role: "master" | "replica";
      readonly masterPort: number | undefined;
    }
  | {
      readonly type: "slots";
      readonly slots: readonly SlotRange[];
      readonly from: ClusterMember | undefined;
      readonly to: ClusterMember;
    }
  | {
      readonly type: "state";
      readonly node: ClusterMember;
      readonly state: "ok" | "fail" | "down";
    };
export interface ResetOptions {
  readonly keepSetup?: boolean | undefined;
}
export interface AddedNode {
  readonly replicaOf?: ClusterMember | undefined;
}
export type SlotList = readonly any[] & readonly (SlotRange | PinnedDatabase)[];
export interface SlotMove {
  readonly slots: SlotList;
  readonly to: ClusterMember;
  readonly allowEviction?: boolean;
}
export type ClusterPredicate = (cluster: EmbeddedCluster) => boolean | Promise<boolean>;
export interface EmbeddedCluster extends EmbeddedDeployment {
  readonly host: string;
  readonly ports: number[];
  readonly urls: string[];
  readonly nodes: ClusterMember[];
  proxy(): Promise<ProxyEndpoint>;
  readonly ioredisOptions: {
    readonly maxRedirections: number;
    readonly enableReadyCheck: boolean;
    readonly redisOptions: IoredisConnection;
  };
  readonly nodeRedisOptions: {
    readonly rootNodes: { readonly url: string }[];
    readonly defaults: NodeRedisConnection;
    readonly topologyRefreshOnReconnectionAttemptStrategy: number;
  };
  ownerOf(key: string | Uint8Array | PinnedDatabase): ClusterMember;
  replicaOf(key: string | Uint8Array | PinnedDatabase): ClusterMember | undefined;
  until(what: ClusterCondition | ClusterPredicate, timeoutMs?: number): Promise<void>;
  failover(replica: ClusterMember): Promise<void>;
  fill(count: number): Promise<readonly string[]>;
  addNode(options?: AddedNode): Promise<ClusterMember>;
  reshard(move: SlotMove): Promise<void>;
  partition(...groups: readonly (readonly (ClusterMember | "clients")[])[]): void;
  heal(): void;
  delay(
    from: ClusterMember | readonly ClusterMember[],
    to: ClusterMember | readonly ClusterMember[],
    ms: number,
  ): void;
  drop(rate: number): void;
  events(): AsyncIterableIterator<ClusterEvent>;
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function startCluster(options?: ClusterOptions): Promise<EmbeddedCluster>;
export interface SentinelsOptions extends SecurityOptions, InterceptOptions {
  readonly sentinels?: number | undefined;
  readonly masters?: number | undefined;
  readonly replicas?: number | undefined;
  readonly port?: number | undefined;
  readonly config?: Directives | AllDirectives | undefined;
  readonly downAfterMs?: number | undefined;
  readonly timeoutMs?: number | undefined;
  readonly onCrash?: OnCrash | undefined;
}
export interface WatchedMaster extends BreakableNode {
  readonly name: string;
  readonly replicas: readonly BreakableNode[];
  readonly replicaPorts: readonly number[];
}
export interface EmbeddedSentinels extends EmbeddedDeployment {
  readonly sentinels: BreakableNode[];
  readonly masters: readonly WatchedMaster[];
  readonly ioredisOptions: IoredisConnection & {
    readonly name: string;
    readonly sentinels: { host: string; port: number }[];
    readonly enableTLSForSentinelMode?: boolean;
    readonly sentinelTLS?: TlsCredentials;
  };
  readonly nodeRedisOptions: {
    readonly name: string;
    readonly sentinelRootNodes: { host: string; port: number }[];
    readonly nodeClientOptions: NodeRedisConnection;
    readonly sentinelClientOptions: NodeRedisConnection;
  };
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
export declare function startSentinels(options?: SentinelsOptions): Promise<EmbeddedSentinels>;
