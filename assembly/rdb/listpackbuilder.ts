// Builds listpack-encoded values from RDB data (see builder.ts). Also validates the untrusted listpack of a
// hash or sorted set: it must consist of tuples, and must not contain a field or member twice.
import { ENCODING_LISTPACK } from "../abi";
import { addDistinct, beginDistinct, endDistinct } from "../heap/distinct";
import { built, fillBuilt, growBuilt, failOutOfMemory, failCorrupt } from "./builder";
import { Entry } from "../table/entry";
import { Listpack, countElements, replaceBytes, skipElements } from "../formats/listpack";
import { isListpack } from "../formats/listpackcheck";
import { elementLength, elementPtr, elementSize, readText, writeElement } from "../formats/listpackelement";

/** Appends an element. */
export function appendText(ptr: usize, length: u32): bool {
  const size = elementSize(ptr, length);
  const oldLength = Entry.valueLength(built);
  if (!growBuilt(oldLength + size)) return false;
  const lp = Entry.value(built);
  writeElement(replaceBytes(lp, Listpack.end(lp), 0, size, 1), ptr, length);
  return true;
}

/**
 * Validates an untrusted listpack and copies it into the value under construction. `width` is the number
 * of elements per field or member.
 */
export function takeListpack(lp: usize, bytes: u32, width: u32): bool {
  if (!isListpack(lp, bytes)) return failCorrupt();
  return validateTuples(lp, width) && fillBuilt(ENCODING_LISTPACK, lp, bytes);
}

/** Checks that a valid listpack consists of tuples of `width` elements, whose first elements are distinct. */
export function validateTuples(lp: usize, width: u32): bool {
  const count = countElements(lp);
  if (count % width != 0) return failCorrupt();
  if (!beginDistinct(count / width)) return failOutOfMemory();
  let isDistinct = true;
  for (let at = Listpack.first(lp); isDistinct && !Listpack.isEnd(at); at = skipElements(at, width)) {
    readText(at);
    isDistinct = addDistinct(elementPtr, elementLength);
  }
  endDistinct();
  return isDistinct || failCorrupt();
}
