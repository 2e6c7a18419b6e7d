// Saves the moved keys on a target that has snapshots but no AOF, because the source no longer has them.
import { errorReplyOf, ignoreErrorReply, OperatorError } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import { pollUntil } from "../../../io/time/polling.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { readSettings } from "../../settings/node-settings.ts";

const SAVE_WAIT = { intervalMs: 50, timeoutMs: 3_600_000 };

/** Rejects with an OperatorError if the save fails. */
export async function saveTarget(target: LiveNode): Promise<void> {
  const settings = await readSettings(target, "appendonly", "save").catch(ignoreErrorReply);
  if (settings?.get("appendonly") !== "no" || !settings.get("save")) return;
  // A save that is already running may lack the last keys.
  const start = (): Promise<boolean> =>
    target.ask("BGSAVE").then(
      () => true,
      (error: unknown) => {
        if (errorReplyOf(error)?.includes("in progress") === true) return false;
        throw error;
      },
    );
  await pollUntil(start, SAVE_WAIT);
  const status = await pollUntil(async () => {
    const info = await readInfo(target, "persistence");
    return info.get("rdb_bgsave_in_progress") === "0" && info.get("rdb_last_bgsave_status");
  }, SAVE_WAIT);
  if (status !== "ok")
    throw new OperatorError(
      `${target.address} cannot save the moved keys, and would lose them in a crash. Fix the cause in its log, and run BGSAVE there.`,
    );
}
