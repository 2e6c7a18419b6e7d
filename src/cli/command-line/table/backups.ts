// The subcommands that write and load backups.
import { type Command, type Flag } from "./model.ts";
import { CONFIRMATION_FLAGS, COPY_FLAGS, LOAD_FLAGS, RESHARD_EXITS } from "./shared.ts";

export const AOF_FLAGS = {
  "before-flush": { about: "replay the AOFs or the bucket up to the last FLUSHALL or FLUSHDB" },
  flushes: { value: "count", about: "with --before-flush: the number of flushes to undo (default: 1)" },
  "flush-id": { value: "id,...", about: "with --before-flush: undo these flushes, which the plan lists" },
  until: {
    value: "time",
    about: "replay each AOF or the bucket up to this time: 2026-05-04T13:30:00Z, or Unix seconds",
  },
} as const satisfies Record<string, Flag>;

export const BACKUP_COMMANDS = {
  backup: {
    summary: "save a cluster or server as RDB files and a manifest, in a new directory or S3 prefix",
    synopsis: "[host:port] directory|s3://bucket/prefix",
    flags: {
      ...COPY_FLAGS,
      "dry-run": CONFIRMATION_FLAGS["dry-run"],
      yes: { about: "has no effect: a backup changes no data, so it asks for no confirmation" },
    },
    exits: { ...RESHARD_EXITS, 0: "the backup is complete", 1: "the backup failed" },
  },
  restore: {
    summary: "load a backup, an RDB file, AOFs or a server's bucket into a cluster or server",
    synopsis:
      "directory...|file.rdb|s3://bucket/prefix [host:port] [--match pattern] [--replace|--keep-existing]",
    flags: {
      ...COPY_FLAGS,
      "keep-existing": {
        about: "accept a target that is in use: add only the keys, functions and indexes that it lacks",
      },
      "conflict-prefix": {
        value: "text",
        about: "with --keep-existing: if the target's value differs, restore the key with this prefix",
      },
      ...AOF_FLAGS,
      ...LOAD_FLAGS,
    },
    exits: { ...RESHARD_EXITS, 0: "the whole source was restored and counted" },
  },
} as const satisfies Record<string, Command>;
