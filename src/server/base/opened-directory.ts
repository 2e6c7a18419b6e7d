// The rules for every node whose `dir` is a directory of `openServer`: the node uses the AOF, and owns the lock.
import { join } from "node:path";
import type { Config } from "../../config/config.ts";
import { lockDirectory, type OwnedLock, type TakenLock } from "../../io/directory-lock.ts";
import { exists, pathAndReasonOf } from "../../io/disk.ts";
import { StartError } from "../../io/serving/start-error.ts";

/** The purpose of the lock while `openServer` owns it. */
export const SHARED_PURPOSE = "open";

/** The file with the URL and the options. It marks a directory of `openServer`. */
export const recordPathOf = (dir: string): string => join(dir, "open-server.json");
export const lockFolderOf = (dir: string): string => join(dir, "open-server.lock");

/**
 * Turns the AOF on in a directory of `openServer`, and returns true in that case. Without the AOF, the node would
 * start empty, and its first snapshot would supersede the data. Throws a StartError.
 */
export function adoptOpenedDirectory(config: Config, dir: string): boolean {
  if (config.isSentinel || !exists(recordPathOf(dir))) return false;
  const name = (["appendonly", "appenddirname", "appendfilename"] as const).find((each) =>
    each === "appendonly" ? config.loaded.has(each) && !config.flag(each) : !config.isDefault(each),
  );
  if (name !== undefined)
    throw new StartError(
      `the data in ${dir} is in the AOF that openServer wrote: remove '${name} ${config.path(name)}' from the configuration`,
    );
  config.record("appendonly", ["yes"]);
  return true;
}

/** Takes the directory's lock for a node that `openServer` did not start. Rejects with a StartError. */
export async function lockOrRefuse(dir: string): Promise<OwnedLock> {
  const lock = await lockDirectory(lockFolderOf(dir), "server").catch((error: unknown) => {
    throw new StartError(`cannot use ${pathAndReasonOf(error)}`);
  });
  if (lock.kind === "owned") return lock;
  lock.stopWatching();
  throw directoryInUse(dir, lock);
}

export function directoryInUse(dir: string, { purpose, processId, isInOtherNetwork }: TakenLock): StartError {
  const user = purpose === SHARED_PURPOSE ? "openServer" : "a slotmesh server";
  const place = `process ${processId}${isInOtherNetwork ? " of another container" : ""}`;
  return new StartError(
    `${dir} is in use by ${user} in ${place}: stop that process, or use another directory`,
  );
}
