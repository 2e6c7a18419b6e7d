// Detects in INFO the writes that CLIENT TRACKING does not report. Detects nothing if the source denies INFO.
import { attributesIn, numberIn } from "../../../resp/info-fields.ts";
import { readOptionalInfo } from "../../../client/info.ts";
import type { Master } from "../../source/live/masters.ts";

interface Counters {
  /** Counts changes of consumer groups and functions too, but no expirations. A snapshot resets it. */
  readonly changes: number;
  /** Changes with each snapshot. */
  readonly saves: string;
  readonly swaps: number;
}

export interface Activity {
  /** Undefined after a snapshot, and until the source has shown that it counts its writes. */
  readonly hasWrites: boolean | undefined;
  readonly hasSwap: boolean;
}

export class ActivityProbe {
  #last: readonly Counters[] | undefined;
  #isCounting = false;

  constructor(private readonly masters: readonly Master[]) {}

  /** Returns the activity since the previous call. */
  async poll(): Promise<Activity> {
    const current = await Promise.all(this.masters.map(readCounters));
    const last = this.#last ?? current;
    this.#last = current;
    this.#isCounting ||= current.some(({ changes }) => changes > 0);
    const hasGrown = (name: "changes" | "swaps"): boolean =>
      current.some((each, i) => each[name] > last[i]![name]);
    const isReliable = this.#isCounting && current.every(({ saves }, i) => saves === last[i]!.saves);
    return { hasWrites: hasGrown("changes") || (isReliable ? false : undefined), hasSwap: hasGrown("swaps") };
  }
}

async function readCounters({ link }: Master): Promise<Counters> {
  const info = await readOptionalInfo(link, "persistence", "commandstats");
  return {
    changes: numberIn(info, "rdb_changes_since_last_save"),
    saves: [info.get("rdb_saves"), info.get("rdb_last_save_time")].join(),
    swaps: numberIn(attributesIn(info, "cmdstat_swapdb"), "calls"),
  };
}
