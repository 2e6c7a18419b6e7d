// The table of `slotmesh` subcommands, with their flags and exit statuses. Flag parsing, `--help`, shell
// completion and docs/operators/command-line.md are all derived from this table.
import { checkout } from "../../engine/wasm-files.ts";
import { BACKUP_COMMANDS } from "./table/backups.ts";
import { CHANGE_COMMANDS } from "./table/changes.ts";
import { IMPORT_COMMANDS } from "./table/imports.ts";
import { INSPECTION_COMMANDS } from "./table/inspection.ts";
import type { Command, Flag } from "./table/model.ts";
import { SERVER_COMMANDS } from "./table/servers.ts";
import { CONNECTION_FLAGS, NODE_FLAGS, SOURCE_FLAGS } from "./table/shared.ts";
import { TOOL_COMMANDS } from "./table/tools.ts";

export { type Command, type Flag, INTERRUPTED, USAGE_ERROR } from "./table/model.ts";

export const COMMANDS = {
  ...SERVER_COMMANDS,
  ...INSPECTION_COMMANDS,
  ...CHANGE_COMMANDS,
  ...BACKUP_COMMANDS,
  ...IMPORT_COMMANDS,
  ...TOOL_COMMANDS,
} as const satisfies Record<string, Command>;

export type CommandName = keyof typeof COMMANDS;
export type Shell = keyof typeof COMMANDS.completion.words;

/** The headings of `slotmesh --help`. */
export const COMMAND_GROUPS = {
  "run servers": ["server", "cluster", "run", "host", "sentinel", "proxy", "rest"],
  "inspect a running cluster": ["dashboard", "status", "doctor", "hotkeys"],
  "change a running cluster": [
    "create",
    "rebalance",
    "add-node",
    "drain",
    "failover",
    "recover",
    "acl",
    "config",
  ],
  "copy data": ["backup", "restore", "import", "verify"],
  "other tools": ["init", "chaos", "check-config", "completion"],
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

/** Returns the flags that help and completion offer. Only a source checkout has a second engine to choose. */
export const flagsOf = ({ flags = {}, takesDirectives, isEmbedded }: Command): [name: string, flag: Flag][] =>
  Object.entries(
    takesDirectives && !isEmbedded && checkout !== undefined ? { ...flags, ...NODE_FLAGS } : flags,
  );
