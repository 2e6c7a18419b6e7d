// Detects in INFO the writes that CLIENT TRACKING does not report. Detects nothing if the source denies INFO.
import { readInfo } from "../../source/live/databases.ts";
import type { Master } from "../../source/live/masters.ts";

interface Counters {
  /** Counts changes of consumer groups and functions too, but no expirations. A snapshot resets it. */
  readonly changes: number;
  readonly swaps: number;
}

export interface Activity {
  readonly hasWrites: boolean;
  readonly hasSwap: boolean;
}

export class ActivityProbe {
  #last: readonly Counters[] | undefined;

  constructor(private readonly masters: readonly Master[]) {}

  /** Returns the activity since the previous call. */
  async poll(): Promise<Activity> {
    const current = await Promise.all(this.masters.map(readCounters));
    const last = this.#last ?? current;
    this.#last = current;
    const hasGrown = (name: keyof Counters): boolean =>
      current.some((each, i) => each[name] > last[i]![name]);
    return { hasWrites: hasGrown("changes"), hasSwap: hasGrown("swaps") };
  }
}

async function readCounters({ link }: Master): Promise<Counters> {
  const [persistence, commands] = await Promise.all([
    readInfo(link, "persistence"),
    readInfo(link, "commandstats"),
  ]);
  return {
    changes: Number(persistence.get("rdb_changes_since_last_save") ?? 0),
    swaps: Number(/^calls=(\d+)/.exec(commands.get("cmdstat_swapdb") ?? "")?.[1] ?? 0),
  };
}
