// Starts and stops hot key tracking, and keeps its results.
import type { HotKeyOptions, HotKeyReport, HotKeys } from "../../../commands/hot-keys.ts";
import { after, monotonicMs, nowMs, type Timer } from "../../../io/clock.ts";
import { cpuSeconds } from "../../../io/process.ts";
import type { Field } from "../../../resp/info-fields.ts";
import { HotKeyRecorder, type RecorderParts } from "./recorder.ts";

interface HotKeysParts extends RecorderParts {
  readonly observer: { hotKeys: HotKeyRecorder | undefined };
}

interface Tracking {
  readonly recorder: HotKeyRecorder;
  readonly startedAtMs: number;
  readonly cpuAtStart: ReturnType<typeof cpuSeconds>;
  readonly timeout: Timer | undefined;
  /** The start and the end in monotonic time. */
  readonly fromMs: number;
  toMs?: number;
}

export class NodeHotKeys implements HotKeys {
  #tracking: Tracking | undefined;

  constructor(private readonly parts: HotKeysParts) {}

  get isActive(): boolean {
    return this.parts.observer.hotKeys !== undefined;
  }

  start(options: HotKeyOptions): void {
    const { durationMs } = options;
    this.#tracking = {
      recorder: new HotKeyRecorder(this.parts, options),
      startedAtMs: nowMs(),
      cpuAtStart: cpuSeconds(),
      fromMs: monotonicMs(),
      timeout: durationMs === undefined ? undefined : after(durationMs, () => this.stop()),
    };
    this.parts.observer.hotKeys = this.#tracking.recorder;
  }

  stop(): void {
    if (this.#tracking === undefined) return;
    this.#tracking.timeout?.stop();
    this.#tracking.toMs ??= monotonicMs();
    this.parts.observer.hotKeys = undefined;
  }

  reset(): void {
    this.stop();
    this.#tracking = undefined;
  }

  report(): HotKeyReport | undefined {
    if (this.#tracking === undefined) return undefined;
    const { recorder, startedAtMs, cpuAtStart, fromMs, toMs = monotonicMs() } = this.#tracking;
    const { options, totals, keyBytes, rankings } = recorder;
    const cpu = cpuSeconds();
    rankings.flush();
    return {
      options,
      startedAtMs,
      durationMs: toMs - fromMs,
      userMs: (cpu.user - cpuAtStart.user) * 1000,
      systemMs: (cpu.system - cpuAtStart.system) * 1000,
      totals,
      keyBytes,
      byCpu: rankings.byCpu?.top(options.count),
      byNetwork: rankings.byNetwork?.top(options.count),
      byRequests: rankings.byRequests?.top(options.count),
    };
  }

  /** The Hotkeys section of INFO. */
  infoFields(): readonly Field[] {
    if (this.#tracking === undefined) return [];
    return [
      ["hotkeys-tracking-active", Number(this.isActive)],
      ["hotkeys-cmd-cpu-time", Math.floor(this.#tracking.recorder.rankings.rankingMs)],
    ];
  }
}
