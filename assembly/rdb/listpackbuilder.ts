// Builds listpack-encoded values from RDB data (see builder.ts).
import { ENCODING_LISTPACK } from "../abi";
import { builtEntry, fillBuilt, growBuilt } from "./builder";
import { Entry } from "../table/entry";
import { Listpack, appendElement } from "../formats/listpack";
import { ELEMENT_OVERHEAD } from "../formats/listpackelement";
import { validateTuples } from "./tuples";

/** Appends an element. */
export function appendText(ptr: usize, length: u32): bool {
  const oldLength = Entry.valueLength(builtEntry);
  if (!growBuilt(oldLength + length + ELEMENT_OVERHEAD)) return false;
  Entry.setValueLength(builtEntry, oldLength + appendElement(Entry.value(builtEntry), ptr, length));
  return true;
}

/** Appends two elements. */
export function appendPair(first: usize, firstLength: u32, second: usize, secondLength: u32): bool {
  const oldLength = Entry.valueLength(builtEntry);
  if (!growBuilt(oldLength + firstLength + secondLength + 2 * ELEMENT_OVERHEAD)) return false;
  const lp = Entry.value(builtEntry);
  const size = appendElement(lp, first, firstLength) + appendElement(lp, second, secondLength);
  Entry.setValueLength(builtEntry, oldLength + size);
  return true;
}

/**
 * Validates an untrusted listpack and copies it into the value under construction. `width` is the number
 * of elements per field or member.
 */
export function takeListpack(lp: usize, bytes: u32, width: u32): bool {
  return validateTuples(lp, bytes, width) && fillBuilt(ENCODING_LISTPACK, lp, bytes);
}

/** Checks that the listpack under construction has no duplicate field or member. */
export function validateBuilt(width: u32): bool {
  const lp = Entry.value(builtEntry);
  return validateTuples(lp, Listpack.bytes(lp), width);
}
