// Lists the keys of a database in steps, whichever database is selected.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import { byteText } from "../../base/byte-text.ts";
import type { Keys } from "../../engine/keys.ts";
import { slotAt } from "../../engine/keyspace/databases.ts";
import type { Memory } from "../../engine/memory.ts";

export interface Keyspace {
  readonly keys: Keys;
  readonly memory: Memory;
}

export interface ScanStep {
  /** Byte strings. Includes expired keys. */
  readonly names: readonly string[];
  readonly cursor: bigint;
  /** The slots before this one are complete. SLOT_COUNT after the last step. */
  readonly nextSlot: number;
}

/**
 * Lists about `count` keys. Throws OUT_OF_MEMORY.
 * @param cursor a SCAN cursor. A slot's number is the cursor of the slot's start.
 */
export function scanKeys(
  { keys, memory }: Keyspace,
  cursor: bigint,
  count: number,
  database: number,
): ScanStep {
  const names: string[] = [];
  const selected = memory.database;
  memory.database = database;
  try {
    const next = keys.databases.scan(
      cursor,
      count,
      ({ ptr, length }) => names.push(byteText(memory.bytes, ptr, ptr + length)),
      true,
    );
    return { names, cursor: next, nextSlot: next === 0n ? SLOT_COUNT : slotAt(next) };
  } finally {
    memory.database = selected;
  }
}
