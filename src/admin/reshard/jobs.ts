// Parses the reply to CLUSTER GETSLOTMIGRATIONS (Valkey 9's format), which lists a node's atomic slot
// migration jobs.
import { printableLine } from "../../resp/printable.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";

export interface Job {
  readonly name: string;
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
      target: text("target_node"),
      slots: text("slot_ranges"),
      state: TERMINAL_STATES.find((end) => end === text("state")) ?? "active",
      message: printableLine(text("message")),
      keysSent: typeof sent === "number" ? sent : undefined,
    };
  });
}
