// Redis 8.4's commands for atomic slot migration: CLUSTER MIGRATION IMPORT, STATUS and CANCEL.
import { parseImport } from "../../cluster/requests/atomic-migration.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError, UNKNOWN_ARGUMENT, cannotBlockInExec, wrongArgumentCount } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { textsFrom } from "../arguments.ts";
import type { Context } from "../context.ts";
import { clusterOf } from "./info.ts";
import { type PhaseNames, migratingSlots, slotsText, writeFields } from "./slot-migrations.ts";
import type { SlotMigrationJob } from "../migration.ts";

export function migration(ctx: Context, args: Args, reply: Reply): void {
  clusterOf(ctx);
  if (args.is(2, "IMPORT")) return importSlots(ctx, args);
  if (args.is(2, "STATUS")) return status(ctx, args, reply);
  if (args.is(2, "CANCEL")) return reply.integer(ctx.server.slotMigrations.cancel(chosenId(args)));
  throw UNKNOWN_ARGUMENT;
}

function importSlots(ctx: Context, args: Args): void {
  const migrations = ctx.server.slotMigrations;
  const ranges = parseImport(textsFrom(args, 3), clusterOf(ctx).state, migratingSlots(migrations, "import"));
  if ("error" in ranges) throw new ReplyError(ranges.error);
  if (ctx.client.cannotBlock) throw cannotBlockInExec("CLUSTER MIGRATION IMPORT");
  migrations.import(ctx.client, ranges);
}

function status(ctx: Context, args: Args, reply: Reply): void {
  const { jobs } = ctx.server.slotMigrations;
  const id = chosenId(args);
  const chosen = id === undefined ? jobs.toReversed() : jobs.filter((job) => job.id === id);
  reply.array(chosen.length);
  for (const job of chosen) writeJob(job, reply);
}

/** Parses `ID id` or `ALL`. Returns the id, or undefined for ALL. */
function chosenId(args: Args): string | undefined {
  const isOne = args.is(3, "ID");
  if (args.count > 5) throw WRONG_COUNT;
  if (!isOne && !args.is(3, "ALL")) throw UNKNOWN_ARGUMENT;
  if (args.count !== (isOne ? 5 : 4)) throw WRONG_COUNT;
  return isOne ? args.latin1(4) : undefined;
}

const WRONG_COUNT = wrongArgumentCount("cluster|migration");

const ENDED = { done: "completed", failed: "failed", cancelled: "canceled" };

const STATES: PhaseNames = {
  export: {
    connecting: "wait-rdbchannel",
    snapshot: "send-bulk-and-stream",
    streaming: "send-stream",
    transferring: "handoff",
    ...ENDED,
  },
  import: {
    connecting: "connecting",
    snapshot: "accumulate-buffer",
    streaming: "wait-stream-eof",
    transferring: "takeover",
    ...ENDED,
  },
};

function writeJob(job: SlotMigrationJob, reply: Reply): void {
  const fields = {
    id: job.id,
    slots: slotsText(job.ranges),
    source: job.source,
    dest: job.target,
    operation: job.operation === "export" ? "migrate" : "import",
    state: STATES[job.operation][job.phase],
    last_error: job.phase === "cancelled" ? "Cancelled due to user request" : job.message,
    retries: job.retries,
    create_time: job.createdAtMs,
    start_time: job.startedAtMs,
    end_time: job.endedAtMs ?? -1,
    write_pause_ms: job.pauseMs,
  };
  writeFields(fields, reply);
}
