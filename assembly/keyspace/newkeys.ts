// Collects the keys that are inserted into one slot while the host lists that slot in steps for CLUSTER FLUSHSLOT.
// A scan alone can miss these keys. They are stored as RESP bulk strings, ready to be arguments of DEL.
import { NO_SLOT, STATE_DB, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { resizeBuffer } from "../heap/buffers";
import { free, sizeOf } from "../heap/heap";
import { Entry } from "../table/entry";
import { writeHead } from "../wire/head";
import { RECORD_HEAD } from "../wire/record";

/** Limits the keys between two steps, because a script can insert and delete any number. */
const MAX_BYTES: u32 = 16 << 20;

/** NO_SLOT if nothing is collected, or if a key has been missed. */
let collectedSlot: u32 = NO_SLOT;
let collectedDatabase: u32 = 0;
let block: usize = 0;
let usedBytes: u32 = 0;
let count: u32 = 0;

export abstract class NewKeys {
  /** Call after inserting a key into the selected database. */
  @inline static note(slot: u32, entry: usize): void {
    if (slot == collectedSlot) add(entry);
  }
  /** Call when a slot may have gained keys without an insertion. */
  static noteSlotChange(slot: u32): void {
    if (slot == collectedSlot) collectedSlot = NO_SLOT;
  }
  static noteDatabaseChange(): void {
    collectedSlot = NO_SLOT;
  }
}

function add(entry: usize): void {
  if (load<u32>(STATE_DB) != collectedDatabase) return;
  const length = Entry.keyLength(entry);
  if (!reserve(usedBytes + length + RECORD_HEAD)) return NewKeys.noteDatabaseChange();
  const at = writeHead(block + usedBytes, 0x24, length);
  memory.copy(at, Entry.key(entry), length);
  store<u16>(at + length, 0x0a0d);
  usedBytes = <u32>(at + length + 2 - block);
  count++;
}

function reserve(bytes: u32): bool {
  if (bytes > MAX_BYTES) return false;
  if (block != 0 && bytes <= sizeOf(block)) return true;
  const moved = resizeBuffer(block, usedBytes, bytes + usedBytes);
  if (moved != 0) block = moved;
  return moved != 0;
}

/** Starts to collect the new keys of a slot. NO_SLOT ends the collection. */
export function collectNewKeys(database: u32, slot: u32): void {
  if (block != 0) free(block);
  block = 0;
  usedBytes = 0;
  count = 0;
  collectedDatabase = database;
  collectedSlot = slot;
}

/**
 * Stores the address and size of the keys collected since the last call in STATE_RESULT_PTR and
 * STATE_RESULT_LENGTH. Returns their number, or -1 if a key may have been missed.
 */
export function takeNewKeys(): i32 {
  const taken = <i32>count;
  store<u32>(STATE_RESULT_PTR, <u32>block);
  store<u32>(STATE_RESULT_LENGTH, usedBytes);
  usedBytes = 0;
  count = 0;
  return collectedSlot == <u32>NO_SLOT ? -1 : taken;
}
