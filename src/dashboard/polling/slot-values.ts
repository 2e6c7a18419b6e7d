// Reads the key count or the load of every slot. This costs a master far more than a snapshot does, so it happens
// only on request, and all callers share the results.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { countKeys, readSlotMetric, SLOT_STATS_DIRECTIVE, type SlotReading } from "../../admin/slot-stats.ts";
import { count } from "../../base/numbers.ts";
import { slotsIn } from "../../base/slot-bitmap.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { shortReasonOf } from "../../client/errors.ts";
import { pause, processMs, Sequence } from "../../io/clock.ts";
import type { SlotValues } from "./model.ts";
import type { ConnectableNode, Monitor } from "./monitor.ts";

const REFRESH_MS = 900;
/** Redis and Valkey cannot return a single metric, which makes their reply several times as expensive. */
const PEER_REFRESH_MS = 2900;
/** A rate is not computed from counters that are older than this. */
const MAX_WINDOW_MS = 10_000;
const FIRST_WINDOW_MS = 500;

const UNITS = {
  "key-count": "keys",
  "command-count": "requests per second",
  "cpu-usec": "µs of CPU time per second",
} as const;
type Metric = keyof typeof UNITS;

const STATS_OFF = `${SLOT_STATS_DIRECTIVE} is off`;

interface Sample {
  readonly atMs: number;
  readonly values: SlotReading;
}

const isOtherServer = ({ reading }: ConnectableNode): boolean =>
  reading.kind === "reachable" && !reading.server.startsWith("slotmesh");

export class SlotValueReader {
  readonly #requests = new Sequence();
  readonly #readers = new Map<Metric, MetricReader>();

  constructor(private readonly monitor: Monitor) {}

  read(by: "keys" | "load"): Promise<SlotValues> {
    return this.#requests.run(async () => {
      const masters = (await this.monitor.nodes()).filter(({ slots }) => slots.length > 0);
      const loadMetric = masters.some(isOtherServer) ? "cpu-usec" : "command-count";
      const metric = by === "keys" ? "key-count" : loadMetric;
      const reader = this.#readers.getOrInsertComputed(metric, () => new MetricReader(metric));
      const values = Array<number | null>(SLOT_COUNT).fill(null);
      const failures = new Map<string, number>();
      const readMaster = async (master: ConnectableNode): Promise<void> => {
        const reading = await reader.read(master).catch(shortReasonOf);
        if (typeof reading === "string") failures.set(reading, (failures.get(reading) ?? 0) + 1);
        else for (const slot of slotsIn(master.slots)) values[slot] = reading.get(slot) ?? null;
      };
      await Promise.all(masters.map(readMaster));
      const notices = Array.from(
        failures,
        ([reason, n]) => `No values from ${count(n, "master")}: ${reason}.`,
      );
      return {
        values,
        unit: UNITS[metric],
        notice: notices.join(" ") || undefined,
        needsSlotStats: failures.has(STATS_OFF),
      };
    });
  }
}

class MetricReader {
  // Keyed by connection, so that nothing outlives a restart of the node.
  readonly #results = new WeakMap<CommandLink, Sample>();
  readonly #counters = new WeakMap<CommandLink, Sample>();

  constructor(private readonly metric: Metric) {}

  async read(master: ConnectableNode): Promise<SlotReading> {
    const { link, reading, slots } = master;
    if (link === undefined || reading.kind !== "reachable") throw new Error("unreachable");
    const atMs = processMs();
    const cached = this.#results.get(link);
    const refreshMs = isOtherServer(master) ? PEER_REFRESH_MS : REFRESH_MS;
    if (cached !== undefined && atMs - cached.atMs < refreshMs) return cached.values;
    const values = await (this.metric === "key-count"
      ? countKeys(link, slots)
      : this.#readRates(link, slots[0]!.start));
    this.#results.set(link, { atMs, values });
    return values;
  }

  async #readRates(link: CommandLink, ownSlot: number): Promise<SlotReading> {
    let before = this.#counters.get(link);
    this.#counters.delete(link);
    if (before === undefined || processMs() - before.atMs > MAX_WINDOW_MS) {
      await requireLoadStats(link, ownSlot);
      before = await this.#readCounters(link);
      await pause(FIRST_WINDOW_MS);
    }
    const now = await this.#readCounters(link);
    this.#counters.set(link, now);
    return ratesBetween(before, now);
  }

  async #readCounters(link: CommandLink): Promise<Sample> {
    const values = await readSlotMetric(link, this.metric);
    if (values === undefined) throw new Error(STATS_OFF);
    return { atMs: processMs(), values };
  }
}

/** Queries a single slot, which is cheap enough to repeat while the statistics are off. */
async function requireLoadStats(link: CommandLink, slot: number): Promise<void> {
  const range = { start: slot, end: slot };
  if ((await readSlotMetric(link, "cpu-usec", range)) !== undefined) return;
  const hasCommand = (await readSlotMetric(link, "key-count", range)) !== undefined;
  throw new Error(hasCommand ? STATS_OFF : "the server has no CLUSTER SLOT-STATS");
}

function ratesBetween(before: Sample, now: Sample): SlotReading {
  const seconds = (now.atMs - before.atMs) / 1000;
  return new Map(
    Array.from(now.values, ([slot, total]) => {
      const earlier = before.values.get(slot) ?? 0;
      return [slot, Math.ceil((total < earlier ? total : total - earlier) / seconds)]; // counters can be reset
    }),
  );
}
