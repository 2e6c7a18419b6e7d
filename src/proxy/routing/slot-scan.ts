// Implements the proxy's SCAN cursor across the masters of a cluster, while slots may be migrating. The
// cursor is the only state of an iteration:
//
//   cursor = the master's own cursor * 2^32 + start * 2^15 + phase * 2^14 + slot, below 2^64
//   start  = start time of the iteration in seconds, modulo 2^17; an iteration can last about 36 hours
//
// Cursor 0 starts and ends an iteration.
//
// Phase 0 runs SCAN on one master after another, and covers the slots that have not moved since the start.
// The cursor identifies a master by the master's lowest unmoved slot, and masters are scanned in the order of
// those slots. If that slot moves away, the master comes later in the order and is scanned again from cursor 0. A master never moves to an earlier position, so no master is skipped.
//
// Phase 1 lists the keys of each slot that has moved since the start, one slot at a time, at the slot's
// current owner. A restart or a new epoch of a master counts as a move of its slots. To a proxy that is younger than
// the iteration, all slots have moved. It sets the master's cursor to `LISTS_ALL`, so that an older proxy also lists them all.
import { SLOT_COUNT } from "../../../assembly/abi.ts";

const SLOT_BITS = 14n;
const START_TIME_BITS = 17n;
const MASTER_CURSOR_SHIFT = 32n;
const LISTS_ALL = 1n;

export interface SlotScanPosition {
  /** Start time of the iteration, as Unix time in seconds. */
  readonly startedAtSeconds: number;
  /** True in phase 1, which lists the moved slots from `slot` on. */
  readonly isListing: boolean;
  readonly slot: number;
  /** The SCAN cursor of the master that owns `slot`. 0 is the start. */
  readonly masterCursor: bigint;
}

/** The current owner of each slot, and the time at which the slot last moved. */
export interface SlotHistory<Master> {
  /** Returns undefined if no master serves the slot. */
  masterOf(slot: number): Master | undefined;
  /** Unix time in milliseconds, indexed by slot. */
  readonly movedAtMs: Float64Array;
}

const secondsOf = (ms: number): number => Math.floor(ms / 1000);

/**
 * Returns true if the slot may have moved since the iteration started. A move in the same second as the start
 * counts as a move.
 */
export const hasMoved = (
  { movedAtMs }: SlotHistory<unknown>,
  slot: number,
  startedAtSeconds: number,
): boolean => secondsOf(movedAtMs[slot]!) >= startedAtSeconds;

/**
 * Finds the next master to scan: the first master whose lowest unmoved slot is greater than `after`. Returns
 * that slot, or undefined if all masters have been scanned.
 */
function nextSlot(
  history: SlotHistory<unknown>,
  startedAtSeconds: number,
  after: number,
): number | undefined {
  const passed = new Set<unknown>([undefined]);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const master = history.masterOf(slot);
    if (passed.has(master) || hasMoved(history, slot, startedAtSeconds)) continue;
    if (slot > after) return slot;
    passed.add(master);
  }
  return undefined;
}

function positionAfter(
  history: SlotHistory<unknown>,
  startedAtSeconds: number,
  after: number,
): SlotScanPosition {
  const slot = nextSlot(history, startedAtSeconds, after);
  if (slot !== undefined) return { startedAtSeconds, isListing: false, slot, masterCursor: 0n };
  const haveAllMoved = nextSlot(history, startedAtSeconds, -1) === undefined;
  return { startedAtSeconds, isListing: true, slot: 0, masterCursor: haveAllMoved ? LISTS_ALL : 0n };
}

/** Decodes a client's cursor into the position at which the iteration continues. */
export function slotPositionAt(
  cursor: bigint,
  history: SlotHistory<unknown>,
  nowMs: number,
): SlotScanPosition {
  const now = secondsOf(nowMs);
  if (cursor === 0n) return positionAfter(history, now, -1);
  const slot = Number(BigInt.asUintN(Number(SLOT_BITS), cursor));
  const isListing = ((cursor >> SLOT_BITS) & 1n) === 1n;
  const encodedStart = BigInt.asUintN(Number(START_TIME_BITS), cursor >> (SLOT_BITS + 1n));
  const startedAtSeconds = now - Number(BigInt.asUintN(Number(START_TIME_BITS), BigInt(now) - encodedStart));
  if (!isListing && hasMoved(history, slot, startedAtSeconds))
    return positionAfter(history, startedAtSeconds, slot);
  const masterCursor = cursor >> MASTER_CURSOR_SHIFT;
  const listsAll = isListing && masterCursor === LISTS_ALL;
  return { startedAtSeconds: listsAll ? 0 : startedAtSeconds, isListing, slot, masterCursor };
}

/**
 * Returns the next cursor for the client. The caller must check that the result fits in 64 bits.
 * @param masterCursor the cursor that the master returned
 */
export function cursorAfter(
  position: SlotScanPosition,
  masterCursor: bigint,
  history: SlotHistory<unknown>,
): bigint {
  return cursorOf(
    masterCursor === 0n
      ? positionAfter(history, position.startedAtSeconds, position.slot)
      : { ...position, masterCursor },
  );
}

export function cursorOf({ startedAtSeconds, isListing, slot, masterCursor }: SlotScanPosition): bigint {
  const time = BigInt.asUintN(Number(START_TIME_BITS), BigInt(startedAtSeconds));
  return (
    (masterCursor << MASTER_CURSOR_SHIFT) |
    (time << (SLOT_BITS + 1n)) |
    (BigInt(isListing) << SLOT_BITS) |
    BigInt(slot)
  );
}

/** A node's own slots, from the `myself` line of its CLUSTER NODES reply. */
export interface OwnSlots {
  readonly served: ReadonlySet<number>;
  /** The `host:port` of the target node for each slot in the MIGRATING state. */
  readonly migrating: ReadonlyMap<number, string>;
  readonly importing: ReadonlySet<number>;
  readonly configEpoch: number;
}

export function readOwnSlots(text: string): OwnSlots {
  const lines = text.split("\n").map((line) => line.split(" "));
  const addresses = new Map(lines.map(([id = "", place = ""]) => [id, place.replace(/[@,].*$/, "")]));
  const myself = lines.find(([, , flags]) => flags?.split(",").includes("myself")) ?? [];
  const own = myself.slice(8);
  const served = new Set<number>();
  const migrating = new Map<number, string>();
  for (const word of own) {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(word) ?? [];
    for (let slot = Number(first); slot <= Number(last); slot++) served.add(slot);
    const [, moving, id = ""] = /^\[(\d+)->-(\w+)\]$/.exec(word) ?? [];
    const to = addresses.get(id);
    if (moving !== undefined && to !== undefined) migrating.set(Number(moving), to);
  }
  const importing = new Set(
    own.filter((word) => word.includes("-<-")).map((word) => parseInt(word.slice(1))),
  );
  return { served, migrating, importing, configEpoch: Number(myself[6] ?? 0) };
}

/** True if the node had all its keys of the slot between two reads. A new epoch may mean that the slot left and returned. */
export const hasKeptSlot = (before: OwnSlots, after: OwnSlots, slot: number): boolean =>
  after.served.has(slot) &&
  after.migrating.get(slot) === before.migrating.get(slot) &&
  after.configEpoch === before.configEpoch;
