// Implements `slotmesh backup`.
import { toUnicode } from "../../base/byte-text.ts";
import { backUp } from "../../copy/backup/backup.ts";
import { ValueDecoder } from "../../copy/source/values.ts";
import { readServer } from "../command-line/connection.ts";
import { runCopyCommand } from "./command.ts";

/** @param args the arguments after `backup`, as byte strings (one character per byte) */
export function runBackup(args: readonly string[]): Promise<void> {
  return runCopyCommand("backup", args, ({ flags, words: [address, directory], ui }) => {
    const options = {
      entry: readServer(flags, address),
      directory: toUnicode(directory),
      decoder: new ValueDecoder(),
      isDryRun: flags.has("dry-run"),
    };
    return backUp(options, ui);
  });
}
