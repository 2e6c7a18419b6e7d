// A short description of each directive, or the reason why it has no effect. docs/operators/configuration.md
// and `slotmesh check-config` show these texts.
import type { Name } from "./directives.ts";

const ONE_THREAD = "a single thread serves all clients";
const NO_SYSTEM_TUNING = "slotmesh does not change kernel or allocator settings";
const SET_BY_RUNTIME = "the JavaScript runtime controls this socket option";
const ALWAYS_LAZY = "any value is accepted: large values are always freed incrementally";
const NO_SYSLOG = "syslog is not supported; the log goes to standard output or to logfile";
const NO_RDMA = "RDMA is not supported";
const NO_ARRAYS = "arrays are not supported";
const NO_IDMP = "idempotent XADD is not supported";
const ONE_SYNC_LINK = "a full sync uses one connection, and the master buffers the writes";
const OWN_MIGRATION = "slotmesh has its own protocol for atomic slot migration";
const LISTPACK = "in the compact listpack encoding";

export const DESCRIPTIONS: Readonly<Record<Name, string>> = {
  bind: "addresses to listen on",
  "bind-source-addr":
    "local address of connections to other servers; if it is empty or unusable, the system chooses",
  port: "TCP port for clients; 0 = no unencrypted port",
  "metrics-port": "HTTP port for Prometheus metrics; 0 = disabled",
  "tcp-backlog": "length of the queue of connections that wait to be accepted",
  "tcp-keepalive": "idle time in seconds before TCP keepalive probes are sent; 0 = disabled",
  timeout: "close a client after this many idle seconds; 0 = never",
  unixsocket: "path of a Unix socket to listen on",
  unixsocketperm: "permissions of the Unix socket, in octal",
  unixsocketgroup: "group that owns the Unix socket; empty = the group of the process",
  "socket-mark-id": "sockets cannot be marked, so firewall and routing rules for the mark would not apply",
  "protected-mode": "accept only local clients while no password is set",
  maxclients: "maximum number of client connections; the open file limit may reduce it",
  "max-new-connections-per-cycle": "connections are accepted as they arrive",
  "max-new-tls-connections-per-cycle": "the runtime accepts the connections",
  requirepass: "password of the default user",
  "sentinel-signed-hellos": "on a sentinel, ignore hellos that do not prove the password of the sentinels",
  "proto-max-bulk-len":
    "maximum size of an argument, and of a string built by `APPEND`, `SETRANGE`, `SETBIT` or `BITFIELD`",
  "client-query-buffer-limit": "maximum size of a client's unprocessed input",
  "client-output-buffer-limit":
    "output buffer limits per client class, as four words: class, hard limit, soft limit, soft seconds",
  "maxmemory-clients":
    "memory limit for all client buffers together, in bytes or percent of maxmemory; 0 = no limit",

  daemonize: "run in the background as a daemon",
  supervised: "notify systemd or upstart when the server is ready",
  pidfile: "file to write the process ID to",
  loglevel: "lowest level that is logged: debug, verbose, notice, warning or nothing",
  logfile: "path of the log file; empty = standard output",
  "log-format": "format of log lines: legacy, logfmt or json",
  "log-timestamp-format": "format of the time in log lines: legacy, iso8601 or milliseconds",
  "hide-user-data-from-log":
    "the log has no values, and names a key only if it cannot be loaded or replicated",
  "syslog-enabled": NO_SYSLOG,
  "syslog-ident": NO_SYSLOG,
  "syslog-facility": NO_SYSLOG,
  databases:
    "number of databases for SELECT, at most 16; a cluster member also needs cluster-pinned-databases",
  dir: "working directory for data files and other relative paths",
  "always-show-logo": "slotmesh prints no logo",
  "set-proc-title": "set the process title that ps shows",
  "proc-title-template": "template of the process title",
  "warm-up":
    "compile the request path with sample requests after the start; off by default in a local cluster, and always off in an embedded node",
  "crash-log-enabled": "log a full report after a crash; no = log one line",
  "crash-memcheck-enabled": "slotmesh runs no memory test after a crash",
  "enable-protected-configs": "allow CONFIG SET to change dir and dbfilename: no, yes or local",
  "enable-debug-command": "allow the DEBUG command: no, yes or local",
  "enable-module-command": "loadable modules are not supported",
  "shutdown-timeout": "maximum time in seconds that a shutdown waits for lagging replicas and migrating keys",
  "shutdown-on-sigint": "shutdown options for SIGINT: default, save, nosave, now, force, safe, failover",
  "shutdown-on-sigterm": "shutdown options for SIGTERM: default, save, nosave, now, force, safe, failover",
  "ignore-warnings": "slotmesh has no startup checks to suppress",
  "use-exit-on-panic": "a crash always calls exit(), never abort()",
  "watchdog-period": "slotmesh has no software watchdog; use the slow log to find slow commands",
  "disable-thp": NO_SYSTEM_TUNING,
  "oom-score-adj": NO_SYSTEM_TUNING,
  "oom-score-adj-values": NO_SYSTEM_TUNING,
  "io-threads": ONE_THREAD,
  "io-threads-do-reads": ONE_THREAD,
  "events-per-io-thread": ONE_THREAD,
  "prefetch-batch-max-size": "the keys of pipelined commands are always prefetched",
  server_cpulist: ONE_THREAD,
  bio_cpulist: ONE_THREAD,
  aof_rewrite_cpulist: ONE_THREAD,
  bgsave_cpulist: ONE_THREAD,
  "jemalloc-bg-thread": NO_SYSTEM_TUNING,
  "locale-collate": "always `C`: SORT ALPHA compares bytes",
  "availability-zone":
    "zone reported in HELLO, INFO, CLUSTER SLOTS and CLUSTER SHARDS; letters, digits and `_-.:/` only",
  "extended-redis-compatibility":
    "the server always identifies itself as Redis; `compat-version` chooses the version",

  maxmemory: "memory limit for keys and values; 0 = up to memory-ceiling",
  "memory-ceiling": "size of the engine's memory, including its reserve; from 16mb to 4gb",
  "maxmemory-policy": "which keys to evict when maxmemory is reached",
  "maxmemory-exempt-databases": "databases whose keys are never evicted, such as 1 2",
  "maxmemory-samples": "number of keys sampled for each eviction",
  "maxmemory-eviction-tenacity": "how long eviction may delay a command, from 0 (lowest latency) to 100",
  "lfu-log-factor": "logarithmic factor of the LFU counter; a higher value needs more accesses per increment",
  "lfu-decay-time": "idle time in minutes after which a key's LFU counter is decremented",
  hz: "frequency of background tasks, per second; an idle node runs them once per second",
  "dynamic-hz": "background tasks run in short steps, regardless of the number of clients",
  activerehashing: "hash tables always grow incrementally, as commands run",
  "active-expire-effort": "effort spent on finding expired keys, from 1 to 10",
  "lazyfree-lazy-eviction": ALWAYS_LAZY,
  "lazyfree-lazy-expire": ALWAYS_LAZY,
  "lazyfree-lazy-server-del": ALWAYS_LAZY,
  "lazyfree-lazy-user-del": ALWAYS_LAZY,
  "lazyfree-lazy-user-flush": ALWAYS_LAZY,
  "notify-keyspace-events":
    "classes of keyspace events to publish over Pub/Sub; empty = none; the classes `ocSTIV` have no effect",
  activedefrag: "defragment memory in the background and return free pages to the operating system",
  "active-defrag-cycle-min": "percentage of CPU time for defragmentation at the lower threshold",
  "active-defrag-cycle-max": "percentage of CPU time for defragmentation at the upper threshold",
  "active-defrag-ignore-bytes": "minimum amount of fragmented memory that starts defragmentation",
  "active-defrag-max-scan-fields": "large values are always defragmented incrementally",
  "active-defrag-threshold-lower": "minimum fragmentation, in percent, that starts defragmentation",
  "active-defrag-threshold-upper":
    "fragmentation, in percent, at which defragmentation uses the most CPU time",
  "bf-error-rate": "default error rate of a new Bloom filter; values above 0.25 act as 0.25",
  "bf-expansion-factor": "default growth factor of a new Bloom filter; 0 means that it does not scale",
  "bf-initial-size": "default capacity of a new Bloom filter, in items",
  "hash-max-listpack-entries": `maximum number of fields of a hash ${LISTPACK}`,
  "hash-max-listpack-value": `maximum size in bytes of a hash field or value ${LISTPACK}`,
  "hll-sparse-max-bytes": "maximum size in bytes of a HyperLogLog in the sparse encoding",
  "list-compress-depth":
    "number of uncompressed nodes at each end of a list; values below 3, including 0, act as 3",
  "list-max-listpack-size":
    "maximum number of elements per list node, or -1 to -5 for a size limit of 4 to 64 KiB",
  "search-timeout":
    "milliseconds that a search may run, and may wait for an incomplete index, before it fails; 0 means no limit",
  "set-max-intset-entries": "maximum number of members of a set in the compact intset encoding",
  "set-max-listpack-entries": `maximum number of members of a set ${LISTPACK}`,
  "set-max-listpack-value": `maximum size in bytes of a set member ${LISTPACK}`,
  "stream-node-max-bytes": "maximum size in bytes of a stream node; 0 = no limit",
  "stream-node-max-entries": "maximum number of entries per stream node; 0 = no limit",
  "zset-max-listpack-entries": `maximum number of members of a sorted set ${LISTPACK}`,
  "zset-max-listpack-value": `maximum size in bytes of a sorted set member ${LISTPACK}`,
  "compat-version": "the Redis version to follow where Redis 8 changed a reply: 7.0 or 8",
  "sanitize-dump-payload": "any value is accepted: RDB files and RESTORE payloads are always fully validated",

  "slowlog-log-slower-than": "minimum duration in microseconds of a command in the slow log; -1 = disabled",
  "slowlog-max-len": "maximum number of entries in the slow log",
  "slowlog-entry-max-argc": "maximum number of arguments in an entry of SLOWLOG or COMMANDLOG",
  "slowlog-entry-max-string-len": "maximum length in bytes of an argument in such an entry",
  "commandlog-request-larger-than": "minimum size in bytes of a request in COMMANDLOG; -1 = disabled",
  "commandlog-large-request-max-len": "maximum number of large requests in COMMANDLOG",
  "commandlog-reply-larger-than": "minimum size in bytes of a reply in COMMANDLOG; -1 = disabled",
  "commandlog-large-reply-max-len": "maximum number of large replies in COMMANDLOG",
  "latency-monitor-threshold":
    "minimum duration in milliseconds of an event that LATENCY records; 0 = disabled",
  "latency-tracking": "record a latency histogram for each command",
  "latency-tracking-info-percentiles": "percentiles that INFO latencystats reports",
  "tracking-table-max-keys": "maximum number of keys tracked for client-side caching; 0 = no limit",
  "lua-memory-limit":
    "memory limit of each Lua interpreter (one for scripts, one for functions); a script that exceeds it fails",
  "lua-load-limit":
    "size limit of the sources from SCRIPT LOAD, and separately of function libraries; 0 = no limit",
  "refuse-partial":
    "fail a script from the proxy, the HTTP API or command() that needs all keys, such as for KEYS, but sees only one shard",
  "lua-write-limit":
    "size of a script's writes for the AOF and replicas at which the script fails; 0 = no limit",
  "busy-reply-threshold":
    "milliseconds that a script may run before other clients get BUSY and can kill it; 0 = never",
  "acl-pubsub-default": "whether a new user or selector starts with all Pub/Sub channels",
  "acllog-max-len": "number of entries that ACL LOG keeps",
  aclfile: "file with the users, for ACL LOAD and ACL SAVE",

  replicaof: "host and port of the master to replicate; not allowed in cluster mode",
  masterauth: "password for authenticating to the master",
  masteruser: "user name for authenticating to the master",
  "replica-serve-stale-data": "serve possibly stale data while the link to the master is down",
  "replica-read-only": "reject writes from clients on a replica",
  "replica-priority": "Sentinel promotes replicas with a lower value first; 0 = never promote this replica",
  "replica-announced": "let Sentinel list this replica to clients",
  "replica-announce-ip": "address that this replica announces to its master, for example behind NAT",
  "replica-announce-port": "port that this replica announces to its master; 0 = the value of port",
  "replica-lazy-flush": ALWAYS_LAZY,
  "replica-ignore-maxmemory": "do not evict keys on a replica; the master propagates its evictions",
  "replica-ignore-disk-write-errors":
    "a replica keeps applying the replication stream after a disk write error",
  "repl-timeout": "seconds without traffic after which a replication link is closed",
  "repl-ping-replica-period": "interval in seconds between the PINGs that a master sends to its replicas",
  "repl-backlog-size": "size of the replication backlog, which allows a partial resync after a disconnection",
  "repl-backlog-ttl": "seconds without replicas after which the backlog is freed; 0 = never",
  "repl-disable-tcp-nodelay": "replication links always use TCP_NODELAY",
  "repl-diskless-sync": "a master never uses its dump.rdb for a full sync",
  "repl-diskless-sync-delay":
    "seconds that a full sync waits for more replicas; a replica can also join a full sync that has just started",
  "repl-diskless-sync-max-replicas":
    "start a delayed full sync as soon as this many replicas are waiting; 0 = wait for the whole delay",
  "repl-diskless-load":
    "after a full sync, a replica without an AOF saves dump.rdb always (disabled), only if it had keys (on-empty-db), or never (other values)",
  "dual-channel-replication-enabled": "the RDB transfer and the replication stream share one connection",
  "min-replicas-to-write": "reject writes if fewer replicas than this are online; 0 = disabled",
  "min-replicas-max-lag":
    "maximum seconds since a replica's last acknowledgement for it to count towards min-replicas-to-write",
  "propagation-error-behavior":
    "a replica logs and skips most commands that fail; after an unknown command, it requests a full sync",

  "cluster-enabled": "run in cluster mode",
  "cluster-host-state": "set by `slotmesh host`, which shares its state with the other hosts through it",
  "cluster-solo":
    "let a node without peers or slots serve all keys and databases, including cross-slot commands",
  "cluster-pinned-databases":
    "offer the databases from 1 up in a cluster, each whole on one shard; set it on all nodes",
  "cluster-config-file": "file in which the node saves the cluster state",
  "cluster-node-timeout": "milliseconds that a node may be unreachable before it is considered failing",
  "cluster-port": "port of the cluster bus; 0 = port + 10000",
  "cluster-announce-ip": "address announced to clients and other nodes, for example behind NAT",
  "cluster-announce-hostname": "hostname announced to clients and other nodes",
  "cluster-announce-human-nodename": "the log does not use human-readable node names",
  "cluster-announce-client-ipv4":
    "address announced to IPv4 clients, if it differs from the address for other nodes",
  "cluster-announce-client-ipv6":
    "address announced to IPv6 clients, if it differs from the address for other nodes",
  "cluster-announce-client-port": "port announced to clients; 0 = the same as for other nodes",
  "cluster-announce-client-tls-port": "TLS port announced to clients; 0 = the same as for other nodes",
  "cluster-announce-port": "client port announced to clients and other nodes; 0 = the value of port",
  "cluster-announce-bus-port": "cluster bus port announced to other nodes; 0 = the actual bus port",
  "cluster-announce-tls-port": "TLS port announced to other nodes and to clients; 0 = `tls-port`",
  "cluster-preferred-endpoint-type":
    "endpoint type in redirects and CLUSTER SLOTS: ip, hostname or unknown-endpoint",
  "cluster-manual-failover-timeout":
    "milliseconds after which CLUSTER FAILOVER is aborted; use one value on all nodes",
  "cluster-migration-barrier":
    "number of replicas that a master must keep after one of its replicas migrates to an orphaned master",
  "cluster-allow-replica-migration": "let replicas migrate to orphaned masters automatically",
  "cluster-require-full-coverage": "mark the cluster as down while any hash slot is not served",
  "cluster-replica-validity-factor":
    "maximum age of a replica's data for automatic failover, as a multiple of cluster-node-timeout; 0 = no limit",
  "cluster-fast-fail":
    "fail over without waiting for the node timeout when a master's port refuses connections",
  "cluster-bus-secret":
    "shared secret that authenticates cluster bus connections; give two values to rotate it",
  "auto-failover-on-shutdown": "fail over to a replica before a master shuts down",
  "cluster-write-acks": "number of replicas that must acknowledge a write before the client gets its reply",
  "cluster-replica-no-failover": "prevent this replica from starting an automatic failover",
  "cluster-allow-reads-when-down": "serve reads while the cluster is down",
  "cluster-allow-pubsubshard-when-down": "serve sharded Pub/Sub while the cluster is down",
  "cluster-slot-stats-enabled":
    "statistics to collect for CLUSTER SLOT-STATS: no, yes, or any of cpu, net, mem",
  "cluster-link-sendbuf-limit":
    "maximum send buffer size of a cluster bus link before the link is closed; 0 = no limit",
  "cluster-blacklist-ttl": "CLUSTER FORGET always bans a node for 60 seconds",
  "cluster-databases": "only database 0 is sharded; see cluster-pinned-databases",
  "cluster-slot-migration-log-max-len":
    "maximum number of finished slot migration jobs to keep in the history",

  save: "pairs of seconds and changes: save an RDB snapshot when both are reached; empty = no automatic saves",
  dbfilename: "name of the RDB file",
  "stop-writes-on-bgsave-error": "reject writes after a background save has failed",
  rdbcompression: "compress long strings in RDB files",
  rdbchecksum: "write a checksum to RDB files and verify it when loading",
  "rdb-del-sync-files": "delete the RDB file after a full sync if the replica has persistence disabled",
  "rdb-dialect":
    "redis or valkey: the RDB format above version 11 for files, backups and replicas that announce no version",
  "rdb-key-save-delay": "delay in microseconds per key during a background save, for tests",
  "key-load-delay": "loading cannot be slowed down for tests",
  "loading-process-events-interval-bytes": "clients get replies every few milliseconds during loading",
  "rdb-save-incremental-fsync": "fsync the RDB file incrementally while it is being written",
  appendonly: "log every write to the append-only file (AOF)",
  appendfilename: "base name of the AOF files",
  appenddirname: "directory of the AOF files, inside dir",
  appendfsync: "when to fsync the AOF: always (before each reply), everysec or no",
  "no-appendfsync-on-rewrite": "do not fsync the AOF during a rewrite or a background save",
  "auto-aof-rewrite-percentage": "rewrite the AOF when it has grown by this percentage; 0 = never",
  "auto-aof-rewrite-min-size": "minimum AOF size for an automatic rewrite",
  "aof-load-truncated": "load an AOF that ends with an incomplete command or zeros, and truncate it there",
  "aof-use-rdb-preamble": "write the AOF base file in RDB format, which loads faster",
  "aof-rewrite-incremental-fsync": "fsync the AOF base file incrementally during a rewrite",
  "aof-timestamp-enabled": "write timestamp annotations to the AOF",
  "aof-disable-auto-gc": "keep obsolete AOF files after a rewrite",

  "tls-port": "TLS port for clients; 0 = none",
  "tls-cluster": "use TLS for the cluster bus, MIGRATE and slot migration",
  "tls-replication": "use TLS to the master; on a sentinel, to all instances",
  "tls-auth-clients": "whether clients must present a certificate",
  "tls-auth-clients-user": "`CN` authenticates a client as the user that its certificate names",
  "tls-cert-file": "PEM certificate, followed by any intermediate certificates",
  "tls-key-file": "PEM private key",
  "tls-key-file-pass": "passphrase of `tls-key-file`",
  "tls-client-cert-file": "certificate for outbound connections, if different",
  "tls-client-key-file": "private key of `tls-client-cert-file`",
  "tls-client-key-file-pass": "passphrase of `tls-client-key-file`",
  "tls-ca-cert-file": "CAs that verify clients and other nodes",
  "tls-ca-cert-dir": "directory of PEM files with such CAs",
  "tls-dh-params-file": "Diffie-Hellman parameters (Node only)",
  "tls-ciphers": "cipher list for TLS 1.2 (Bun and Node)",
  "tls-ciphersuites": "cipher suites for TLS 1.3 (Node only)",
  "tls-protocols": "allowed versions; empty = `TLSv1.2 TLSv1.3`",
  "tls-prefer-server-ciphers": "use the server's cipher order (Bun and Node)",
  "tls-session-caching": "let clients resume TLS sessions (always on under Deno)",
  "tls-session-cache-size": "has no effect: sessions are stored in tickets",
  "tls-session-cache-timeout": "seconds for which a session can be resumed (Bun and Node)",

  lookahead: "the keys of pipelined commands are always prefetched",
  "io-threads-always-active": ONE_THREAD,
  "min-io-threads-avoid-copy-reply": ONE_THREAD,
  "min-string-size-avoid-copy-reply":
    "large strings are sent without a copy where possible, from a fixed size",
  "min-string-size-avoid-copy-reply-threaded": ONE_THREAD,
  mptcp: SET_BY_RUNTIME,
  "repl-mptcp": SET_BY_RUNTIME,
  "rdma-port": NO_RDMA,
  "rdma-bind": NO_RDMA,
  "rdma-completion-vector": NO_RDMA,
  "rdma-rx-size": NO_RDMA,
  "gopher-enabled": "the Gopher protocol of Redis 6 is not supported",
  "tls-auto-reload-interval": "changed certificate files are always reloaded within seconds",
  "debug-context": "crash reports have no custom text",
  "enable-debug-assert": "`--engine debug` enables the additional assertions",
  "key-memory-histograms": "INFO has no histograms of key sizes",
  "hash-seed": "the hash seed cannot be chosen",
  "import-mode": "a master always expires and evicts keys",
  "lazyexpire-nested-arbitrary-keys": "keys expire in the same way inside transactions and scripts",
  "active-defrag-cycle-us": "`active-defrag-cycle-max` limits the time for defragmentation",
  "array-slice-size": NO_ARRAYS,
  "array-sparse-kmax": NO_ARRAYS,
  "array-sparse-kmin": NO_ARRAYS,
  "stream-idmp-duration": NO_IDMP,
  "stream-idmp-maxsize": NO_IDMP,
  "vset-force-single-threaded-execution": "vector sets are not supported",
  "lua-enable-deprecated-api": "scripts have no `getfenv`, `setfenv` or `newproxy`",
  "repl-rdb-channel": ONE_SYNC_LINK,
  "replica-full-sync-buffer-limit": ONE_SYNC_LINK,
  "rdb-version-check": "an unknown RDB version is always refused",
  "aof-load-corrupt-tail-max-size": "only an incomplete end of the AOF is truncated (`aof-load-truncated`)",
  "cluster-compatibility-sample-ratio": "commands are not sampled for cross-slot access",
  "cluster-config-save-behavior": "the handling of a failed save of nodes.conf is fixed",
  "cluster-message-gossip-perc": "the number of nodes determines the size of the gossip section",
  "cluster-ping-interval": "`cluster-node-timeout` determines the ping interval",
  "cluster-slot-migration-handoff-max-lag-bytes": OWN_MIGRATION,
  "cluster-slot-migration-max-archived-tasks": "use `cluster-slot-migration-log-max-len`",
  "cluster-slot-migration-sync-buffer-drain-timeout": OWN_MIGRATION,
  "cluster-slot-migration-write-pause-timeout": OWN_MIGRATION,
  "slot-migration-max-failover-repl-bytes": OWN_MIGRATION,
};
