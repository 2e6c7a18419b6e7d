// Derives the requests per slot from two readings of a master's counters. Requests are the unit of load because
// `cpu-usec` is wall-clock time: one preemption adds more to a slot than thousands of commands do.
import { sum } from "../../../base/numbers.ts";
import { OperatorError } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import { numberIn } from "../../../resp/info-fields.ts";
import type { LiveNode } from "../../live-cluster.ts";
import { readSlotMetric, type SlotReading } from "../../slot-stats.ts";

/** The size of `GET k` in RESP. */
const MIN_REQUEST_BYTES = 20;
const SCALING_ROUNDS = 20;

export interface Counters {
  readonly metric: "command-count" | "cpu-usec";
  readonly values: SlotReading;
  /** Read only with `cpu-usec`. */
  readonly bytesIn: SlotReading | undefined;
  readonly totalCommands: number;
  /** Grows slowly, so it reveals a reset even if the other counters have caught up. */
  readonly totalConnections: number;
}

export async function readCounters(node: LiveNode): Promise<Counters> {
  const [counts, info] = await Promise.all([readSlotMetric(node, "command-count"), readInfo(node, "stats")]);
  const values = counts ?? (await readSlotMetric(node, "cpu-usec"));
  if (values === undefined) throw new OperatorError(`${node.address} has stopped reporting slot statistics`);
  return {
    metric: counts === undefined ? "cpu-usec" : "command-count",
    values,
    bytesIn: counts === undefined ? await readSlotMetric(node, "network-bytes-in") : undefined,
    totalCommands: numberIn(info, "total_commands_processed"),
    totalConnections: numberIn(info, "total_connections_received"),
  };
}

/** Returns the number of requests for each of `slots`, or undefined if the counters were reset. */
export function requestsBetween(
  before: Counters,
  after: Counters,
  slots: readonly number[],
): Float64Array | undefined {
  const growthOf = (from: SlotReading, to: SlotReading): Float64Array =>
    Float64Array.from(slots, (slot) => (to.get(slot) ?? 0) - (from.get(slot) ?? 0));
  const growth = growthOf(before.values, after.values);
  const commands = after.totalCommands - before.totalCommands;
  if (commands < 0 || after.totalConnections < before.totalConnections || growth.some((value) => value < 0))
    return undefined;
  if (after.metric === "command-count") return growth;
  return estimateRequests(
    commands,
    growth,
    before.bytesIn && after.bytesIn && growthOf(before.bytesIn, after.bytesIn),
  );
}

/**
 * Divides a node's commands among its slots by CPU time. A slot gets no more requests than its received bytes
 * can contain, which removes the spikes that preemption causes. Each round redistributes the excess.
 */
function estimateRequests(
  commands: number,
  cpuUs: Float64Array,
  bytesIn: Float64Array | undefined,
): Float64Array {
  let estimates = cpuUs;
  for (let round = 0; round < SCALING_ROUNDS; round++) {
    const scale = commands / Math.max(1, sum(estimates));
    estimates = estimates.map((value, i) =>
      Math.min(value * scale, (bytesIn?.[i] ?? Infinity) / MIN_REQUEST_BYTES),
    );
  }
  return estimates;
}
