// Parses the CLUSTER SYNCSLOTS records that a Redis or Valkey master propagates during its own atomic slot
// migrations. The imported keys follow as ordinary writes, and the master also propagates every deletion.
//
//   Valkey   ESTABLISH SOURCE node NAME job SLOTSRANGE start end ...
//            FINISH STATE SUCCESS|FAILED NAME job ...
//   Redis    CONF ASM-TASK job:source:target:import|migrate:state:start-end ...
import { addRanges, emptyBitmap, slotRanges, slotsIn } from "../base/slot-bitmap.ts";
import { parseSlot } from "../cluster/requests/request.ts";

export type PeerRecord =
  | { readonly type: "importStarted"; readonly job: string; readonly slots: readonly number[] }
  | { readonly type: "importSucceeded" | "importFailed"; readonly job: string }
  /** A step of the peers' protocol that does not concern a replica. */
  | { readonly type: "progress" };

const PROGRESS: PeerRecord = { type: "progress" };
const PROTOCOL_STEPS: ReadonlySet<string> = new Set([
  "ACK",
  "CAPA",
  "SNAPSHOT-EOF",
  "STREAM-EOF",
  "FAIL",
  "REQUEST-PAUSE",
  "PAUSED",
  "REQUEST-FAILOVER",
  "FAILOVER-GRANTED",
]);

/**
 * Returns undefined for an unknown or malformed record, which may have changed the master's data.
 * @param words the arguments after SYNCSLOTS
 */
export function parsePeerRecord(words: readonly string[]): PeerRecord | undefined {
  const [subcommand = "", option, value = "", , job = ""] = words;
  switch (subcommand) {
    case "ESTABLISH":
      return words[5] === "SLOTSRANGE" ? importStarted(job, words.slice(6)) : undefined;
    case "FINISH":
      return option === "STATE"
        ? { type: value === "SUCCESS" ? "importSucceeded" : "importFailed", job }
        : undefined;
    case "CONF":
      return option === "ASM-TASK" ? parseRedisTask(value) : PROGRESS;
    default:
      return PROTOCOL_STEPS.has(subcommand) ? PROGRESS : undefined;
  }
}

function parseRedisTask(task: string): PeerRecord | undefined {
  const [job = "", , , operation, state, ranges = ""] = task.split(":");
  if (operation !== "import") return PROGRESS;
  if (state === "completed") return { type: "importSucceeded", job };
  if (state === "failed" || state === "canceled") return { type: "importFailed", job };
  return importStarted(job, ranges.split(/[ -]/));
}

function importStarted(job: string, bounds: readonly string[]): PeerRecord | undefined {
  const slots = parseSlotPairs(bounds);
  return slots && { type: "importStarted", job, slots };
}

/** Returns the slots of `start end ...`, each once, or undefined if a range is invalid. */
export function parseSlotPairs(bounds: readonly string[]): readonly number[] | undefined {
  const slots = emptyBitmap();
  for (let i = 0; i < bounds.length; i += 2) {
    const [start, end] = [parseSlot(bounds[i]!), parseSlot(bounds[i + 1] ?? "")];
    if (start === undefined || end === undefined || start > end) return undefined;
    addRanges(slots, [{ start, end }]);
  }
  return slotsIn(slotRanges(slots));
}
