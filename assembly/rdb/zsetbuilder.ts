// Builds a sorted set from its RDB elements. The key being loaded is `builtEntry` (see builder.ts). The functions
// that build it return false if the input is corrupt or memory runs out; `failCorrupt` and `failOutOfMemory`
// record the cause.
//
// Members that arrive one by one, in any order, are collected in a hashtable plus a tree. The result is
// converted to a listpack at the end if it is small enough.
import { ENCODING_LISTPACK, ENCODING_RECORD } from "../abi";
import { parseDouble, parsedDouble } from "../base/double";
import {
  builtEntry,
  failOutOfMemory,
  failCorrupt,
  replaceBuilt,
  siblingOf,
  convertToRecord,
} from "./builder";
import { takeListpack } from "./listpackbuilder";
import { Entry } from "../table/entry";
import { Item } from "../table/item";
import { Listpack } from "../formats/listpack";
import { elementInteger, elementLength, elementPtr, readElement, readText } from "../formats/listpackelement";
import { countMembers, findMember } from "../table/members";
import { Leaf } from "../tree/node";
import { foundLeaf, seekRank } from "../tree/search";
import { ZSET_RECORD, Zset } from "../zset/zset";
import { addToRecord, fitsPack, recordFrom, releaseRecord } from "../zset/change";
import { Pack, comparePacked } from "../zset/pack";
import { packRecord, packedBytes } from "../zset/result";

/** Scratch copy of one member while the next one is read. */
const TEXT: usize = memory.data(24);
const LONGEST_INTEGER: u32 = 20;

/** Adds a member. A duplicate member or a NaN score means that the input is corrupt. */
export function addScored(ptr: usize, length: u32, score: f64): bool {
  const record = Entry.value(builtEntry);
  if (score != score || findMember(record, ptr, length) != 0) return failCorrupt();
  return addToRecord(record, ptr, length, score) || failOutOfMemory();
}

/**
 * Validates an untrusted listpack of member-score pairs, including their order, and copies the listpack into
 * the value being built. Converts the copy to a hashtable plus a tree if it has too many members.
 */
export function takeScoredListpack(lp: usize, bytes: u32): bool {
  if (!takeListpack(lp, bytes, 2)) return false;
  const own = Entry.value(builtEntry);
  if (!isInOrder(own)) return failCorrupt();
  return fitsPack(Pack.count(own), 0) || convertToTree();
}

function isInOrder(lp: usize): bool {
  let before: usize = 0;
  let scoreBefore: f64 = 0;
  for (let at = Listpack.first(lp); !Listpack.isEnd(at);) {
    const scoreAt = Pack.scoreOf(at);
    const isInteger = readElement(scoreAt);
    if (!isInteger && !parseDouble(elementPtr, elementLength)) return false;
    const score = isInteger ? <f64>elementInteger : parsedDouble;
    if (before != 0 && (score == scoreBefore ? !isMemberAfter(at, before) : score < scoreBefore))
      return false;
    before = at;
    scoreBefore = score;
    at = Listpack.next(scoreAt);
  }
  return true;
}

function isMemberAfter(at: usize, before: usize): bool {
  readText(before);
  // The text of an integer element is in a scratch buffer that the next read overwrites, so copy it.
  const isShort = elementLength <= LONGEST_INTEGER;
  if (isShort) memory.copy(TEXT, elementPtr, elementLength);
  return comparePacked(at, isShort ? TEXT : elementPtr, elementLength) > 0;
}

/** Converts the listpack, which must be sorted and free of duplicates, to a hashtable plus a tree. */
function convertToTree(): bool {
  return convertToRecord(recordFrom(Entry.value(builtEntry)), ZSET_RECORD);
}

/** Converts a completed sorted set to a listpack if it is within the configured limits. */
export function packScored(): bool {
  if (Entry.encoding(builtEntry) != ENCODING_RECORD || !fitsPacked(Entry.value(builtEntry))) return true;
  const fresh = packedCopy(builtEntry);
  if (fresh == 0) return failOutOfMemory();
  releaseRecord(Entry.value(builtEntry));
  replaceBuilt(fresh);
  return true;
}

/** Returns true if the members of a hashtable plus a tree are within the limits of a listpack. */
export function fitsPacked(record: usize): bool {
  const count = countMembers(record);
  return fitsPack(count, 0) && fitsPack(count, longestMember(record));
}

/** Returns a copy of a sorted set's entry in which a listpack replaces the record, or 0 if out of memory. */
export function packedCopy(entry: usize): usize {
  const bytes = packedBytes(Entry.value(entry));
  const fresh = siblingOf(entry, ENCODING_LISTPACK, bytes, bytes);
  if (fresh != 0) packRecord(Entry.value(entry), Entry.value(fresh), bytes);
  return fresh;
}

function longestMember(record: usize): u32 {
  let longest: u32 = 0;
  seekRank(Zset.tree(record), 0);
  for (let leaf = foundLeaf; leaf != 0; leaf = Leaf.next(leaf)) {
    for (let i: u32 = 0; i < Leaf.count(leaf); i++)
      longest = max(longest, Item.keyLength(Leaf.item(leaf, i)));
  }
  return longest;
}
