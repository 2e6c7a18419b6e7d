// The subcommands that write and load backups.
import { type Command } from "./model.ts";
import { CONFIRMATION_FLAGS, COPY_FLAGS, LOAD_FLAGS, RESHARD_EXITS } from "./shared.ts";

export const BACKUP_COMMANDS = {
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
} as const satisfies Record<string, Command>;
