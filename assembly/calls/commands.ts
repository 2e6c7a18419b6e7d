// The commands that a script may call directly (calls/run.ts), by name as scripts have spelled it. The host adds a
// command when a script has called it through the host.
import { Bytes } from "../base/bytes";
import { Args } from "../wire/args";

/** An entry of an open-addressing table. */
@unmanaged
export class DirectCommand {
  /** Padded with zeros. */
  name: v128;
  /** The gates that must be open. */
  needs: u32;
  id: u16;
  /** The index in the function table. */
  index: u16;
  /** 0 in an unused entry. */
  nameLength: u8;
  writeKind: u8;
  arity: i8;
  firstKey: u8;
  /** A negative position counts from the end. */
  lastKey: i8;
  keyStep: u8;
  /** A TRIMS_ constant. */
  trims: u8;
}

const MAX_NAME_BYTES: u32 = 16;
const ENTRY_BYTES: u32 = 32;
const CAPACITY_BITS: u32 = 7;
const CAPACITY: u32 = 1 << CAPACITY_BITS;
const MAX_COUNT: u32 = CAPACITY - (CAPACITY >> 2);
const ENTRIES: usize = memory.data(CAPACITY * ENTRY_BYTES, 16);
const NAME: usize = memory.data(MAX_NAME_BYTES, 16);

let count: u32 = 0;

/**
 * Returns the entry of a command. If the table lacks the command, returns the unused entry where it belongs.
 * @param bytes the name, followed by any bytes
 */
export function findCommand(bytes: v128, length: u32): DirectCommand {
  const name = padded(bytes, length);
  const words = i64x2.extract_lane(name, 0) + i64x2.extract_lane(name, 1);
  let at = <u32>((<u64>words * 0x9e3779b97f4a7c15) >> (64 - CAPACITY_BITS));
  let entry = entryAt(at);
  while (entry.nameLength != 0 && (<u32>entry.nameLength != length || entry.name != name))
    entry = entryAt(++at);
  return entry;
}

function entryAt(index: u32): DirectCommand {
  return changetype<DirectCommand>(ENTRIES + (index & (CAPACITY - 1)) * ENTRY_BYTES);
}

function padded(bytes: v128, length: u32): v128 {
  const positions = i8x16(0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15);
  return v128.and(bytes, i8x16.lt_u(positions, i8x16.splat(<i8>length)));
}

/** Adds the command of the request in the argv table. */
export function addDirectCommand(
  id: u32,
  index: u32,
  needs: u32,
  writeKind: u32,
  arity: i32,
  firstKey: u32,
  lastKey: i32,
  keyStep: u32,
  trims: u32,
): void {
  const length = Args.length(0);
  if (length > MAX_NAME_BYTES) return;
  if (count == MAX_COUNT) clearDirectCommands();
  Bytes.copy(NAME, Args.ptr(0), length);
  const entry = findCommand(v128.load(NAME), length);
  if (entry.nameLength != 0) return;
  count++;
  entry.name = padded(v128.load(NAME), length);
  entry.nameLength = <u8>length;
  entry.id = <u16>id;
  entry.index = <u16>index;
  entry.needs = needs;
  entry.writeKind = <u8>writeKind;
  entry.arity = <i8>arity;
  entry.firstKey = <u8>firstKey;
  entry.lastKey = <i8>lastKey;
  entry.keyStep = <u8>keyStep;
  entry.trims = <u8>trims;
}

export function clearDirectCommands(): void {
  memory.fill(ENTRIES, 0, CAPACITY * ENTRY_BYTES);
  count = 0;
}
