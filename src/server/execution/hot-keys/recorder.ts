// Attributes the duration and the bytes of each call to its keys, in equal parts.
import { hasSlot } from "../../../base/slot-bitmap.ts";
import { findKeys } from "../../../commands/getkeys.ts";
import { KeyPositions } from "../../../commands/key-finders.ts";
import type { HotKeyOptions } from "../../../commands/hot-keys.ts";
import { randomFraction, randomWords } from "../../../io/random.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Parts } from "../parts.ts";
import { KeyRankings } from "./key-rankings.ts";

export type RecorderParts = Parts<"args" | "keys" | "memory" | "table">;

interface RunningTimer {
  elapsedUsPerCall(): number;
}

class Total {
  us = 0;
  bytes = 0;
  #untimedCalls = 0;

  add(bytes: number): void {
    this.bytes += bytes;
    this.#untimedCalls++;
  }

  setDuration(usPerCall: number): void {
    this.us += usPerCall * this.#untimedCalls;
    this.#untimedCalls = 0;
  }
}

export class HotKeyRecorder {
  readonly totals = { all: new Total(), selected: new Total(), sampled: new Total() };
  readonly rankings: KeyRankings;
  /** The sum of the bytes attributed to keys. */
  keyBytes = 0;
  /** By command id: 1 if the command has keys. Shard channels do not count. */
  readonly #hasKeys: Uint8Array;
  readonly #positions = new KeyPositions();

  constructor(
    private readonly parts: RecorderParts,
    readonly options: Readonly<HotKeyOptions>,
  ) {
    this.rankings = new KeyRankings(options.metrics, randomWords()[0] | 0);
    this.#hasKeys = Uint8Array.from(parts.table.rows, ({ command: { keys = [] } }) =>
      Number(keys.some(({ flags }) => !flags.includes("not_key"))),
    );
  }

  /**
   * Records the call in the argv table, before its timer stops. As in Redis, a script counts as one call on
   * its declared keys, and a call that blocks does not count.
   */
  record(client: ClientConnection, id: number, bytes: number, timer: RunningTimer): void {
    if (this.#hasKeys[id] === 0 || client.isInScript || client.isBlockedOnKeys) return;
    const { args, table } = this.parts;
    const only = table.onlyKey[id]!;
    if (only === 0) this.#recordMultiKey(id, bytes, timer);
    else if (only < args.count && this.#countCall(only, bytes)) this.#addKey(only, 1, bytes, timer);
  }

  /** Times the calls that were recorded since the timer last stopped. */
  setDuration(usPerCall: number): void {
    const { all, selected, sampled } = this.totals;
    all.setDuration(usPerCall);
    selected.setDuration(usPerCall);
    sampled.setDuration(usPerCall);
    this.rankings.setDuration(usPerCall);
  }

  #recordMultiKey(id: number, bytes: number, timer: RunningTimer): void {
    const positions = this.#positions;
    findKeys(this.parts.table, id, this.parts.args, positions);
    const { count } = positions;
    if (count === 0 || !this.#countCall(positions.position(0), bytes)) return;
    const bytesPerKey = Math.floor(bytes / count);
    for (let n = 0; n < count; n++) this.#addKey(positions.position(n), 1 / count, bytesPerKey, timer);
  }

  /** Adds a call to the totals. Returns true if the call is in a selected slot and is sampled. */
  #countCall(firstKey: number, bytes: number): boolean {
    const { args, keys, memory } = this.parts;
    const { slots, sampleRatio } = this.options;
    const { all, selected, sampled } = this.totals;
    const isSampled = sampleRatio === 1 || randomFraction() * sampleRatio < 1;
    all.add(bytes);
    if (slots === undefined) return isSampled; // the other totals are reported only with SLOTS
    if (!hasSlot(slots, keys.clusterSlotOf(memory.database, args.at(firstKey)))) return false;
    selected.add(bytes);
    if (isSampled) sampled.add(bytes);
    return isSampled;
  }

  #addKey(index: number, share: number, bytes: number, timer: RunningTimer): void {
    const { args, memory } = this.parts;
    const { rankings } = this;
    if (rankings.isFull) rankings.setDuration(timer.elapsedUsPerCall());
    rankings.add(memory.unaligned, args.ptr(index), args.length(index), share, bytes);
    this.keyBytes += bytes;
  }
}
