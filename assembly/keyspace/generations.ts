// Records in which generation each key was last written, so that a read waits only for the writes that it reveals. The
// host numbers the generations, and knows which are committed (src/server/connections/write-generations.ts).
//
// The table is conservative. Keys share an entry if their hashes collide, and an entry keeps only 16 bits of its
// generation, so a key can look younger than it is, but never older.
import { READ_ONLY, STATE_GENERATION, STATE_REVEALED_AGE, STATE_WRITE_KIND } from "../abi";
import { hashOf } from "../base/siphash";
import { Entry } from "../table/entry";

const ENTRIES: u32 = 65536;
/** u16 per entry. All databases share the table. */
const TABLE: usize = memory.data(ENTRIES * 2, 2);
/** u16: the generation of the last change that may concern any key. */
const KEYSPACE: usize = memory.data(2, 2);

export abstract class Generations {
  /** Call for every lookup of a key, even if the key is missing. Only a read-only command is trusted not to modify it. */
  @inline static noteLookup(hash: u64): void {
    if (load<u32>(STATE_GENERATION) == 0) return;
    if (load<u32>(STATE_WRITE_KIND) == <u32>READ_ONLY) reveal(entryOf(hash));
    else stamp(entryOf(hash));
  }

  /** Call when a key changes without a lookup, or during a read-only command: by expiry or eviction. */
  static noteChange(entry: usize): void {
    if (load<u32>(STATE_GENERATION) != 0) stamp(entryOf(hashOf(Entry.key(entry), Entry.keyLength(entry))));
  }
}

/** Call when keys change that nothing has looked up, as in a flush, or when functions change. */
export function noteKeyspaceChange(): void {
  stamp(KEYSPACE);
}

/** Resets STATE_REVEALED_AGE for a client's batch. */
export function beginRevealing(): void {
  store<u32>(STATE_REVEALED_AGE, ageOf(KEYSPACE));
}

function entryOf(hash: u64): usize {
  return TABLE + ((<usize>hash) & (ENTRIES - 1)) * 2;
}

function ageOf(entry: usize): u32 {
  return (load<u32>(STATE_GENERATION) - <u32>load<u16>(entry)) & 0xffff;
}

function reveal(entry: usize): void {
  store<u32>(STATE_REVEALED_AGE, min(load<u32>(STATE_REVEALED_AGE), ageOf(entry)));
}

function stamp(entry: usize): void {
  store<u16>(entry, load<u32>(STATE_GENERATION));
  store<u32>(STATE_REVEALED_AGE, 0);
}
