// The table of `slotmesh` subcommands, with their flags and exit statuses. Flag parsing, `--help`, shell
// completion and docs/operators/command-line.md are all derived from this table.
import { DEFAULT_WINDOW_MS, MEASURES } from "../../admin/reshard/operation.ts";
import type { Name } from "../../config/directives.ts";

export interface Flag {
  /** Placeholder for the flag's value in the help text. Undefined for a boolean flag. */
  readonly value?: string;
  /** The allowed values, if the flag accepts only a fixed set. */
  readonly choices?: readonly string[];
  readonly about: string;
}

export interface Command {
  readonly summary: string;
  /** The arguments shown after the subcommand in the usage line. */
  readonly synopsis: string;
  /** The choices for the first positional argument, with their descriptions. */
  readonly words?: Readonly<Record<string, string>>;
  readonly flags?: Readonly<Record<string, Flag>>;
  /** True if the subcommand also accepts redis.conf directives as flags. */
  readonly takesDirectives?: true;
  /** The most commonly used directives, which `--help` lists by name. */
  readonly commonDirectives?: readonly Name[];
  readonly exits: Readonly<Record<number, string>>;
}

/** Exit status after Ctrl-C. By shell convention it is 128 plus the number of SIGINT. */
export const INTERRUPTED = 130;
/** Exit status for an invalid command line. */
export const USAGE_ERROR = 1;

/** Flags of every subcommand that accepts directives. */
const NODE_FLAGS = {
  engine: {
    value: "build",
    choices: ["release", "debug"],
    about: "build of the WebAssembly keyspace: release (default), or debug, which checks itself and is slow",
  },
} as const satisfies Record<string, Flag>;

/** Flags for authentication and TLS. */
const LOGIN_FLAGS = {
  user: {
    value: "name",
    about: "ACL user to authenticate as (default: the default user)",
  },
  pass: {
    value: "password",
    about: "password; prefer the REDISCLI_AUTH environment variable, which ps does not show",
  },
  tls: { about: "connect with TLS" },
  cacert: {
    value: "file",
    about: "CA certificate that verifies the nodes (default: the runtime's root CAs)",
  },
  cacertdir: { value: "path", about: "directory of CA certificates that verify the nodes" },
  cert: { value: "file", about: "client certificate, for nodes that require one" },
  key: { value: "file", about: "private key of the client certificate" },
  sni: { value: "name", about: "TLS server name to send; every node's certificate must match it" },
} as const satisfies Record<string, Flag>;

/** Flags that specify how to connect to a running cluster. An address among the arguments overrides them. */
const CONNECTION_FLAGS = {
  port: { value: "port", about: "without an address: port of any node (default: 8001)" },
  host: {
    value: "host",
    about: "host of that node, or of an address that is only a port (default: 127.0.0.1)",
  },
  ...LOGIN_FLAGS,
} as const satisfies Record<string, Flag>;

const CONFIRMATION_FLAGS = {
  "dry-run": { about: "show the plan without changing anything" },
  yes: { about: "do not ask for confirmation; required in scripts" },
} as const satisfies Record<string, Flag>;

const RESHARD_FLAGS = {
  ...CONNECTION_FLAGS,
  by: {
    value: "measure",
    choices: MEASURES,
    about:
      "what to balance across masters: slots, keys, memory, or load, which counts requests (default: slots)",
  },
  window: {
    value: "seconds",
    about: `with --by load: how long to count requests (default: ${DEFAULT_WINDOW_MS / 1000})`,
  },
  weight: {
    value: "node=weight",
    about:
      "relative share of a master, as in 8001=2; 0 moves all its slots away; repeatable (default weight: 1)",
  },
  "allow-eviction": { about: "move slots even if a target must evict keys to make room for them" },
  ...CONFIRMATION_FLAGS,
} as const satisfies Record<string, Flag>;

/** The flags of the commands that copy or compare data. Their arguments name the servers. */
const COPY_FLAGS = {
  ...LOGIN_FLAGS,
  json: { about: "print the result as one line of JSON, and everything else to standard error" },
} as const satisfies Record<string, Flag>;

/** Flags that specify how to connect to the first of two deployments. */
const SOURCE_FLAGS = {
  "source-user": { value: "name", about: "like --user, for the source" },
  "source-pass": {
    value: "password",
    about: "like --pass, for the source; prefer the SLOTMESH_SOURCE_AUTH environment variable",
  },
  "source-tls": { about: "like --tls, for the source; a rediss:// URL implies it" },
  "source-cacert": { value: "file", about: "like --cacert, for the source" },
  "source-cacertdir": { value: "path", about: "like --cacertdir, for the source" },
  "source-cert": { value: "file", about: "like --cert, for the source" },
  "source-key": { value: "file", about: "like --key, for the source" },
  "source-sni": { value: "name", about: "like --sni, for the source" },
} as const satisfies Record<string, Flag>;

const SELECTION_FLAGS = {
  match: { value: "pattern", about: "only the keys that match this glob-style pattern, and no functions" },
  "map-db": {
    value: "from=to",
    about: "treat a database of the source as another database, as in 1=0; repeatable",
  },
  "skip-db": { value: "list", about: "leave out these databases of the source, as in 1,2; repeatable" },
  "skip-unsupported": {
    about: "leave out the keys and search indexes that slotmesh or the target does not support",
  },
} as const satisfies Record<string, Flag>;

/** Flags of the commands that write keys to a deployment. */
const LOAD_FLAGS = {
  ...SELECTION_FLAGS,
  replace: {
    about:
      "accept a target that has data: overwrite keys, functions and indexes of the same name, and keep others",
  },
  "skip-memory-check": { about: "only warn if the estimated size of the data exceeds the target's memory" },
  ...CONFIRMATION_FLAGS,
} as const satisfies Record<string, Flag>;

const SERVER_EXITS = {
  0: "shut down on request",
  1: "failed to start, or a disk error occurred; see standard error or the log",
  70: "crashed because of an internal error; the log has a crash report",
};
const RESHARD_EXITS = {
  0: "success, or nothing to do",
  1: "the operation was rejected or failed, or the plan was not confirmed",
  [INTERRUPTED]: "interrupted by Ctrl-C",
};

export const COMMANDS = {
  server: {
    summary: "run a single node, in cluster mode unless you pass --cluster-enabled no",
    synopsis: "[redis.conf] [--directive value ...]",
    takesDirectives: true,
    commonDirectives: [
      "port",
      "dir",
      "bind",
      "requirepass",
      "maxmemory",
      "appendonly",
      "replicaof",
      "daemonize",
    ],
    exits: SERVER_EXITS,
  },
  cluster: {
    summary: "run a local cluster, one process per node, until Ctrl-C",
    synopsis: "[redis.conf] [--masters 3] [--replicas 1] [--port 8001] [--directive value ...]",
    flags: {
      masters: { value: "count", about: "number of masters (default: 3, or 1 with --sentinels)" },
      replicas: { value: "count", about: "number of replicas per master (default: 1)" },
      port: {
        value: "port",
        about: "first of the nodes' consecutive ports (default: 8001, or 6379 with --sentinels)",
      },
      dir: {
        value: "path",
        about: "keep the nodes' files here for the next start (default: a temporary directory)",
      },
      sentinels: {
        value: "count",
        about: "disable cluster mode and monitor the masters with this many sentinels",
      },
      "sentinel-port": { value: "port", about: "port of the first sentinel (default: --port + 20000)" },
      tls: { about: "use only TLS, with a throwaway CA and certificates unless tls-cert-file is set" },
      dashboard: { about: "serve the dashboard on loopback, and print its URL" },
      rest: { about: "serve Upstash's HTTP API on loopback, and print its URL and a random token" },
      "rest-port": { value: "port", about: "with --rest: port of the HTTP API (default: a free port)" },
      "rest-token-file": { value: "file", about: "with --rest: like --token-file of slotmesh rest" },
      json: { about: "print only one line of JSON, when all nodes are ready" },
    },
    takesDirectives: true,
    exits: { 0: "shut down on request", 1: "failed to start, or all nodes have exited" },
  },
  host: {
    summary: "run this machine's nodes of a cluster on several machines; the same command on each machine",
    synopsis: "[redis.conf] --dir path [--bind address] [--port 7000] [--peers a:7000,b:7000,c:7000]",
    flags: {
      dir: { value: "path", about: "directory for the files of all nodes of this host; required" },
      port: { value: "port", about: "first of the nodes' consecutive ports (default: 7000)" },
      peers: {
        value: "list",
        about: "each host's address and first port, separated by commas (default: this host alone)",
      },
      nodes: { value: "count", about: "number of nodes on this host (default: by cores and memory)" },
      replicas: {
        value: "count",
        about: "number of replicas per master (default: 1, or 0 on a single host)",
      },
      memory: {
        value: "size",
        about: "memory for all nodes together, as in 48gb (default: the machine's, or the container's limit)",
      },
      "proxy-port": { value: "port", about: "also serve clients without cluster support on this port" },
      "http-port": { value: "port", about: "serve the probes /ready, /serving and /live on this port" },
      insecure: { about: "allow clients and nodes without authentication beyond loopback" },
    },
    takesDirectives: true,
    commonDirectives: ["bind", "cluster-write-acks", "availability-zone", "cluster-announce-hostname"],
    exits: { 0: "shut down on request", 1: "failed to start, or a node could not save its data at shutdown" },
  },
  sentinel: {
    summary: "run a sentinel, which monitors masters and performs automatic failover",
    synopsis: "sentinel.conf [--port 26379] [--directive value ...]",
    takesDirectives: true,
    exits: SERVER_EXITS,
  },
  proxy: {
    summary: "run a sharding proxy in front of several masters or a cluster",
    synopsis: "proxy.yml [--port 22121]",
    flags: { port: { value: "port", about: "port to listen on; overrides the configuration file" } },
    exits: { 0: "shut down on request", 1: "failed to start" },
  },
  rest: {
    summary: "serve Upstash's HTTP API in front of a running server, cluster or Sentinel set",
    synopsis: "[host:port...] [--http-port port] [--token-file file]",
    flags: {
      ...CONNECTION_FLAGS,
      db: { value: "number", about: "database of a single server or a Sentinel set (default: 0)" },
      master: { value: "name", about: "the addresses are sentinels: serve the master with this name" },
      "sentinel-user": {
        value: "name",
        about: "ACL user of the sentinels; SLOTMESH_SENTINEL_AUTH sets their password (default: no login)",
      },
      "token-file": {
        value: "file",
        about:
          "tokens and their ACL users; SIGHUP reloads it (default: SLOTMESH_REST_TOKEN, or a random token)",
      },
      "read-only": { about: "restrict all tokens to commands that only read" },
      bind: { value: "address", about: "address of the HTTP API (default: 127.0.0.1)" },
      "http-port": { value: "port", about: "port of the HTTP API (default: a free port)" },
      "http-cert": {
        value: "file",
        about: "serve HTTPS with this certificate; it is reloaded when it changes",
      },
      "http-key": { value: "file", about: "private key of that certificate" },
      "allow-origin": {
        value: "origin",
        about: "accept requests from web pages of this origin, or * for all; repeatable (default: none)",
      },
      "max-body": { value: "size", about: "largest request body (default: 16mb)" },
      "max-reply": { value: "size", about: "largest size of the replies to one request (default: 64mb)" },
      "max-pipeline": { value: "count", about: "commands in a pipeline or transaction (default: 10000)" },
      "max-streams": { value: "count", about: "open subscriptions and monitors (default: 256)" },
      "max-blocked": { value: "count", about: "requests with a blocking command (default: 256)" },
      "max-connections": { value: "count", about: "HTTP connections (default: 4096)" },
      json: { about: "print the URL and a random token as one line of JSON" },
    },
    exits: { 0: "shut down on request", 1: "failed to start" },
  },
  dashboard: {
    summary: "show a running server, cluster or Sentinel set live in the browser, with a console",
    synopsis: "[host:port] [--allow-changes]",
    flags: {
      ...CONNECTION_FLAGS,
      "sentinel-user": {
        value: "name",
        about: "ACL user of the sentinels, if it differs; SLOTMESH_SENTINEL_AUTH sets their password",
      },
      "allow-changes": {
        about: "enable all console commands, failover, rebalance, drain and hot-key tracking",
      },
      "http-port": { value: "port", about: "port of the dashboard on 127.0.0.1 (default: a free port)" },
    },
    exits: { 0: "shut down on request", 1: "failed to start" },
  },
  status: {
    summary: "show the roles, slots, keys, memory, throughput and replica lag of a running cluster",
    synopsis: "[host:port] [--watch] [--json]",
    flags: {
      ...CONNECTION_FLAGS,
      watch: { about: "refresh every second until Ctrl-C" },
      json: { about: "print one line of JSON instead of a table" },
    },
    exits: {
      0: "the cluster serves all slots",
      1: "the cluster is down or unreachable, or a master that owns slots does not respond or cannot write to its disk",
      [INTERRUPTED]: "interrupted by Ctrl-C",
    },
  },
  doctor: {
    summary: "report what would take a running cluster down, with a remedy for each finding",
    synopsis: "[host:port] [--json]",
    flags: { ...CONNECTION_FLAGS, json: { about: "print one line of JSON instead of text" } },
    exits: {
      0: "no finding is serious",
      1: "a finding is serious, or the cluster is unreachable",
      [INTERRUPTED]: "interrupted by Ctrl-C",
    },
  },
  hotkeys: {
    summary: "find the keys with the most CPU time, traffic or requests in a running cluster or server",
    synopsis: "[host:port] [--duration 5] [--count 10] [--by cpu|net|requests] [--json]",
    flags: {
      ...CONNECTION_FLAGS,
      duration: { value: "seconds", about: "how long to track (default: 5)" },
      count: { value: "count", about: "number of keys to show, at most 64 (default: 10)" },
      by: {
        value: "metric",
        choices: ["cpu", "net", "requests"],
        about: "what to sort by: cpu, net or requests (default: cpu)",
      },
      existing: { about: "show the results of the current or last tracking instead of starting one" },
      json: { about: "print one line of JSON instead of a table" },
    },
    exits: {
      0: "all nodes returned results",
      1: "a node is unreachable, lacks HOTKEYS or the metric, or is already tracking",
      [INTERRUPTED]: "interrupted by Ctrl-C",
    },
  },
  create: {
    summary: "form a cluster from running, empty nodes, with each shard's nodes in different failure domains",
    synopsis: "host:port... [--replicas 1]",
    flags: {
      ...CONNECTION_FLAGS,
      replicas: { value: "count", about: "number of replicas per master (default: 1)" },
      ...CONFIRMATION_FLAGS,
    },
    exits: RESHARD_EXITS,
  },
  rebalance: {
    summary: "balance the slots of a running cluster across its masters",
    synopsis: "[host:port] [--by slots|keys|memory|load] [--weight node=2] [--watch] [--placement]",
    flags: {
      ...RESHARD_FLAGS,
      watch: { about: "keep balancing by load until Ctrl-C; acts only on an imbalance that lasts" },
      placement: { about: "spread masters and replicas over the failure domains, instead of moving slots" },
    },
    exits: RESHARD_EXITS,
  },
  "add-node": {
    summary: "add a running, empty node to a cluster, as a master with a share of the slots or as a replica",
    synopsis: "new-host:port [host:port] [--replica-of <node>|fewest]",
    flags: {
      ...RESHARD_FLAGS,
      "replica-of": {
        value: "node",
        about: 'add the node as a replica of this master; "fewest" picks the master with the fewest replicas',
      },
    },
    exits: RESHARD_EXITS,
  },
  drain: {
    summary:
      "move the slots and replicas of a node or of a whole host elsewhere, then remove it from the cluster",
    synopsis: "port|host:port|node-id|host [host:port]",
    flags: RESHARD_FLAGS,
    exits: RESHARD_EXITS,
  },
  failover: {
    summary: "promote a replica of a running cluster to master, without losing writes",
    synopsis: "port|host:port|node-id [host:port]",
    flags: { ...CONNECTION_FLAGS, ...CONFIRMATION_FLAGS },
    exits: { ...RESHARD_EXITS, 0: "success" },
  },
  acl: {
    summary: "apply an ACL file to every node of a running cluster",
    synopsis: "apply users.acl [host:port] [--dry-run] [--yes]",
    words: {
      apply:
        "create, change and delete users to match the file; the default user changes only if the file has it",
    },
    flags: { ...CONNECTION_FLAGS, ...CONFIRMATION_FLAGS },
    exits: {
      ...RESHARD_EXITS,
      1: "the file was rejected, the plan was not confirmed, or a node could not be reached, changed or saved",
    },
  },
  config: {
    summary: "change a setting on every node of a running cluster, and persist it",
    synopsis: "set name value [host:port] [--dry-run] [--yes]",
    words: { set: "run CONFIG SET and CONFIG REWRITE on every node" },
    flags: { ...CONNECTION_FLAGS, ...CONFIRMATION_FLAGS },
    exits: {
      ...RESHARD_EXITS,
      1: "the value was rejected, the plan was not confirmed, or a node could not be reached, changed or saved",
    },
  },
  backup: {
    summary: "save a cluster or server as RDB files and a manifest, in a new directory",
    synopsis: "host:port directory",
    flags: {
      ...COPY_FLAGS,
      "dry-run": CONFIRMATION_FLAGS["dry-run"],
      yes: { about: "has no effect: a backup changes no data, so it asks for no confirmation" },
    },
    exits: { ...RESHARD_EXITS, 0: "the backup is complete", 1: "the backup failed" },
  },
  restore: {
    summary: "load a backup or an RDB file into a cluster or server",
    synopsis: "directory|file.rdb host:port [--match pattern] [--replace|--keep-existing]",
    flags: {
      ...COPY_FLAGS,
      "keep-existing": {
        about: "accept a target that is in use: add only the keys, functions and indexes that it lacks",
      },
      ...LOAD_FLAGS,
    },
    exits: { ...RESHARD_EXITS, 0: "the keys were restored and counted" },
  },
  import: {
    summary: "copy the data of a running Redis, Valkey or slotmesh into a cluster or server",
    synopsis: "redis://source:port host:port [--follow] [--replace]",
    flags: {
      ...COPY_FLAGS,
      ...SOURCE_FLAGS,
      follow: { about: "keep copying the source's writes; Ctrl-C copies the remaining writes and exits" },
      method: {
        value: "name",
        choices: ["psync", "scan"],
        about: "how to read the source: psync, or scan with DUMP (default: psync if the source allows it)",
      },
      prune: {
        about: "let a rerun or a new scan delete keys that the source lacks, on a target that was empty",
      },
      ...LOAD_FLAGS,
    },
    exits: {
      ...RESHARD_EXITS,
      0: "the keys were imported and counted",
      1: "the import was rejected or failed, or --follow was stopped while it was not safe to switch",
    },
  },
  verify: {
    summary: "compare the values and expiries of A and B: deployments, backups or RDB files",
    synopsis: "A B [--match pattern]",
    flags: {
      ...COPY_FLAGS,
      ...SOURCE_FLAGS,
      ...SELECTION_FLAGS,
      limit: { value: "count", about: "number of differing keys to list (default: 100)" },
    },
    exits: { ...RESHARD_EXITS, 0: "both sides are equal", 1: "the sides differ, or one could not be read" },
  },
  chaos: {
    summary: "inject node and network faults into a running `slotmesh cluster`",
    synopsis: "<fault> <port>... | heal | --for <seconds>",
    words: {
      kill: "kill the nodes on the given ports, like kill -9; they stay down until restarted: kill 8001 8002",
      stop: "shut nodes down gracefully, like SHUTDOWN; they stay down until restarted",
      restart:
        "restart nodes; a restarted master and its replicas lose all keys, unless you pass --keep-data or the cluster has a --dir",
      pause: "pause nodes, like SIGSTOP: connections stay open, but nothing is answered",
      resume: "resume paused nodes",
      failover: "promote a replica to master without losing writes",
      partition:
        "split the network into groups; unlisted nodes form one more group: partition 8001,8004 8002",
      delay: "delay traffic between nodes: delay <from> <to> <milliseconds>, where 'all' means every node",
      drop: "simulate packet loss between nodes; lost data is retransmitted and arrives late: drop 0.01",
      heal: "undo all faults and wait until the cluster is healthy",
    },
    flags: {
      "keep-data": { about: "with restart: save a snapshot first, so that the node keeps its keys" },
      for: {
        value: "seconds",
        about: "inject random faults for this long, healing each one before the next",
      },
      seed: { value: "number", about: "with --for: repeat the faults of the run that printed this seed" },
      port: {
        value: "port",
        about: "first port of the target cluster; required if several clusters are running",
      },
    },
    exits: { 0: "success", 1: "the fault could not be injected, or the cluster did not recover" },
  },
  "check-config": {
    summary: "validate a configuration without starting a node",
    synopsis: "redis.conf|sentinel.conf|proxy.yml [--directive value ...]",
    takesDirectives: true,
    exits: { 0: "the configuration is valid", 1: "the configuration is invalid" },
  },
  completion: {
    summary: "print a shell completion script",
    synopsis: "bash|zsh|fish",
    words: {
      bash: "load with: source <(slotmesh completion bash)",
      zsh: "load after compinit with: source <(slotmesh completion zsh)",
      fish: "load with: slotmesh completion fish | source",
    },
    exits: { 0: "success", [USAGE_ERROR]: "unknown shell" },
  },
} as const satisfies Record<string, Command>;

export type CommandName = keyof typeof COMMANDS;
export type Shell = keyof typeof COMMANDS.completion.words;

/** The headings of `slotmesh --help`. */
export const COMMAND_GROUPS = {
  "run servers": ["server", "cluster", "host", "sentinel", "proxy", "rest"],
  "inspect a running cluster": ["dashboard", "status", "doctor", "hotkeys"],
  "change a running cluster": ["create", "rebalance", "add-node", "drain", "failover", "acl", "config"],
  "copy data": ["backup", "restore", "import", "verify"],
  "other tools": ["chaos", "check-config", "completion"],
} as const satisfies Record<string, readonly CommandName[]>;

/** Subcommands that change the topology of a running cluster. */
const OPERATIONS = ["rebalance", "add-node", "drain", "failover"] as const satisfies readonly CommandName[];
export type Operation = (typeof OPERATIONS)[number];

/** Subcommands that act on a running cluster. They also accept a prefix: `slotmesh cluster drain`. */
export const RUNNING_CLUSTER_COMMANDS = [
  "status",
  "doctor",
  "hotkeys",
  "acl",
  "config",
  "chaos",
  "dashboard",
  "rest",
  ...OPERATIONS,
] as const satisfies readonly CommandName[];

const connectionFlags = new Set<Flag>(Object.values({ ...CONNECTION_FLAGS, ...SOURCE_FLAGS }));
export const isConnectionFlag = (flag: Flag): boolean => connectionFlags.has(flag);

export const commandEntries = Object.entries<Command>(COMMANDS);

export const flagsOf = ({ flags = {}, takesDirectives }: Command): [name: string, flag: Flag][] =>
  Object.entries(takesDirectives ? { ...flags, ...NODE_FLAGS } : flags);
