// Reads a node's atomic slot migrations: the jobs of CLUSTER GETSLOTMIGRATIONS (slotmesh and Valkey 9), and the
// tasks of CLUSTER MIGRATION STATUS (Redis 8.4).
import { printableLine } from "../../base/printable.ts";
import { ignoreErrorReply } from "../../client/errors.ts";
import { readClusterInfo } from "../../client/info.ts";
import { numberIn } from "../../resp/info-fields.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import type { LiveNode } from "../live-cluster.ts";

/** A Redis import that has failed after this many retries is not expected to succeed. */
export const MAX_IMPORT_RETRIES = 3;

export interface Job {
  readonly name: string;
  readonly source: string;
  readonly target: string;
  /** Slot ranges as text, such as `0-99 205-205`. */
  readonly slots: string;
  readonly state: "active" | "success" | "failed" | "cancelled";
  /** Details about the job's outcome. May be empty. */
  readonly message: string;
  /** Number of keys sent so far. Valkey does not report it. */
  readonly keysSent: number | undefined;
}

/** The terminal states. Any other state counts as `active`. */
const TERMINAL_STATES = ["success", "failed", "cancelled"] as const;

/** Returns the export jobs in a reply: the migrations in which the queried node is the source. */
export const exportsIn = (reply: ReplyValue): Job[] => jobsIn(reply, "EXPORT");

export function jobsIn(reply: ReplyValue, operation: "EXPORT" | "IMPORT"): Job[] {
  if (!Array.isArray(reply)) return [];
  return reply.map(fieldsOf).flatMap((fields) => {
    if (fields.get("operation") !== operation) return [];
    const text = (name: string): string => String(fields.get(name) ?? "");
    const sent = fields.get("keys_sent");
    return {
      name: text("name"),
      source: text("source_node"),
      target: text("target_node"),
      slots: text("slot_ranges"),
      state: TERMINAL_STATES.find((end) => end === text("state")) ?? "active",
      message: printableLine(text("message")),
      keysSent: typeof sent === "number" ? sent : undefined,
    };
  });
}

export interface Task extends Omit<Job, "keysSent"> {
  /** Redis restarts a failed import until it is cancelled. */
  readonly retries: number;
}

const TASK_STATES: ReadonlyMap<string, Task["state"]> = new Map([
  ["completed", "success"],
  ["failed", "failed"],
  ["canceled", "cancelled"],
]);

export function tasksIn(reply: ReplyValue): Task[] {
  return (Array.isArray(reply) ? reply : []).map(fieldsOf).map((fields) => {
    const text = (name: string): string => String(fields.get(name) ?? "");
    return {
      name: text("id"),
      source: text("source"),
      target: text("dest"),
      slots: text("slots"),
      state: TASK_STATES.get(text("state")) ?? "active",
      message: printableLine(text("last_error")),
      retries: Number(text("retries")),
    };
  });
}

/** Returns the running tasks of a Redis node, including a failed import that awaits its next attempt. */
export async function activeTasksOf(node: LiveNode): Promise<Task[]> {
  const info = await readClusterInfo(node).catch(ignoreErrorReply);
  const activeCount = numberIn(info, "cluster_slot_migration_active_tasks");
  if (activeCount === 0) return [];
  // The running tasks precede up to 1000 finished ones.
  const tasks = tasksIn(await node.ask("CLUSTER", "MIGRATION", "STATUS", "ALL")).slice(0, activeCount);
  return tasks.filter(({ state }) => state === "active" || state === "failed");
}
