// Helpers for atomic slot migration: send CLUSTER MIGRATESLOTS to the source node and poll until the job
// ends.
import { parseView } from "../../../src/admin/node-view.ts";
import type { NodeLine } from "../cluster.ts";
import { Client } from "../client.ts";
import { eventually } from "../eventually.ts";

const MOVE_LIMIT_MS = 600_000;

/** The fields of one migration job, as reported by CLUSTER GETSLOTMIGRATIONS. */
export type Job = Readonly<Record<string, string | number>>;

/** Returns a node's migration jobs, newest first. */
export async function slotMigrations(client: Client): Promise<readonly Job[]> {
  const jobs = (await client.ask("CLUSTER", "GETSLOTMIGRATIONS")) as (string | number)[][];
  return jobs.map((job) =>
    Object.fromEntries(Array.from({ length: job.length / 2 }, (_, i) => [job[2 * i], job[2 * i + 1]])),
  );
}

export function isInProgress(job: Job): boolean {
  return !["success", "failed", "cancelled"].includes(String(job["state"]));
}

export function ownsSlot({ slots }: Pick<NodeLine, "slots">, slot: number): boolean {
  return slots.some((text) => {
    const [from = 0, to = from] = text.split("-").map(Number);
    return slot >= from && slot <= to;
  });
}

/** Converts sorted slots to a flat list of ranges: start, end, start, end and so on. */
export function rangesOf(slots: readonly number[]): number[] {
  const starts = slots.filter((slot, i) => slots[i - 1] !== slot - 1);
  const ends = slots.filter((slot, i) => slots[i + 1] !== slot + 1);
  return starts.flatMap((start, i) => [start, ends[i]!]);
}

/** Waits until the node's newest migration job has ended, and returns the job. */
export function untilMigrationEnds(client: Client): Promise<Job> {
  return eventually(
    async () => {
      const [job] = await slotMigrations(client);
      return job !== undefined && !isInProgress(job) && job;
    },
    MOVE_LIMIT_MS,
    "the migration has ended",
  );
}

/**
 * Migrates every slot in `slots` that `source` owns to the node with ID `target`. Throws if the migration
 * fails.
 * @returns how long writes to the slots were paused, in milliseconds
 */
export async function migrateSlots(
  source: Pick<NodeLine, "port" | "slots">,
  slots: readonly number[],
  target: string,
): Promise<number> {
  const moving = slots.filter((slot) => ownsSlot(source, slot));
  const client = await Client.open(source.port);
  try {
    await client.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...rangesOf(moving), "NODE", target);
    const job = await untilMigrationEnds(client);
    if (job["state"] !== "success") throw new Error(`the slot migration failed: ${job["message"]}`);
    const [status] = (await client.ask("CLUSTER", "MIGRATION", "STATUS", "ID", String(job["name"]))) as (
      string | number
    )[][];
    return Number(status![status!.indexOf("write_pause_ms") + 1]);
  } finally {
    client.close();
  }
}

/** Repeats the request, because a stall of the machine can abort a migration. A node refuses it during a migration. */
export async function migrateAtomically(source: Client, target: Client, slot: number): Promise<void> {
  const targetId = await target.text("CLUSTER", "MYID");
  await eventually(async () => {
    void (await source.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", targetId));
    const { myself } = parseView(await source.text("CLUSTER", "NODES"));
    return myself.slots.every(({ start, end }) => slot < start || slot > end);
  }, `slot ${slot} has left`);
}
