// Removes what an interrupted import has left on a target that was empty before it.
import { OperatorError } from "../../client/errors.ts";
import { extraKeyText, sweepTarget, type TargetPage } from "../follow/extra-keys.ts";
import type { TargetWriter } from "../target/writer.ts";
import { readKeyStats } from "./key-stats.ts";
import type { Sides } from "./model.ts";

/** Rejects with an OperatorError if the target has a key that only `--prune` may delete. Writes nothing. */
export async function checkRerun(sides: Sides): Promise<void> {
  if (!sides.prunes) await sweep(sides, () => {});
}

/**
 * Deletes the keys that the import will copy again, because the source may delete some of them before it is read.
 * Unlike FLUSHALL, this keeps the marker, so that a further interruption is harmless.
 */
export async function emptyTarget(sides: Sides, writer: TargetWriter): Promise<void> {
  await sweep(sides, ({ database, keys }) => {
    for (const key of keys) writer.delete(database, key);
    return writer.ready();
  });
  await writer.flushed();
}

async function sweep(sides: Sides, onPage: (page: TargetPage) => Promise<void> | void): Promise<void> {
  // With --prune, the source need not be asked.
  const databases = sides.prunes ? [] : [...(await readKeyStats(sides.source)).keys.keys()];
  await sweepTarget(sides, databases, (page) => {
    if (!sides.prunes && page.extraKeys[0] !== undefined)
      throw new OperatorError(
        `an earlier run of this import did not finish, and ${extraKeyText(page.extraKeys[0])}. Pass --replace to keep such keys. It overwrites the keys that the source has too. If no client has ever written to the target, pass --prune to delete them.`,
      );
    return onPage(page);
  });
}
