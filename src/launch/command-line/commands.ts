// The table of `slotmesh` subcommands, with their flags and exit statuses. Flag parsing, `--help`, shell
// completion and docs/command-line.md are all derived from this table.
import type { Name } from "../../server/config/directives.ts";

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
  readonly usual?: readonly Name[];
  readonly exits: Readonly<Record<number, string>>;
}

/** Exit status after Ctrl-C. By shell convention it is 128 plus the number of SIGINT. */
export const INTERRUPTED = 130;
/** Exit status for an invalid command line. */
export const MISUSED = 1;

/** The quantities that `--by` can balance across masters. */
export const MEASURES = ["slots", "keys", "memory"] as const;

/** Flags of every subcommand that accepts directives. */
const NODE_FLAGS = {
  engine: {
    value: "build",
    choices: ["release", "debug"],
    about: "debug = the engine that checks itself, for tracking a fault down",
  },
} as const satisfies Record<string, Flag>;

/** Flags that specify how to connect to a running cluster. */
const ENTRY = {
  port: { value: "port", about: "of any node of the running cluster; 8001 unless said" },
  host: { value: "host", about: "where that node runs; 127.0.0.1 unless said" },
  user: { value: "name", about: "the user to be, where passwords belong to users" },
  pass: { value: "password", about: "better in REDISCLI_AUTH, where no list of processes shows it" },
} as const satisfies Record<string, Flag>;

const CHANGE = {
  ...ENTRY,
  by: { value: "measure", choices: MEASURES, about: "what masters are to have alike: slots, keys or memory" },
  weight: { value: "node=2", about: "twice as much for this master; 0 = nothing" },
  "dry-run": { about: "show the plan and change nothing" },
  yes: { about: "do not ask for confirmation; needed in scripts" },
} as const satisfies Record<string, Flag>;

const SERVED = {
  0: "it ended as it was told",
  1: "it did not start, or its disk failed; standard error or its log says why",
  70: "a defect of slotmesh ended it; its log has a crash report",
};
const CHANGED = {
  0: "done, or nothing to do",
  1: "refused, failed, or the plan was not confirmed",
  [INTERRUPTED]: "ended by ctrl-C",
};

export const COMMANDS = {
  server: {
    summary: "runs one node",
    synopsis: "[redis.conf] [--directive value ...]",
    takesDirectives: true,
    usual: ["port", "dir", "bind", "requirepass", "maxmemory", "appendonly", "replicaof", "daemonize"],
    exits: SERVED,
  },
  cluster: {
    summary: "runs a whole cluster, a process for each node, until ctrl-C",
    synopsis: "[redis.conf] [--masters 3] [--replicas 1] [--port 8001] [--directive value ...]",
    flags: {
      masters: { value: "count", about: "3 unless said; with sentinels 1" },
      replicas: { value: "count", about: "of each master; 1 unless said" },
      port: {
        value: "port",
        about: "of the first node, the others follow; 8001 unless said, with sentinels 6379",
      },
      dir: { value: "path", about: "keeps the nodes' files for the next start; without it they are removed" },
      sentinels: { value: "count", about: "so many sentinels watch the masters, and there is no cluster" },
      "sentinel-port": { value: "port", about: "of the first sentinel; 20000 above --port unless said" },
      json: { about: "print one line of JSON when all nodes are ready, and nothing else" },
    },
    takesDirectives: true,
    exits: { 0: "it ended as it was told", 1: "it did not start, or no node is left" },
  },
  sentinel: {
    summary: "watches masters and replaces one that fails",
    synopsis: "sentinel.conf [--port 26379] [--directive value ...]",
    takesDirectives: true,
    exits: SERVED,
  },
  proxy: {
    summary: "stands before several masters, or a cluster, on one port",
    synopsis: "proxy.yml [--port 22121]",
    flags: { port: { value: "port", about: "where it listens, whatever the file says" } },
    exits: { 0: "it ended as it was told", 1: "it did not start" },
  },
  status: {
    summary: "shows the nodes of a running cluster: roles, slots, keys, memory, requests and links",
    synopsis: "[host:port] [--watch] [--json]",
    flags: {
      ...ENTRY,
      watch: { about: "show it anew each second, until ctrl-C" },
      json: { about: "one line of JSON" },
    },
    exits: {
      0: "the cluster serves all slots",
      1: "it does not, or a master that owns slots does not answer",
      [INTERRUPTED]: "ended by ctrl-C",
    },
  },
  rebalance: {
    summary: "evens out the slots of a running cluster",
    synopsis: "[--by slots|keys|memory] [--weight node=2]",
    flags: CHANGE,
    exits: CHANGED,
  },
  "add-node": {
    summary: "has a running node join a cluster and gives it its share",
    synopsis: "host:port [--replica-of node|fewest]",
    flags: {
      ...CHANGE,
      "replica-of": { value: "node", about: "make it a replica; fewest = of the master that has fewest" },
    },
    exits: CHANGED,
  },
  drain: {
    summary: "spreads what a node has over the others, which then forget it: it can be stopped",
    synopsis: "node",
    flags: CHANGE,
    exits: CHANGED,
  },
  chaos: {
    summary: "breaks nodes of a running `slotmesh cluster` and its network on purpose",
    synopsis: "fault port... | heal | --for 60",
    words: {
      kill: "ends a node as kill -9; it stays down until it is restarted",
      stop: "ends it as SHUTDOWN does",
      restart:
        "starts it again from its files; without --dir or --keep-data, a master's shard loses its keys",
      pause: "has it stand still: connections stay open, and nothing is answered",
      resume: "has it go on",
      failover: "has a replica take its master's place, without losing a write",
      partition: "cuts the network between parts, 8001,8004 8002, and the rest",
      delay: "has what nodes send others arrive later: 8001 8002 50, in milliseconds; all = all nodes",
      drop: "loses a share of what nodes send each other, 0.01, which comes later then",
      heal: "undoes all of that, and waits until the cluster is whole",
    },
    flags: {
      "keep-data": { about: "for restart: save a snapshot first, so that the node keeps its keys" },
      for: { value: "seconds", about: "faults at random for so long, each healed before the next" },
      seed: { value: "number", about: "draws the same faults as the run that told it" },
      port: { value: "port", about: "the first port of the cluster, where several run" },
    },
    exits: { 0: "done", 1: "refused, or the cluster did not become whole" },
  },
  "check-config": {
    summary: "tells what a start would make of a configuration",
    synopsis: "redis.conf|sentinel.conf|proxy.yml [--directive value ...]",
    takesDirectives: true,
    exits: { 0: "a node would start with it", 1: "none would" },
  },
  completion: {
    summary: "prints what has a shell complete this command line",
    synopsis: "shell",
    words: {
      bash: "source <(slotmesh completion bash)",
      zsh: "source <(slotmesh completion zsh), after compinit",
      fish: "slotmesh completion fish | source",
    },
    exits: { 0: "printed", [MISUSED]: "no such shell" },
  },
} as const satisfies Record<string, Command>;

export type CommandName = keyof typeof COMMANDS;
export type Shell = keyof typeof COMMANDS.completion.words;

/** Subcommands that reshard a running cluster. */
const OPERATIONS = ["rebalance", "add-node", "drain"] as const satisfies readonly CommandName[];
export type Operation = (typeof OPERATIONS)[number];

/**
 * Subcommands that act on a running cluster. They also accept a `cluster` prefix: `slotmesh cluster drain`.
 */
export const OF_RUNNING = ["status", "chaos", ...OPERATIONS] as const satisfies readonly CommandName[];

export const commandEntries = Object.entries<Command>(COMMANDS);

export const flagsOf = ({ flags = {}, takesDirectives }: Command): [name: string, flag: Flag][] =>
  Object.entries(takesDirectives ? { ...flags, ...NODE_FLAGS } : flags);
