// Compares the memory that a source needs with the limits of the target's masters. Only an estimate is possible, so a
// copy is refused if even the low estimate does not fit, and gets a warning if the high estimate does not.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import { countSlots } from "../../../admin/node-view.ts";
import { type NodeMemory, readMemory } from "../../../admin/reshard/memory/node-memory.ts";
import { sizeText, sum } from "../../../base/numbers.ts";
import { OperatorError } from "../../../client/errors.ts";
import type { Product } from "../../../resp/info-fields.ts";
import type { ConnectedMaster } from "../../connected-masters.ts";
import { ownsDatabase } from "../../key-slots.ts";
import type { Needs } from "../needs.ts";
import { EVICTION_REMEDY, evicts, isCeilingLower } from "../routing/eviction-guard.ts";
import { readSetting } from "./contents.ts";

/** The bytes that a server needs per key and per element of a large collection, in addition to the data. */
const OVERHEADS: Readonly<Record<Product, { readonly key: number; readonly element: number }>> = {
  slotmesh: { key: 24, element: 12 },
  Redis: { key: 32, element: 20 },
  Valkey: { key: 24, element: 16 },
};
/** Measured usage lies between these multiples of the estimate. Many medium-sized hashtables can need more. */
const MEASURED_RANGE = [0.8, 2] as const;
/** The same for the memory that the source reports, if it runs the target's release, and if it does not. */
const SAME_RELEASE_RANGE = [0.7, 1.2] as const;
const OTHER_RELEASE_RANGE = [0.25, 1.5] as const;

type Receiver = Pick<ConnectedMaster, "slots" | "product" | "version" | "pinsDatabases">;

/** Returns the expected part of the keys that the master receives. */
function fractionOfKeys({ keysByDatabase }: Needs, master: Receiver): number {
  const ofSlots = countSlots(master.slots) / SLOT_COUNT;
  const total = sum(keysByDatabase.values());
  const own = [...keysByDatabase].map(
    ([database, keys]) => keys * Number(ownsDatabase(master, database) ?? ofSlots),
  );
  return total === 0 ? ofSlots : sum(own) / total;
}

/**
 * Returns the low and the high estimate of the memory that the master's part of the source needs.
 * @param compressesLists true if the master may compress the inner nodes of a list
 */
export function estimateBytes(
  needs: Needs,
  master: Receiver,
  compressesLists: boolean,
): readonly [number, number] {
  const { bytes, reporter, bySlot } = needs;
  const { slots, product, version } = master;
  if (bySlot === undefined) {
    const share = bytes * fractionOfKeys(needs, master);
    const isSameRelease =
      product !== undefined && reporter?.product === product && reporter.version === version;
    const [low, high] = isSameRelease ? SAME_RELEASE_RANGE : OTHER_RELEASE_RANGE;
    return [share * low, share * high];
  }
  const own = (values: Float64Array): number =>
    sum(slots.map(({ start, end }) => sum(values.subarray(start, end + 1))));
  const { key, element } = OVERHEADS[product ?? "slotmesh"];
  const estimate = own(bySlot.dataBytes) + key * own(bySlot.keys) + element * own(bySlot.elements);
  const saving = compressesLists ? own(bySlot.compressibleBytes) : 0;
  return [(estimate - saving) * MEASURED_RANGE[0], estimate * MEASURED_RANGE[1]];
}

async function mayCompressLists(master: ConnectedMaster): Promise<boolean> {
  return master.product === "slotmesh" || (await readSetting(master, "list-compress-depth")) !== 0;
}

interface CapacityOptions {
  /** False if the copy may overwrite keys, and so reuse their memory. */
  readonly isEmpty: boolean;
  readonly skipsMemoryCheck?: boolean | undefined;
  /**
   * Set if the copy must not evict the target's keys. Resolves to the part of the source's keys that the target lacks,
   * because the other keys may need no further memory.
   */
  readonly measureAbsentShare?: (() => Promise<number>) | undefined;
  /** What to do if the data does not fit. Default: the remedies of a restore. */
  readonly remedy?: string;
}

/** Returns lines for the plan. Rejects with an OperatorError if the source cannot fit. */
export async function checkCapacity(
  masters: readonly ConnectedMaster[],
  needs: Needs,
  {
    isEmpty,
    skipsMemoryCheck = false,
    measureAbsentShare,
    remedy = "Raise that limit, add masters, or select fewer keys with --match",
  }: CapacityOptions,
): Promise<string[]> {
  const rooms = await Promise.all(
    masters.map(async (master) => {
      const memory = await readMemory(master);
      const limitBytes = Math.min(memory.maxmemoryBytes, memory.ceilingBytes);
      const freeBytes = Math.max(0, limitBytes - memory.usedBytes);
      // After FLUSHALL, the old keys may still be waiting to be freed, so the data set never counts as occupied.
      const roomBytes = isEmpty ? Math.min(limitBytes, freeBytes + memory.datasetBytes) : limitBytes;
      const [low, high] = estimateBytes(needs, master, await mayCompressLists(master));
      return { master, memory, freeBytes, roomBytes, low, high };
    }),
  );
  // Without sizes by slot, only the total is certain.
  const isTotalTooLarge = sum(rooms.map(({ low }) => low)) > sum(rooms.map(({ roomBytes }) => roomBytes));
  const full = rooms.find(({ low, roomBytes }) => low > roomBytes);
  const pinned = [...needs.keysByDatabase.keys()].filter((each) => full && ownsDatabase(full.master, each));
  const receivesAll = pinned.length > 0 && pinned.length === needs.keysByDatabase.size;
  const whole = pinned.map((database) => ` Database ${database} is pinned to that master.`).join("");
  if (
    !skipsMemoryCheck &&
    full !== undefined &&
    (needs.bySlot !== undefined || isTotalTooLarge || receivesAll)
  )
    throw new OperatorError(
      `the data does not fit: ${full.master.address} needs an estimated ${sizeText(full.low)} of memory or more, but has room for ${sizeText(full.roomBytes)} below its ${limitName(full.memory)}` +
        `${evicts(full.memory) ? ", and would evict keys" : ""}.${whole} ${remedy}. If the estimate is too high, pass --skip-memory-check.`,
    );
  const evicting = rooms.filter(({ memory, low, freeBytes }) => evicts(memory) && low > freeBytes);
  const share = evicting.length > 0 && !skipsMemoryCheck ? ((await measureAbsentShare?.()) ?? 0) : 0;
  const tight = evicting.find(({ low, freeBytes }) => low * share > freeBytes);
  if (tight !== undefined)
    throw new OperatorError(
      `${tight.master.address} would evict its own keys: it needs an estimated ${sizeText(tight.low * share)} of memory or more, and has ${sizeText(tight.freeBytes)} free below its maxmemory. Nothing was written. ${EVICTION_REMEDY}. If the estimate is too high, pass --skip-memory-check.`,
    );
  const eviction = measureAbsentShare
    ? " The copy stops before existing keys are evicted."
    : isEmpty
      ? " It may evict keys."
      : " It may evict keys, including existing keys that the source cannot restore. Raise maxmemory first.";
  const lines = rooms
    .filter(({ high, freeBytes }) => high > freeBytes)
    .map(
      ({ master, memory, low, high, freeBytes }) =>
        `Warning: ${master.address} needs ${sizeText(low)} to ${sizeText(high)} of memory, and has ${sizeText(freeBytes)} free below its ${limitName(memory)}.${evicts(memory) ? eviction : ""}`,
    );
  const unknown = masters.find(({ product }) => product === undefined);
  if (unknown !== undefined) lines.push(`${unknown.address} denies INFO, so its free memory is unknown.`);
  return lines;
}

const limitName = (memory: NodeMemory): string =>
  isCeilingLower(memory) ? "memory-ceiling (at most 4 GiB per node)" : "maxmemory";
