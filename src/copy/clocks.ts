// Compares the clocks of servers. An expiry time is absolute, so it means another remaining time on another clock.
import { SLOT_COUNT } from "../../assembly/abi.ts";
import { duration } from "../base/numbers.ts";
import type { CommandLink } from "../client/command-link.ts";
import { readOptionalInfo } from "../client/info.ts";
import { bulkOf, itemsOf, timeMsIn } from "../client/replies.ts";
import { slotOf } from "../client/slots.ts";
import { PINNED_SLOTS } from "../engine/pinned-slots.ts";
import { nowMs } from "../io/clock.ts";
import type { ClockOffset, Deployment, CopiedShard } from "./deployment.ts";
import { databaseSlot, keySlot, layoutOf, type SlotLayout } from "./key-slots.ts";
import type { Selection } from "./selection.ts";
import { createReadingLink } from "./source/live/link.ts";

/** Clocks that differ by less count as equal. Shifts are multiples of it, so that `verify` can measure them again. */
export const CLOCK_STEP_MS = 1000;
const SAMPLES = 3;
const PROBED_KEYS = 1000;

/** Returns the deployment with the `clock` of each master that reveals it. */
export async function withClocks(deployment: Deployment): Promise<Deployment> {
  const read = async (shard: CopiedShard): Promise<CopiedShard> => {
    const link = createReadingLink(shard.target);
    try {
      const clock =
        (await measure(link, timeInInfo)) ??
        (await measure(link, timeReply)) ??
        (await measure(link, timeOfExpiringKey));
      return { ...shard, clock };
    } finally {
      link.close();
    }
  };
  return { ...deployment, shards: await Promise.all(deployment.shards.map(read)) };
}

/** Returns Unix milliseconds, or NaN if the user may not read the clock that way. */
type ClockReader = (link: CommandLink) => Promise<number>;

const timeInInfo: ClockReader = async (link) =>
  Number((await readOptionalInfo(link, "server")).get("server_time_usec")) / 1000;

const timeReply: ClockReader = async (link) => timeMsIn(await link.askRaw("TIME"));

const timeOfExpiringKey: ClockReader = async (link) => {
  const page = await link.askRaw("SCAN", 0, "COUNT", PROBED_KEYS);
  const keys = Array.isArray(page) ? itemsOf(page[1]).map(bulkOf) : [];
  const requests = keys.flatMap((key) => ["PEXPIRETIME", "PTTL", "PEXPIRETIME"].map((name) => [name, key]));
  const times = (await link.pipeline(requests)).map((reply) =>
    Number.isSafeInteger(reply) ? Number(reply) : -1,
  );
  const at = times.findIndex(
    (atMs, i) => i % 3 === 0 && atMs > 0 && times[i + 1]! > 0 && times[i + 2] === atMs,
  );
  return at < 0 ? NaN : times[at]! - times[at + 1]!;
};

async function measure(link: CommandLink, read: ClockReader): Promise<ClockOffset | undefined> {
  let best: ClockOffset | undefined;
  for (let sample = 0; sample < SAMPLES; sample++) {
    const sentAtMs = nowMs();
    const timeMs = await read(link);
    if (Number.isNaN(timeMs)) break;
    const errorMs = Math.abs(nowMs() - sentAtMs) / 2;
    if (errorMs < (best?.errorMs ?? Infinity))
      best = { ms: Math.round(timeMs - sentAtMs - errorMs), errorMs };
  }
  return best;
}

/** Returns the offset of the clock that is furthest behind, or undefined if no master reveals its clock. */
export const earliestClock = (shards: readonly CopiedShard[]): ClockOffset | undefined =>
  shards.flatMap(({ clock }) => clock ?? []).toSorted((a, b) => a.ms - b.ms)[0];

/** Assumes that a master that hides its clock agrees with the other side. */
export const assumeClocks = (deployment: Deployment, other: Deployment): Deployment => ({
  ...deployment,
  shards: deployment.shards.map((shard) => ({ ...shard, clock: shard.clock ?? earliestClock(other.shards) })),
});

function difference(from: ClockOffset | undefined, to: ClockOffset | undefined, biasMs = 0): number {
  if (from === undefined || to === undefined) return 0;
  const ms = to.ms - from.ms + biasMs;
  const isEqual = Math.abs(ms) < CLOCK_STEP_MS + from.errorMs + to.errorMs;
  return isEqual ? 0 : Math.round(ms / CLOCK_STEP_MS) * CLOCK_STEP_MS;
}

const leadText = (ms: number): string => `${duration(Math.abs(ms) / 1000)} ${ms > 0 ? "ahead of" : "behind"}`;

/** Returns one sentence, with the consequence, if the clock of a master differs from this machine's. */
export function localClockWarnings({ shards }: Deployment, consequence: string): string[] {
  const leadMs = ({ clock }: CopiedShard): number => difference({ ms: 0, errorMs: 0 }, clock);
  const [shard] = shards.toSorted((a, b) => Math.abs(leadMs(b)) - Math.abs(leadMs(a)));
  if (shard === undefined || leadMs(shard) === 0) return [];
  return [`The clock of ${shard.address} is ${leadText(leadMs(shard))} this machine's. ${consequence}`];
}

/** Converts expiry times from the clock of a key's master in one deployment to that of its master in another. */
export class ExpiryShift {
  static readonly NONE = new ExpiryShift([], []);
  /** Names the two clocks that differ most. Undefined if no time is shifted. */
  readonly text: string | undefined;
  /** The least shift of any key. */
  readonly leastMs: number;
  readonly #layout: SlotLayout;
  /** The shifts of the keys that have the same slot on both sides. */
  readonly #bySlot: Float64Array;
  /** The shifts by the hash slot of a key's name, for each source database whose keys change their slots. */
  readonly #byDatabase = new Map<number, Float64Array>();

  /** @param biasMs added to each measured difference before it is rounded */
  constructor(from: readonly CopiedShard[], to: readonly CopiedShard[], selection?: Selection, biasMs = 0) {
    const [sources, targets] = [ownersBySlot(from), ownersBySlot(to)];
    let [greatestMs, leastMs] = [0, Infinity];
    let text: string | undefined;
    const shiftsOf = (fromSlot?: number, toSlot?: number): Float64Array =>
      new Float64Array(SLOT_COUNT).map((_, slot) => {
        const [source, target] = [sources[fromSlot ?? slot], targets[toSlot ?? slot]];
        const ms = difference(source?.clock, target?.clock, biasMs);
        if (Math.abs(ms) > greatestMs)
          text = `The clock of ${source!.address} is ${leadText(-ms)} that of ${target!.address}.`;
        greatestMs = Math.max(greatestMs, Math.abs(ms));
        leastMs = Math.min(leastMs, ms);
        return ms;
      });
    this.#layout = layoutOf(from);
    this.#bySlot = shiftsOf();
    const mapped = selection?.options.mappedDatabases;
    for (const database of [...PINNED_SLOTS.map((_, i) => i + 1), ...(mapped?.keys() ?? [])]) {
      const fromSlot = databaseSlot(this.#layout, database);
      const toSlot = databaseSlot(layoutOf(to), mapped?.get(database) ?? database);
      if (fromSlot !== toSlot) this.#byDatabase.set(database, shiftsOf(fromSlot, toSlot));
    }
    this.text = text;
    this.leastMs = leastMs;
  }

  /** @param database the key's database in the source */
  of(database: number, key: Uint8Array): number {
    if (this.text === undefined) return 0;
    const byName = this.#byDatabase.get(database);
    return byName?.[slotOf(key, 0, key.length)] ?? this.#bySlot[keySlot(this.#layout, database, key)]!;
  }

  /** Returns the greatest difference between the two shifts of any key. Both are for the same sides, or NONE. */
  distanceMs(other: ExpiryShift): number {
    const distance = (own = this.#bySlot, others = other.#bySlot): number =>
      own.reduce((most, ms, slot) => Math.max(most, Math.abs(ms - others[slot]!)), 0);
    const databases = [...new Set([...this.#byDatabase.keys(), ...other.#byDatabase.keys()])];
    const distances = databases.map((each) =>
      distance(this.#byDatabase.get(each), other.#byDatabase.get(each)),
    );
    return Math.max(distance(), ...distances);
  }
}

function ownersBySlot(shards: readonly CopiedShard[]): (CopiedShard | undefined)[] {
  const owners = Array.from<CopiedShard | undefined>({ length: SLOT_COUNT });
  for (const shard of shards) for (const { start, end } of shard.slots) owners.fill(shard, start, end + 1);
  return owners;
}
