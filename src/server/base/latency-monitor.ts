// The events of the LATENCY command: delays of at least `latency-monitor-threshold`. Each kind of event keeps
// the longest delay per second, for the last MAX_SAMPLES seconds that had one.
import type { LatencyEvent, LatencyEvents, LatencySeries } from "../../commands/administration.ts";
import { keyTimeMs } from "../../io/clock.ts";

const MAX_SAMPLES = 160;

interface Series extends LatencySeries {
  readonly samples: { readonly atSeconds: number; ms: number }[];
  worstMs: number;
}

export class LatencyMonitor implements LatencyEvents {
  /** 0 disables the monitor. */
  thresholdMs = 0;
  readonly #series = new Map<LatencyEvent, Series>();

  record(event: LatencyEvent, durationMs: number): void {
    const ms = Math.floor(durationMs);
    if (this.thresholdMs === 0 || ms < this.thresholdMs) return;
    const atSeconds = Math.floor(keyTimeMs() / 1000);
    const series = this.#series.getOrInsertComputed(event, () => ({ event, samples: [], worstMs: 0 }));
    series.worstMs = Math.max(series.worstMs, ms);
    const last = series.samples.at(-1);
    if (last?.atSeconds === atSeconds) last.ms = Math.max(last.ms, ms);
    else series.samples.push({ atSeconds, ms });
    if (series.samples.length > MAX_SAMPLES) series.samples.shift();
  }

  get all(): readonly LatencySeries[] {
    return [...this.#series.values()];
  }

  of(name: string): LatencySeries | undefined {
    return this.all.find(({ event }) => event === name);
  }

  reset(name?: string): number {
    const chosen = this.all.filter(({ event }) => name === undefined || event === name);
    for (const { event } of chosen) this.#series.delete(event);
    return chosen.length;
  }
}
