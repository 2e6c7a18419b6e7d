// Runs one atomic slot migration. The masters transfer the data; this code only starts the migration and polls
// its status, so an interrupted command leaves nothing to repair.
import { rangesOf, rangeWords } from "../../../base/slot-bitmap.ts";
import { ignoreLoading, OperatorError } from "../../../client/errors.ts";
import { backoff, pollUntil } from "../../../io/time/polling.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { activeTasksOf, exportsIn, type Job, jobsIn, MAX_IMPORT_RETRIES, tasksIn } from "../jobs.ts";
import type { Pair } from "./dialect.ts";

const JOB_WAIT = { intervalMs: backoff(5, 1.5, 200) };

/** The slots were not transferred. The message is the reason, without the slots and the nodes. */
export class IncompleteMigration extends OperatorError {}

/** Receives the number of keys that a running migration has sent, which is 0 if the server does not report it. */
export type OnProgress = (keysSent: number) => void;

/** Migrates with CLUSTER MIGRATESLOTS, between two slotmesh nodes or two Valkey nodes. */
export async function exportSlots(
  { source, target }: Pair,
  slots: readonly number[],
  onProgress: OnProgress,
): Promise<void> {
  const readExports = async (): Promise<Job[]> =>
    exportsIn(await source.node.ask("CLUSTER", "GETSLOTMIGRATIONS"));
  const targetId = target.node.id;
  const before = new Set((await readExports()).map(({ name }) => name));
  const words = rangeWords(rangesOf(slots));
  await source.node.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...words, "NODE", targetId);
  await pollUntil(async () => {
    // A master that loses its last slot may become a replica, and lists no jobs while it loads the full sync.
    const jobs = await readExports().catch(ignoreLoading);
    if (jobs === undefined) return false;
    const job = jobs.find((each) => !before.has(each.name) && each.target === targetId);
    if (job?.state === "success") return true;
    if (job?.state !== "active") throw new IncompleteMigration(await exportFailure(job, target.node));
    onProgress(job.keysSent ?? 0);
    return false;
  }, JOB_WAIT);
}

async function exportFailure(job: Job | undefined, target: LiveNode): Promise<string> {
  if (job === undefined) return "the source no longer lists the migration";
  const reason = `${job.state}: ${job.message}`;
  // Valkey closes the connection without sending its error to the source.
  const imports = await target.ask("CLUSTER", "GETSLOTMIGRATIONS").catch(() => null);
  const cause = jobsIn(imports, "IMPORT").find(({ name }) => name === job.name)?.message ?? "";
  return job.state !== "failed" || reason.includes(cause)
    ? reason
    : `${reason}; the target reports: ${cause}`;
}

/** Migrates with CLUSTER MIGRATION IMPORT, between two Redis nodes. */
export async function importSlots(
  { source, target }: Pair,
  slots: readonly number[],
  onProgress: OnProgress,
): Promise<void> {
  const { node } = target;
  const id = await node.text("CLUSTER", "MIGRATION", "IMPORT", ...rangeWords(rangesOf(slots)));
  await pollUntil(async () => {
    const [task] = tasksIn(await node.ask("CLUSTER", "MIGRATION", "STATUS", "ID", id));
    if (task === undefined) throw new IncompleteMigration("the target no longer lists the migration");
    if (task.state === "success") return true;
    if (task.state === "cancelled") throw new IncompleteMigration(`cancelled: ${task.message}`);
    // Redis would retry forever.
    if (task.state === "failed" && task.retries >= MAX_IMPORT_RETRIES) {
      await node.ask("CLUSTER", "MIGRATION", "CANCEL", "ID", id);
      throw new IncompleteMigration(`failed: ${task.message}`);
    }
    onProgress(0);
    return false;
  }, JOB_WAIT);
  // The source runs one task at a time, and ends this one when it learns of the new owner.
  await pollUntil(async () => (await activeTasksOf(source.node)).every(({ name }) => name !== id), JOB_WAIT);
}
