// Interface and shared helpers for the atomic slot migration commands, which move whole slots between nodes
// in one operation. There are two command sets: Valkey 9's (valkey-migrations.ts) is sent to the source node,
// and Redis 8.4's (redis-migrations.ts) is sent to the target node.
import type { NodeId, SlotBitmap } from "../../cluster/bus/message.ts";
import { addRanges, emptyBitmap, type SlotRange } from "../../cluster/bus/slot-bitmap.ts";
import type { Args } from "../../engine/args.ts";
import type { SlotMove } from "../../cluster/requests/atomic-migration.ts";
import type { Reply } from "../../resp/reply.ts";
import { textsFrom } from "../arguments.ts";
import type { Client, Context } from "../context.ts";
import { clusterOf } from "./info.ts";

/** The node's atomic slot migrations, both exports (as source) and imports (as target). */
export interface SlotMigrations {
  /**
   * Starts one export per entry of `moves`, each to one target. The client waits, and receives OK once every
   * target has accepted. If any target rejects, the client receives the error and no export starts. The
   * caller has already validated the request against local state.
   */
  migrate(client: Client, moves: readonly SlotMove[]): void;
  /**
   * Starts an import of slots that all belong to one other node. The client waits, and receives the job ID.
   */
  import(client: Client, ranges: readonly SlotRange[]): void;
  /** Cancels all active exports and returns their number. */
  cancelExports(): number;
  /**
   * Cancels the active job with this ID, or all active jobs if `id` is undefined. Returns the number of
   * cancelled jobs.
   */
  cancel(id: string | undefined): number;
  /**
   * Handles CLUSTER SYNCSLOTS, the internal protocol between source and target. Throws a ReplyError for an
   * invalid message.
   */
  sync(client: Client, words: readonly string[], reply: Reply): void;
  /** All active jobs and the most recently finished ones, oldest first. */
  readonly jobs: readonly SlotMigrationJob[];
}

export type SlotMigrationPhase =
  | "connecting"
  /** A snapshot of the slots is being transferred. */
  | "snapshot"
  /** The writes made since the snapshot are being streamed. */
  | "streaming"
  /** Requests for the slots are postponed until the target owns them. */
  | "transferring"
  | "done"
  | "failed"
  /** Cancelled by an operator. */
  | "cancelled";

/** One atomic slot migration, as seen by this node. */
export interface SlotMigrationJob {
  /** 40 hex digits. Source and target use the same ID. */
  readonly id: string;
  readonly operation: "export" | "import";
  readonly ranges: readonly SlotRange[];
  readonly source: NodeId;
  readonly target: NodeId;
  readonly createdAtMs: number;
  readonly startedAtMs: number;
  /** Time of the last phase change. */
  readonly updatedAtMs: number;
  /** Time of the last message from the other node. */
  readonly ackedAtMs: number;
  readonly endedAtMs: number | undefined;
  readonly phase: SlotMigrationPhase;
  /** The error message if the job failed, otherwise empty. */
  readonly message: string;
  readonly keysSent: number;
  /** Bytes of writes that the source has not sent yet. Always 0 on the target. */
  readonly backlogBytes: number;
  readonly retries: number;
  /** How long the source postponed requests for the slots. Always 0 on the target. */
  readonly pauseMs: number;
}

/**
 * Maps each phase to a Redis or Valkey state name. Redis and Valkey have more states than slotmesh has
 * phases, so the closest state is used.
 */
export type PhaseNames = Readonly<
  Record<SlotMigrationJob["operation"], Readonly<Record<SlotMigrationPhase, string>>>
>;

export function syncSlots(ctx: Context, args: Args, reply: Reply): void {
  clusterOf(ctx);
  ctx.server.slotMigrations.sync(ctx.client, textsFrom(args, 2), reply);
}

/** Returns the slots of all active jobs with the given operation (export or import). */
export function migratingSlots(
  { jobs }: SlotMigrations,
  operation: SlotMigrationJob["operation"],
): SlotBitmap {
  const moving = emptyBitmap();
  for (const job of jobs) {
    if (job.operation === operation && job.endedAtMs === undefined) addRanges(moving, job.ranges);
  }
  return moving;
}

/** Formats slot ranges as Redis and Valkey do, for example `0-10 12-12`. */
export function slotsText(ranges: readonly SlotRange[]): string {
  return ranges.map(({ start, end }) => `${start}-${end}`).join(" ");
}

/** Writes an object of strings and numbers as a map reply, in property order. */
export function writeFields(fields: Readonly<Record<string, string | number>>, reply: Reply): void {
  const entries = Object.entries(fields);
  reply.map(entries.length);
  for (const [name, value] of entries) {
    reply.bulk(name);
    if (typeof value === "number") reply.integer(value);
    else reply.bulk(value);
  }
}
