// Command table entries for the bitmap commands. Their work is done in the engine (the WebAssembly module).
import { engine } from "../../engine/exports.ts";
import { family, keyAt, keysFrom, withNotes } from "../family.ts";
import type { KeyFinder } from "../key-finders.ts";
import { bitop } from "./bitop.ts";

const UNIT_OPTION = [["7.0.0", "`BYTE|BIT` selects the unit of the range."]] as const;

/**
 * Finds the key of BITFIELD. The key is flagged read-only if all operations are well-formed GET or OVERFLOW
 * operations.
 */
const findBitfieldKey: KeyFinder = (words, found) => {
  let at = 2;
  while (at < words.count) {
    const left = words.count - at;
    if (words.is(at, "GET") && left > 2) at += 3;
    else if (words.is(at, "OVERFLOW") && left > 1) at += 2;
    else break;
  }
  found.add(1, at < words.count ? ["RW", "access", "update"] : ["RO", "access"]);
  return true;
};

export const bitmaps = family("bitmap", [
  {
    name: "bitcount",
    arity: -2,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.6.0",
    complexity: "O(N)",
    summary: "Counts the bits set to 1 in a string or in a range of it.",
    syntax: "key [range(start:integer end:integer [unit(BYTE | BIT) ^7.0.0])]",
    history: UNIT_OPTION,
    run: engine.bitcount,
  },
  {
    name: "bitfield",
    arity: -2,
    flags: ["write", "denyoom"],
    keys: [
      withNotes(
        keyAt(1, "RW", "access", "update", "variable_flags"),
        "The operations in the request decide whether the key is read or written.",
      ),
    ],
    findKeys: findBitfieldKey,
    since: "3.2.0",
    complexity: "O(1) per operation in the request.",
    summary: "Reads, sets or increments integer fields at arbitrary bit offsets in a string.",
    syntax:
      "key [operation(GET get-block(encoding offset) | write([OVERFLOW overflow-block(WRAP | SAT | FAIL)] write-operation(SET set-block(encoding offset value:integer) | INCRBY incrby-block(encoding offset increment:integer))))...]",
    run: engine.bitfield,
  },
  {
    name: "bitfield_ro",
    arity: -2,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "6.0.0",
    complexity: "O(1) per operation in the request.",
    summary: "Reads integer fields at arbitrary bit offsets in a string.",
    syntax: "key [GET... get-block(encoding offset)]",
    run: engine.bitfieldRo,
  },
  {
    name: "bitop",
    arity: -4,
    flags: ["write", "denyoom"],
    keys: [keyAt(2, "OW", "update"), keysFrom(3, -1, 1, "RO", "access")],
    since: "2.6.0",
    complexity: "O(N)",
    summary: "Combines strings with AND, OR, XOR, NOT, DIFF, DIFF1, ANDOR or ONE and stores the result.",
    syntax: "operation(AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE) destkey:key key...",
    run: bitop,
    shortcut: engine.bitop,
  },
  {
    name: "bitpos",
    arity: -3,
    flags: ["readonly"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.8.7",
    complexity: "O(N)",
    summary: "Returns the position of the first 1 or 0 bit in a string or in a range of it.",
    syntax: "key bit:integer [range(start:integer [end-unit-block(end:integer [unit(BYTE | BIT) ^7.0.0])])]",
    history: UNIT_OPTION,
    run: engine.bitpos,
  },
  {
    name: "getbit",
    arity: 3,
    flags: ["readonly", "fast"],
    keys: [keyAt(1, "RO", "access")],
    since: "2.2.0",
    complexity: "O(1)",
    summary: "Returns the bit at an offset in a string.",
    syntax: "key offset",
    run: engine.getbit,
  },
  {
    name: "setbit",
    arity: 4,
    flags: ["write", "denyoom"],
    keys: [keyAt(1, "RW", "access", "update")],
    since: "2.2.0",
    complexity: "O(1)",
    summary: "Sets a bit in a string, growing the string if needed, and returns the old bit.",
    syntax: "key offset value:integer",
    run: engine.setbit,
  },
]);
