// What a node tells of the slots it has on their way: the reply of CLUSTER GETSLOTMIGRATIONS, as Valkey 9 gives it.
import { printableLine } from "../../resp/printable.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";

export interface Job {
  readonly name: string;
  readonly target: string;
  /** As `0-99 205-205`. */
  readonly slots: string;
  readonly state: "active" | "success" | "failed" | "cancelled";
  /** Why it ended as it did, if there is more to say. */
  readonly message: string;
  /** Keys that have left; Valkey does not tell. */
  readonly keysSent: number | undefined;
}

/** Every other state is one on the way there. */
const ENDS = ["success", "failed", "cancelled"] as const;

/** The jobs in which the node that was asked is the source. */
export function exportsIn(reply: ReplyValue): Job[] {
  if (!Array.isArray(reply)) return [];
  return reply.map(fieldsOf).flatMap((fields) => {
    if (fields.get("operation") !== "EXPORT") return [];
    const text = (name: string): string => String(fields.get(name) ?? "");
    const sent = fields.get("keys_sent");
    return {
      name: text("name"),
      target: text("target_node"),
      slots: text("slot_ranges"),
      state: ENDS.find((end) => end === text("state")) ?? "active",
      message: printableLine(text("message")),
      keysSent: typeof sent === "number" ? sent : undefined,
    };
  });
}

/** A map as RESP2 has it: names and values in turn. */
export function fieldsOf(reply: ReplyValue): ReadonlyMap<ReplyValue, ReplyValue> {
  const flat: readonly ReplyValue[] = Array.isArray(reply) ? reply : [];
  return new Map(flat.flatMap((name, i) => (i % 2 === 0 ? [[name, flat[i + 1] ?? null] as const] : [])));
}
