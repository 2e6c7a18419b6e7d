// Decodes the next requests of a chunk ahead, and looks up their commands. One engine call then computes the slots and
// hashes of their keys, and prefetches the keys into the CPU cache. The records are in the engine's memory
// (STATE_LOOKAHEAD), so that the fast path can run them there.
//
// The lookahead ends before a request that is incomplete, inline, very long or unknown. The client's decoder takes that one.
import {
  AHEAD_ARGC,
  AHEAD_ARGV,
  AHEAD_KEY,
  AHEAD_RECORD_BYTES,
  AHEAD_SLOT,
  MAX_LOOKAHEAD,
  MAX_LOOKAHEAD_ARGUMENTS,
  STATE_LOOKAHEAD,
  STATE_LOOKAHEAD_ARGV,
} from "../../../../assembly/abi.ts";
import { type CommandTable, UNKNOWN } from "../../../commands/table.ts";
import type { RequestArena } from "../../../engine/request-memory.ts";
import type { Decoder } from "../../../resp/decoder.ts";
import { decodeArguments, argumentCountAt } from "../../../resp/short-requests.ts";

const FIRST_PAIR = STATE_LOOKAHEAD_ARGV >> 2;
const LAST_PAIR = FIRST_PAIR + MAX_LOOKAHEAD_ARGUMENTS * 2;

/** Returns the index in `memory.u32` of a field in the record of a request. */
export const wordOf = (index: number, field: number): number =>
  (STATE_LOOKAHEAD + index * AHEAD_RECORD_BYTES + field) >> 2;

export class Lookahead {
  /** The requests in [next, count) have not run yet. */
  next = 0;
  count = 0;
  readonly ids: Int16Array = new Int16Array(MAX_LOOKAHEAD);
  /** Request `i` is at the addresses [bounds[i], bounds[i + 1]). */
  readonly bounds: Uint32Array = new Uint32Array(MAX_LOOKAHEAD + 1);
  /** The arguments in the current batch, which the dispatcher completes and resets. */
  argumentCount = 0;

  constructor(
    private readonly table: CommandTable,
    private readonly requests: RequestArena,
  ) {}

  /** Call it before the bytes of the requests change. */
  clear(): void {
    this.next = this.count = 0;
  }

  /** Returns true if the lookahead has the decoder's next request. Decodes more requests if necessary. */
  has(decoder: Decoder, end: number): boolean {
    if (!decoder.trusted)
      this.clear(); // RESET may have lowered the limits
    else if (this.next === this.count && decoder.isBetweenRequests) this.fill(decoder.at, end);
    return this.next < this.count;
  }

  /** Replaces the requests with those that begin at `from`. Returns the address after them. */
  fill(from: number, end: number): number {
    const { bounds, ids, table } = this;
    const { bytes, u32, wasm } = this.requests.memory;
    let at = from;
    let pair = FIRST_PAIR;
    let count = 0;
    for (; count < MAX_LOOKAHEAD && at < end; count++) {
      const argc = argumentCountAt(bytes, at);
      if (argc === 0 || pair + argc * 2 > LAST_PAIR) break;
      const after = decodeArguments(bytes, at, end, argc, u32, pair);
      const id = after === 0 ? UNKNOWN : table.resolve(bytes, u32, pair, argc);
      if (id === UNKNOWN) break;
      const keyAt = table.likelyKey[id]!;
      ids[count] = id;
      u32[wordOf(count, AHEAD_ARGV)] = pair << 2;
      u32[wordOf(count, AHEAD_ARGC)] = argc;
      u32[wordOf(count, AHEAD_KEY)] = keyAt > 0 && keyAt < argc ? (pair + keyAt * 2) << 2 : 0;
      bounds[count + 1] = at = after;
      pair += argc * 2;
    }
    bounds[0] = from;
    this.next = 0;
    this.count = count;
    this.argumentCount += (pair - FIRST_PAIR) >> 1;
    if (count > 0) wasm.locateKeys(count);
    return at;
  }

  sizeOf(index: number): number {
    return this.bounds[index + 1]! - this.bounds[index]!;
  }

  /** Returns the slot of the argument at the command's `likelyKey`, or NO_SLOT if there is none. */
  slotOf(index: number): number {
    return this.requests.u32[wordOf(index, AHEAD_SLOT)]!;
  }

  /** Makes a request the decoder's current one, with its arguments in the argv table. Skips the requests before it. */
  take(index: number, decoder: Decoder): void {
    const { argv, u32 } = this.requests;
    const argc = u32[wordOf(index, AHEAD_ARGC)]!;
    const from = u32[wordOf(index, AHEAD_ARGV)]! >> 2;
    for (let i = 0; i < argc * 2; i++) u32[argv + i] = u32[from + i]!;
    decoder.skipTo(this.bounds[index]!, this.bounds[index + 1]!, argc);
    this.next = index + 1;
  }
}
