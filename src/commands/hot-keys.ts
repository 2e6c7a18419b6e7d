// What the HOTKEYS command needs from the server.
import type { SlotBitmap } from "../base/slot-bitmap.ts";

/** The largest COUNT and DURATION of HOTKEYS START. */
export const MAX_HOT_KEYS = 64;
export const MAX_TRACKING_SECONDS = 1_000_000;

/** Redis has no REQUESTS metric. */
export type HotKeyMetric = "CPU" | "NET" | "REQUESTS";

export interface HotKeyOptions {
  readonly metrics: ReadonlySet<HotKeyMetric>;
  /** The number of keys to report per metric. */
  count: number;
  /** One in this many commands is sampled. */
  sampleRatio: number;
  /** Default: until HOTKEYS STOP. */
  durationMs?: number;
  /** Default: all slots. */
  slots?: SlotBitmap;
}

/** Commands with keys: all of them, those in the selected slots, and the sampled ones in these slots. */
export type CommandScope = "all" | "selected" | "sampled";

export interface WeightedKey {
  readonly name: Uint8Array;
  readonly weight: number;
}

export interface HotKeyReport {
  readonly options: Readonly<HotKeyOptions>;
  readonly startedAtMs: number;
  readonly durationMs: number;
  /** The CPU time of the whole process since the start. */
  readonly userMs: number;
  readonly systemMs: number;
  readonly totals: Readonly<Record<CommandScope, { readonly us: number; readonly bytes: number }>>;
  /** The sum of the bytes attributed to keys. */
  readonly keyBytes: number;
  /** In descending order. Undefined if the metric is not tracked. */
  readonly byCpu: readonly WeightedKey[] | undefined;
  readonly byNetwork: readonly WeightedKey[] | undefined;
  readonly byRequests: readonly WeightedKey[] | undefined;
}

export interface HotKeys {
  readonly isActive: boolean;
  /** Discards earlier results. */
  start(options: HotKeyOptions): void;
  stop(): void;
  /** Stops tracking and discards the results. */
  reset(): void;
  /** Returns undefined if there are no results. */
  report(): HotKeyReport | undefined;
}
