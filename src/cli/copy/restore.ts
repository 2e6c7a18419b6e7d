// Implements `slotmesh restore`.
import { restore } from "../../admin/copy/restore/restore.ts";
import { toUnicode } from "../../resp/byte-text.ts";
import { readServer } from "../command-line/connection.ts";
import { readSelection, runCopyCommand } from "./command.ts";

/** @param args the arguments after `restore`, as byte strings (one character per byte) */
export function runRestore(args: readonly string[]): Promise<void> {
  return runCopyCommand("restore", args, ({ flags, words: [path, address], dialogue }) => {
    const options = {
      path: toUnicode(path),
      entry: readServer(flags, address),
      selection: readSelection(flags),
      replaces: flags.has("replace"),
      skipsMemoryCheck: flags.has("skip-memory-check"),
    };
    return restore(options, dialogue);
  });
}
