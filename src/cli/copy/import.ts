// Implements `slotmesh import`.
import type { Method } from "../../copy/import/model.ts";
import { importData } from "../../copy/import/operation.ts";
import { readServer } from "../command-line/connection.ts";
import { readSelection, runCopyCommand } from "./command.ts";
import { startFollowing } from "./following.ts";

/** @param args the arguments after `import`, as byte strings (one character per byte) */
export function runImport(args: readonly string[]): Promise<void> {
  return runCopyCommand("import", args, ({ flags, words, ui }) =>
    importData(
      {
        source: readServer(flags, words[0], "source-"),
        target: readServer(flags, words[1]),
        selection: readSelection(flags),
        replaces: flags.has("replace"),
        skipsMemoryCheck: flags.has("skip-memory-check"),
        prunes: flags.has("prune"),
        method: flags.value("method") as Method | undefined,
        follow: flags.has("follow") ? () => startFollowing(ui, flags.has("json")) : undefined,
      },
      ui,
    ),
  );
}
