// Encodes and decodes a set of slots for slotmesh's own, compact cluster bus format (see frame.ts). The
// encoding lists the first and last slot of each range. If that list would be at least as large as the slot
// bitmap, the bitmap is sent instead.
import { SLOT_COUNT } from "../../../../assembly/abi.ts";
import {
  addRanges,
  BITMAP_BYTES,
  emptyBitmap,
  type SlotBitmap,
  slotRanges,
} from "../../../base/slot-bitmap.ts";
import { readUint } from "./frame.ts";

const RANGE_BYTES = 4;

/**
 * Cache of encoded bitmaps, because all peers are sent the same slots. A bitmap is never modified after it
 * has been sent.
 */
const packed = new WeakMap<SlotBitmap, Uint8Array>();

export const packSlots = (slots: SlotBitmap): Uint8Array => packed.getOrInsertComputed(slots, pack);

function pack(slots: SlotBitmap): Uint8Array {
  const ranges = slotRanges(slots);
  if (ranges.length * RANGE_BYTES >= BITMAP_BYTES) return slots;
  const bytes = new Uint8Array(ranges.length * RANGE_BYTES);
  const view = new DataView(bytes.buffer);
  for (const [i, { start, end }] of ranges.entries()) {
    view.setUint16(i * RANGE_BYTES, start);
    view.setUint16(i * RANGE_BYTES + 2, end);
  }
  return bytes;
}

/**
 * Cache of decoded slot sets that consist of a single range, keyed by their encoding. The cache helps when
 * many nodes run in one process, because they all receive the same sets.
 */
const runs = new Map<number, SlotBitmap>();
const MAX_CACHED_RANGES = 256;

/**
 * Decodes a set of slots.
 * @returns a bitmap that must not be modified, or undefined if the bytes are invalid
 */
export function unpackSlots(bytes: Uint8Array): SlotBitmap | undefined {
  if (bytes.length !== RANGE_BYTES) return unpack(bytes);
  const run = readUint(bytes, 0, RANGE_BYTES);
  const known = runs.get(run);
  if (known !== undefined) return known;
  const slots = unpack(bytes);
  if (slots === undefined) return undefined;
  if (runs.size === MAX_CACHED_RANGES) runs.clear();
  runs.set(run, slots);
  return slots;
}

function unpack(bytes: Uint8Array): SlotBitmap | undefined {
  if (bytes.length === BITMAP_BYTES) return bytes;
  if (bytes.length > BITMAP_BYTES || bytes.length % RANGE_BYTES !== 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const slots = emptyBitmap();
  let next = 0;
  for (let at = 0; at < bytes.length; at += RANGE_BYTES) {
    const [start, end] = [view.getUint16(at), view.getUint16(at + 2)];
    if (start < next || end < start || end >= SLOT_COUNT) return undefined;
    addRanges(slots, [{ start, end }]);
    next = end + 1;
  }
  return slots;
}
