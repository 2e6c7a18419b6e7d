// Formats the output of the resharding commands: the plan table, progress and durations.
import { rangesOf, rangeText, type SlotRange, slotsIn } from "../../cluster/bus/slot-bitmap.ts";
import { count, countOf, grouped } from "../counts.ts";
import type { Progress } from "../dialogue.ts";
import { columns } from "../table.ts";
import { type Master, type SlotMove, slotsAfter, sumOf } from "./slot-plan.ts";

let collator: Intl.Collator | undefined;

/** Compares numerically, so that 9000 sorts before 10000. */
export const byNumber = {
  compare: (a: string, b: string): number =>
    (collator ??= new Intl.Collator("en", { numeric: true })).compare(a, b),
};

const MAX_RANGES_SHOWN = 6;

/** Formats slot ranges as `4096-5460 7000`. A long list is truncated. */
export function rangesText(ranges: readonly SlotRange[], separator = " "): string {
  const shown = ranges.slice(0, MAX_RANGES_SHOWN).map(rangeText).join(separator);
  return ranges.length > MAX_RANGES_SHOWN
    ? `${shown} and ${ranges.length - MAX_RANGES_SHOWN} more ranges`
    : shown;
}

export function moveText({ source, target, slots }: SlotMove, keys: Float64Array, nameOf: NameOf): string {
  const keyCount = count(sumOf(slots, keys), "key");
  return `${count(slots.length, "slot")} with ${keyCount} from ${nameOf(source)} to ${nameOf(target)}: ${rangesText(rangesOf(slots))}`;
}

type NameOf = (id: string) => string;

export const percent = (fraction: number): string => `${(fraction * 100).toFixed(1)}%`;

/** Formats a size in the units of redis.conf, where `1mb` is 2²⁰ bytes. */
export function sizeText(bytes: number): string {
  const exponent = Math.min(3, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${(bytes / 1024 ** exponent).toFixed(exponent === 0 ? 0 : 1)} ${["B", "KiB", "MiB", "GiB"][exponent]}`;
}

interface OptionalColumns {
  readonly bytes?: Float64Array | undefined;
  /** Each slot's fraction of all requests. */
  readonly loads?: Float64Array | undefined;
}

/** Formats the lines of a table with each master's slots and keys before and after the moves. */
export function planTable(
  masters: readonly Master[],
  moves: readonly SlotMove[],
  keys: Float64Array,
  nameOf: NameOf,
  { bytes, loads }: OptionalColumns = {},
): string[] {
  const inOrder = masters.toSorted((a, b) => byNumber.compare(nameOf(a.id), nameOf(b.id)));
  const rows = inOrder.map((master) => {
    const states = [slotsIn(master.slots), slotsAfter(master, moves)];
    return [nameOf(master.id)].concat(
      states.map((slots) => grouped(slots.length)),
      states.map((slots) => grouped(sumOf(slots, keys))),
      bytes ? states.map((slots) => sizeText(sumOf(slots, bytes))) : [],
      loads ? states.map((slots) => percent(sumOf(slots, loads))) : [],
    );
  });
  const header = [
    "master",
    "slots",
    "after",
    "keys",
    "after",
    ...(bytes ? ["memory", "after"] : []),
    ...(loads ? ["load", "after"] : []),
  ];
  return columns([header, ...rows], 1);
}

/**
 * Describes the progress, with the rate and the remaining time once they are known.
 * @param noun the unit that is counted: "key", or "slot" if there are no keys
 */
export function progressOf(done: number, total: number, noun: string, elapsedMs: number): Progress {
  const fraction = total === 0 ? 1 : Math.min(1, done / total);
  const text = countOf(done, total, noun);
  if (done === 0 || elapsedMs === 0) return { fraction, text };
  const rate = done / (elapsedMs / 1000);
  return { fraction, text: `${text}, ${grouped(rate)}/s, ${duration((total - done) / rate)} left` };
}

/** Formats a duration: `12 s`, `3 min 20 s`, `2 h 5 min`. */
export function duration(seconds: number): string {
  const whole = Math.ceil(Math.max(0, seconds));
  if (whole < 60) return `${whole} s`;
  if (whole < 3600) return `${Math.floor(whole / 60)} min ${whole % 60} s`;
  return `${Math.floor(whole / 3600)} h ${Math.floor((whole % 3600) / 60)} min`;
}
