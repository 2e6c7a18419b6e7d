// The subcommands that copy and compare two deployments.
import { AOF_FLAGS } from "./backups.ts";
import { type Command } from "./model.ts";
import { COPY_FLAGS, LOAD_FLAGS, RESHARD_EXITS, SELECTION_FLAGS, SOURCE_FLAGS } from "./shared.ts";

export const IMPORT_COMMANDS = {
  import: {
    summary: "copy the data of a running Redis, Valkey or slotmesh into a cluster or server",
    synopsis: "redis://source:port|directory [host:port] [--follow] [--replace]",
    flags: {
      ...COPY_FLAGS,
      ...SOURCE_FLAGS,
      follow: { about: "keep copying the source's writes; Ctrl-C copies the remaining writes and exits" },
      method: {
        value: "name",
        choices: ["psync", "scan"],
        about: "how to read the source: psync or scan (default: psync if the source allows it)",
      },
      prune: {
        about: "let a rerun or a new scan delete keys that the source lacks, on a target that was empty",
      },
      ...LOAD_FLAGS,
    },
    exits: {
      ...RESHARD_EXITS,
      0: "the whole source was imported and counted",
      1: "the import was rejected or failed, or the source has received writes that the target lacks",
    },
  },
  verify: {
    summary:
      "compare the values and expiries of A and B: deployments, backups, RDB files, AOFs or s3:// URLs",
    synopsis: "A [B] [--match pattern]",
    flags: {
      ...COPY_FLAGS,
      ...SOURCE_FLAGS,
      ...SELECTION_FLAGS,
      ...AOF_FLAGS,
      limit: { value: "count", about: "number of differing keys to list (default: 100)" },
    },
    exits: {
      ...RESHARD_EXITS,
      0: "both sides are equal",
      1: "the sides differ, or could not be compared in full",
    },
  },
} as const satisfies Record<string, Command>;
