// The flags and exit statuses that several subcommands share.
import { DEFAULT_WINDOW_MS, MEASURES } from "../../../admin/reshard/operation.ts";
import { type Flag, INTERRUPTED } from "./model.ts";

/** Flags of every subcommand that accepts directives. */
export const NODE_FLAGS = {
  engine: {
    value: "build",
    choices: ["release", "debug"],
    about:
      "keyspace build in a source checkout: release (default), or debug, which checks itself and is slow",
  },
} as const satisfies Record<string, Flag>;

/** Flags for authentication and TLS. */
export const LOGIN_FLAGS = {
  profile: {
    value: "file",
    about: "connection profile with the addresses and these settings (default: SLOTMESH_PROFILE)",
  },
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
export const CONNECTION_FLAGS = {
  port: { value: "port", about: "without an address: port of any node (default: 8001)" },
  host: {
    value: "host",
    about: "host of that node, or of an address that is only a port (default: 127.0.0.1)",
  },
  ...LOGIN_FLAGS,
} as const satisfies Record<string, Flag>;

export const CONFIRMATION_FLAGS = {
  "dry-run": { about: "show the plan without changing anything" },
  yes: { about: "do not ask for confirmation; required in scripts" },
} as const satisfies Record<string, Flag>;

export const RESHARD_FLAGS = {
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
export const COPY_FLAGS = {
  ...LOGIN_FLAGS,
  json: { about: "print the result as one line of JSON, and everything else to standard error" },
} as const satisfies Record<string, Flag>;

/** Flags that specify how to connect to the first of two deployments. */
export const SOURCE_FLAGS = {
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

/** Flags that accept a result that is not whole. */
export const INCOMPLETE_FLAGS = {
  "skip-unsupported": {
    about: "leave out the keys, indexes, compaction rules and other data that cannot be copied",
  },
  "allow-partial": { about: "accept a source that lacks data, or that cannot be read or checked in full" },
} as const satisfies Record<string, Flag>;

export const SELECTION_FLAGS = {
  match: { value: "pattern", about: "only the keys that match this glob-style pattern, and no functions" },
  "map-db": {
    value: "from=to",
    about: "treat a database of the source as another database, as in 1=0; repeatable",
  },
  "skip-db": { value: "list", about: "leave out these databases of the source, as in 1,2; repeatable" },
  ...INCOMPLETE_FLAGS,
} as const satisfies Record<string, Flag>;

/** Flags of the commands that write keys to a deployment. */
export const LOAD_FLAGS = {
  ...SELECTION_FLAGS,
  "allow-live-source": { about: "accept a source that is in use, and a copy that lacks its latest writes" },
  replace: {
    about:
      "accept a target that has data: overwrite keys, functions and indexes of the same name, and keep others",
  },
  "skip-memory-check": { about: "only warn if the estimated size of the data exceeds the target's memory" },
  "allow-eviction": { about: "let the target evict keys, including its own, to make room" },
  ...CONFIRMATION_FLAGS,
} as const satisfies Record<string, Flag>;

export const SERVER_EXITS = {
  0: "shut down on request",
  1: "failed to start, or a disk error occurred; see standard error or the log",
  70: "crashed because of an internal error; the log has a crash report",
};
export const RESHARD_EXITS = {
  0: "success, or nothing to do",
  1: "the operation was rejected or failed, or the plan was not confirmed",
  [INTERRUPTED]: "interrupted by Ctrl-C",
};
