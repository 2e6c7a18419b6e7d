// RANDOMKEY: picks a uniformly random key without building a list of keys.
//
// drawslot.ts picks the slot, and table/draw.ts picks a key in that slot's table.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { Cell } from "../table/chain";
import { seedRandom } from "../base/random";
import { Database } from "./database";
import { draw, drawnBucket } from "../table/draw";
import { drawSlot } from "./drawslot";
import { Entry } from "../table/entry";
import { canExpire, hasExpired, recordExpired } from "./expiry";
import { shrink } from "../table/growth";
import { dispose } from "./lazyfree";
import { removeAt } from "./slottable";

/**
 * Where expired keys cannot be deleted, as on a replica, an expired key is returned after this many attempts
 * to find a live key.
 */
const TRIES: u32 = 100;

/** Slot of the last key picked. */
let slot: u32 = 0;

/**
 * Stores a random key of the selected database in STATE_RESULT_PTR and STATE_RESULT_LENGTH. Expired keys are
 * deleted or skipped, except as described at TRIES. Returns false if the database is empty.
 */
export function randomKey(seed: f64): bool {
  seedRandom(reinterpret<u64>(seed));
  const db = Database.selected();
  for (let tries: u32 = 0; Database.keys(db) != 0; tries++) {
    const cell = drawKey(db);
    const entry = Cell.element(cell);
    const keep = !canExpire(slot, entry);
    if (!hasExpired(entry) || (keep && tries >= TRIES)) {
      store<u32>(STATE_RESULT_PTR, <u32>Entry.key(entry));
      store<u32>(STATE_RESULT_LENGTH, Entry.keyLength(entry));
      return true;
    }
    if (keep) continue;
    recordExpired(entry);
    removeDrawn(db, cell);
  }
  return false;
}

function removeDrawn(db: usize, cell: usize): void {
  dispose(removeAt(db, slot, drawnBucket, cell));
  shrink(Database.slot(db, slot));
}

/** Picks a random key, which may be expired. Returns the address of the hash table's pointer to that key. */
function drawKey(db: usize): usize {
  slot = drawSlot(db);
  return draw(Database.slot(db, slot));
}
