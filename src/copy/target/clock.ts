// Bounds the time on the target's masters, whose clocks decide when a key expires.
import { timeMsIn } from "../../client/replies.ts";
import { nowMs } from "../../io/clock.ts";
import type { CopiedShard } from "../deployment.ts";
import type { TargetLink } from "./routing/target-link.ts";

/** The assumed error of a clock that the user may not read. */
const UNKNOWN_SKEW_MS = 600_000;

/** The masters' clocks are between `earliestMs` and `latestMs`. */
export class TargetClock {
  private constructor(
    private readonly leastOffsetMs: number,
    private readonly greatestOffsetMs: number,
  ) {}

  /** @param links one for each of the shards */
  static async read(links: readonly TargetLink[], shards: readonly CopiedShard[]): Promise<TargetClock> {
    const offsets = (await Promise.all(links.map((link, i) => offsetRange(link, shards[i])))).flat();
    return new TargetClock(Math.min(...offsets), Math.max(...offsets));
  }

  get earliestMs(): number {
    return nowMs() + this.leastOffsetMs;
  }

  get latestMs(): number {
    return nowMs() + this.greatestOffsetMs;
  }
}

async function offsetRange(
  link: TargetLink,
  shard: CopiedShard | undefined,
): Promise<readonly [number, number]> {
  const sentAtMs = nowMs();
  const timeMs = timeMsIn(await link.ask("TIME"));
  const { ms, errorMs } = shard?.clock ?? { ms: 0, errorMs: UNKNOWN_SKEW_MS };
  if (Number.isNaN(timeMs)) return [ms - errorMs - 2, ms + errorMs + 2];
  // `nowMs` rounds down to whole milliseconds.
  return [timeMs - nowMs() - 2, timeMs - sentAtMs + 2];
}
