// Implements `slotmesh import`.
import { OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import type { Method } from "../../copy/import/model.ts";
import { importData } from "../../copy/import/operation.ts";
import { readRecord, targetOf } from "../../embed/open/record.ts";
import { findLockOwner } from "../../io/directory-lock.ts";
import { realPath } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { lockFolderOf } from "../../server/base/opened-directory.ts";
import { readServer } from "../command-line/connection.ts";
import { usageError } from "../command-line/flags.ts";
import { openedDirectoryOf } from "./arguments.ts";
import { readSelection, runCopyCommand } from "./command.ts";
import { startFollowing } from "./following.ts";

/** @param args the arguments after `import`, as byte strings (one character per byte) */
export function runImport(args: readonly string[]): Promise<void> {
  return runCopyCommand("import", args, async ({ flags, words, ui }) => {
    if (flags.has("follow") && flags.has("allow-live-source"))
      throw usageError("import", "--follow and --allow-live-source exclude each other");
    const sourceDirectory = openedDirectoryOf(words[0]);
    return await importData(
      {
        source:
          sourceDirectory === undefined
            ? readServer(flags, words[0], "source-")
            : await serverOf(sourceDirectory),
        sourceDirectory,
        target: readServer(flags, words[1]),
        selection: readSelection(flags),
        replaces: flags.has("replace"),
        skipsMemoryCheck: flags.has("skip-memory-check"),
        allowsEviction: flags.has("allow-eviction"),
        allowsPartial: flags.has("allow-partial"),
        allowsLiveSource: flags.has("allow-live-source"),
        prunes: flags.has("prune"),
        method: flags.value("method") as Method | undefined,
        follow: flags.has("follow") ? () => startFollowing(ui, flags.has("json")) : undefined,
      },
      ui,
    );
  });
}

/** Rejects with an OperatorError unless a process has the directory open. */
async function serverOf(dir: string): Promise<Target> {
  const isOpen = (await findLockOwner(lockFolderOf(dir))) !== undefined;
  try {
    const record = isOpen ? readRecord(realPath(dir)) : undefined;
    if (record !== undefined) return { ...targetOf(record), role: "source" };
  } catch (error) {
    throw error instanceof StartError ? new OperatorError(error.message) : error;
  }
  throw new OperatorError(`no process has ${dir} open; to load its files, use slotmesh restore`);
}
