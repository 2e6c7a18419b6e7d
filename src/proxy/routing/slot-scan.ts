// Implements the proxy's SCAN cursor across the masters of a cluster, while slots may be migrating. The
// cursor is the only state of an iteration:
//
//   cursor = the master's own cursor * 2^32 + start * 2^15 + phase * 2^14 + slot, below 2^64
//   start  = start time of the iteration in seconds, modulo 2^17, which is about 36 hours
//
// Cursor 0 starts and ends an iteration.
//
// Phase 0 runs SCAN on one master after another, and covers the slots that have not moved since the start. The
// cursor identifies a master by its first slot that is not covered yet, and masters are scanned in the order of
// those slots. If such a slot has moved, phase 0 ends there.
//
// Phase 1 lists keys one slot at a time, at the slot's current owner: those of each slot that has moved since the
// start, and those of all slots from the one at which phase 0 has ended early. That slot plus 1 takes the place of the
// master's cursor, because proxies learn of a move at different times, and the next proxy may not count it.
//
// A restart of a master, a new epoch or a key that MIGRATE sends there counts as a move of its slots. To a proxy that is
// younger than the iteration, all slots have moved.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { addRanges, emptyBitmap, hasSlot, type SlotBitmap } from "../../base/slot-bitmap.ts";

const SLOT_BITS = 14n;
const START_TIME_BITS = 17n;
const MASTER_CURSOR_SHIFT = 32n;
/** An older iteration lists all remaining slots, so that it no longer depends on its start time when that wraps. */
const MAX_AGE_SECONDS = 2 ** Number(START_TIME_BITS) / 2;

export interface SlotScanPosition {
  /** Start time of the iteration, as Unix time in seconds. */
  readonly startedAtSeconds: number;
  /** True in phase 1, which lists the moved slots from `slot` on. */
  readonly isListing: boolean;
  readonly slot: number;
  /** In phase 0, the SCAN cursor of the master that owns `slot`, from 0. In phase 1, where phase 0 has ended early. */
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
const hasMoved = ({ movedAtMs }: SlotHistory<unknown>, slot: number, startedAtSeconds: number): boolean =>
  secondsOf(movedAtMs[slot]!) >= startedAtSeconds;

/** Returns true if phase 1 must list the slot, even if its owner is the expected master. */
export const mustList = (
  history: SlotHistory<unknown>,
  { startedAtSeconds, masterCursor }: SlotScanPosition,
  slot: number,
): boolean => (masterCursor !== 0n && slot + 1 >= masterCursor) || hasMoved(history, slot, startedAtSeconds);

/** Returns a position of phase 0 unchanged, or the start of phase 1 if the position's slot has moved. */
function unlessMoved(history: SlotHistory<unknown>, position: SlotScanPosition): SlotScanPosition {
  const { startedAtSeconds, slot } = position;
  if (!hasMoved(history, slot, startedAtSeconds)) return position;
  return { startedAtSeconds, isListing: true, slot: 0, masterCursor: BigInt(slot + 1) };
}

/** Finds the next master to scan. A master has been scanned if it has an unmoved slot up to `after`. */
function positionAfter(
  history: SlotHistory<unknown>,
  startedAtSeconds: number,
  after: number,
): SlotScanPosition {
  const scanned = new Set<unknown>([undefined]);
  for (let slot = 0; slot < SLOT_COUNT; slot++) {
    const master = history.masterOf(slot);
    if (scanned.has(master)) continue;
    if (slot > after)
      return unlessMoved(history, { startedAtSeconds, isListing: false, slot, masterCursor: 0n });
    if (!hasMoved(history, slot, startedAtSeconds)) scanned.add(master);
  }
  return { startedAtSeconds, isListing: true, slot: 0, masterCursor: 0n };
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
  if (now - startedAtSeconds > MAX_AGE_SECONDS)
    return { startedAtSeconds, isListing: true, slot: isListing ? slot : 0, masterCursor: 1n };
  const position = { startedAtSeconds, isListing, slot, masterCursor: cursor >> MASTER_CURSOR_SHIFT };
  return isListing ? position : unlessMoved(history, position);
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
  const next = unlessMoved(history, { ...position, masterCursor });
  const isMasterDone = !next.isListing && masterCursor === 0n;
  return cursorOf(isMasterDone ? positionAfter(history, position.startedAtSeconds, position.slot) : next);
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
  readonly served: SlotBitmap;
  /** The `host:port` of the target node for each slot in the MIGRATING state. */
  readonly migrating: ReadonlyMap<number, string>;
  readonly importing: ReadonlySet<number>;
  readonly configEpoch: number;
  /** The `host:port` of each other master that, as far as the node knows, is up and owns no slot. */
  readonly slotlessMasters: readonly string[];
}

export function readOwnSlots(text: string): OwnSlots {
  const lines = text.split("\n").map((line) => line.split(" "));
  const addresses = new Map(lines.map(([id = "", place = ""]) => [id, place.replace(/[@,].*$/, "")]));
  const myself = lines.find(([, , flags]) => flags?.split(",").includes("myself")) ?? [];
  const own = myself.slice(8);
  const served = emptyBitmap();
  const migrating = new Map<number, string>();
  for (const word of own) {
    const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(word) ?? [];
    addRanges(served, [{ start: Number(first), end: Math.min(Number(last), SLOT_COUNT - 1) }]);
    const [, moving, id = ""] = /^\[(\d+)->-(\w+)\]$/.exec(word) ?? [];
    const to = addresses.get(id);
    if (moving !== undefined && to !== undefined) migrating.set(Number(moving), to);
  }
  const importing = new Set(
    own.filter((word) => word.includes("-<-")).map((word) => parseInt(word.slice(1))),
  );
  const slotlessMasters = lines
    .filter(([, , flags, , , , , , firstSlot]) => /^master(,nofailover)?$/.test(flags ?? "") && !firstSlot)
    .map(([id]) => addresses.get(id!)!);
  return { served, migrating, importing, configEpoch: Number(myself[6] ?? 0), slotlessMasters };
}

/** True if the node had all its keys of the slot between two reads. A new epoch may mean that the slot left and returned. */
export const hasKeptSlot = (before: OwnSlots, after: OwnSlots, slot: number): boolean =>
  hasSlot(after.served, slot) &&
  after.migrating.get(slot) === before.migrating.get(slot) &&
  after.configEpoch === before.configEpoch;
