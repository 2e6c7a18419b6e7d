// Valkey 9's commands for atomic slot migration: CLUSTER MIGRATESLOTS, GETSLOTMIGRATIONS and
// CANCELSLOTMIGRATIONS.
import { parseMigrateSlots } from "../../cluster/requests/atomic-migration.ts";
import type { Args } from "../../engine/args.ts";
import { NO_MIGRATIONS_ONGOING, ReplyError, cannotBlockInExec } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { textsFrom } from "../arguments.ts";
import type { Context } from "../context.ts";
import { clusterOf } from "./info.ts";
import { type PhaseNames, migratingSlots, slotsText, writeFields } from "./slot-migrations.ts";
import type { SlotMigrationJob } from "../migration.ts";

export function migrateSlots(ctx: Context, args: Args): void {
  const { state } = clusterOf(ctx);
  const migrations = ctx.server.slotMigrations;
  const moves = parseMigrateSlots(textsFrom(args, 2), state, migratingSlots(migrations, "export"));
  if ("error" in moves) throw new ReplyError(moves.error);
  if (ctx.client.cannotBlock) throw cannotBlockInExec("CLUSTER MIGRATESLOTS");
  migrations.migrate(ctx.client, moves);
}

export function cancelSlotMigrations(ctx: Context, _args: Args, reply: Reply): void {
  clusterOf(ctx);
  if (ctx.server.slotMigrations.cancelExports() === 0) throw NO_MIGRATIONS_ONGOING;
  reply.ok();
}

export function getSlotMigrations(ctx: Context, _args: Args, reply: Reply): void {
  clusterOf(ctx);
  const { jobs } = ctx.server.slotMigrations;
  reply.array(jobs.length);
  for (const job of jobs.toReversed()) writeJob(job, reply);
}

const ENDED = { done: "success", failed: "failed", cancelled: "cancelled" };

const STATES: PhaseNames = {
  export: {
    connecting: "connecting",
    snapshot: "snapshotting",
    streaming: "replicating",
    transferring: "failover-paused",
    ...ENDED,
  },
  import: {
    connecting: "waiting-for-ack",
    snapshot: "receiving-snapshot",
    streaming: "waiting-for-paused",
    transferring: "failover-requested",
    ...ENDED,
  },
};

function writeJob(job: SlotMigrationJob, reply: Reply): void {
  const fields = {
    name: job.id,
    operation: job.operation.toUpperCase(),
    slot_ranges: slotsText(job.ranges),
    target_node: job.target,
    source_node: job.source,
    create_time: seconds(job.createdAtMs),
    last_update_time: seconds(job.updatedAtMs),
    last_ack_time: seconds(job.ackedAtMs),
    state: STATES[job.operation][job.phase],
    message: job.message,
    cow_size: 0, // slotmesh does not fork, so there is no copy-on-write memory
    remaining_repl_size: job.backlogBytes,
    keys_sent: job.keysSent, // slotmesh extension: `slotmesh rebalance` uses it to show progress
  };
  writeFields(fields, reply);
}

const seconds = (ms: number): number => Math.floor(ms / 1000);
