// Implements `slotmesh restore`.
import { toUnicode } from "../../base/byte-text.ts";
import { restore } from "../../copy/restore/restore.ts";
import { readServer } from "../command-line/connection.ts";
import { usageError } from "../command-line/flags.ts";
import { readSelection, runCopyCommand } from "./command.ts";
import { readStopPoint } from "./stop-point.ts";

/** @param args the arguments after `restore`, as byte strings (one character per byte) */
export function runRestore(args: readonly string[]): Promise<void> {
  return runCopyCommand("restore", args, ({ flags, words: [path, address], morePaths, ui }) => {
    if (flags.has("replace") && flags.has("keep-existing"))
      throw usageError("restore", "--replace and --keep-existing exclude each other");
    const conflictPrefix = flags.value("conflict-prefix");
    if (conflictPrefix !== undefined && !flags.has("keep-existing"))
      throw usageError("restore", "--conflict-prefix needs --keep-existing");
    if (conflictPrefix !== undefined && !/^[^{}]+$/.test(conflictPrefix))
      throw usageError("restore", "--conflict-prefix needs a text without braces, such as restored:");
    const options = {
      path: toUnicode(path),
      morePaths: morePaths.map(toUnicode),
      stop: readStopPoint(flags, "restore"),
      entry: readServer(flags, address),
      selection: readSelection(flags),
      replaces: flags.has("replace"),
      keepsExisting: flags.has("keep-existing"),
      conflictPrefix,
      skipsMemoryCheck: flags.has("skip-memory-check"),
      allowsEviction: flags.has("allow-eviction"),
      allowsPartial: flags.has("allow-partial"),
      allowsLiveSource: flags.has("allow-live-source"),
    };
    return restore(options, ui);
  });
}
