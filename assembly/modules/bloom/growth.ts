// Allocates the sub-filters of a command before the command changes anything.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { Cause, refuse } from "../../wire/refusal";
import { canEverFit } from "../size";
import { Chain, EXACT_SIZE, NON_SCALING } from "./chain";
import { MAX_BITMAP_BYTES, MAX_SUB_FILTERS } from "./limits";
import { SubFilter, freeSubFilters } from "./subfilter";

/** Each sub-filter has this share of its predecessor's error rate, so that the rates sum to the requested one. */
export const TIGHTENING: f64 = 0.5;

/** Sub-filters that a chain may need during one command, in the order of their use. */
export abstract class Spares {
  private static first: SubFilter | null = null;

  /** Allocates room for `items` new items, as far as the chain can scale. Returns a status. */
  static prepare(chain: Chain, items: u64): i32 {
    let last = chain.newest!;
    let room = last.room();
    for (let count = chain.count; room < items && canScale(chain, last, count); count++) {
      const spare = SubFilter.create();
      if (spare == null) return REFUSED_OUT_OF_MEMORY;
      spare.plan(
        <f64>last.capacity * chain.expansion,
        last.errorRate * TIGHTENING,
        !chain.hasOption(EXACT_SIZE),
      );
      if (count == chain.count) Spares.first = spare;
      else last.next = spare;
      last = spare;
      room += spare.capacity;
    }
    return Spares.first == null ? 0 : allocateBitmaps(Spares.first, chain.bitmapBytes);
  }

  static capacity(): u64 {
    let capacity: u64 = 0;
    for (let spare = Spares.first; spare != null; spare = spare!.next) capacity += spare.capacity;
    return capacity;
  }

  /** Moves the next spare to the chain. Returns false if there is none. */
  static use(chain: Chain): bool {
    const spare = Spares.first;
    if (spare == null) return false;
    Spares.first = spare.next;
    chain.push(spare);
    return true;
  }

  /** Frees the unused spares. Call it after `prepare`, also after a failure. */
  static release(): void {
    freeSubFilters(Spares.first);
    Spares.first = null;
  }
}

/** Only a loaded filter can have a capacity or an expansion of 0. */
function canScale(chain: Chain, last: SubFilter, count: u32): bool {
  if (chain.hasOption(NON_SCALING) || chain.expansion == 0 || count == MAX_SUB_FILTERS) return false;
  return last.capacity != 0 && last.errorRate * TIGHTENING > 0;
}

/**
 * Allocates the bitmaps of a list of valid sub-filters. Returns a status; after a failure, the caller frees the list.
 * @param otherBytes size of the bitmaps that the filter already has
 */
export function allocateBitmaps(list: SubFilter | null, otherBytes: u64): i32 {
  let total = otherBytes;
  let largest: u64 = 0;
  for (let filter = list; filter != null; filter = filter!.next) {
    total += filter.bytes();
    largest = max(largest, filter.bytes());
    if (total > MAX_BITMAP_BYTES)
      return refuse("ERR Bloom filter would exceed the maximum size of 2 GiB", Cause.Unsupported);
  }
  if (!canEverFit(total, largest)) return REFUSED_OUT_OF_MEMORY;
  for (let filter = list; filter != null; filter = filter!.next)
    if (!filter.allocateBitmap()) return REFUSED_OUT_OF_MEMORY;
  return 0;
}
