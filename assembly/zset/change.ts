// Creates and modifies sorted sets. A listpack is converted to a hashtable plus a tree when it exceeds
// zset-max-listpack-entries members, or gets a member longer than zset-max-listpack-value bytes. No command
// converts it back. A "record" is the header of that large encoding (see zset.ts), and an "item"
// is a heap block with one member and its score.
//
// An `entry` parameter is the keyspace entry (key and value) that the most recent key lookup returned. A
// function that modifies an entry returns the entry's address, which may have changed.
import {
  ENCODING_LISTPACK,
  ENCODING_RECORD,
  STATE_ZSET_MAX_ENTRIES,
  STATE_ZSET_MAX_VALUE,
  TYPE_ZSET,
} from "../abi";
import { Entry } from "../table/entry";
import { NewAddress, free, roundUp } from "../heap/heap";
import { Item, createItem, itemSize } from "../table/item";
import { LISTPACK_EMPTY, Listpack, emptyListpack, seekElement } from "../formats/listpack";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { findMember, initMembers, insertMember, releaseMembers, removeMember } from "../table/members";
import { initTree, insertCell, moveCell, releaseTree, removeCell, removeRank } from "../tree/tree";
import { createValue, replaceValue, resizeValue } from "../keyspace/value";
import { ZSET_RECORD, Zset, foundPosition, foundScore } from "./zset";
import { Pack, insertPair, packedScore, pairBytes, pairSize, removePairs } from "./pack";

/** Size of a score, which is the payload of a hashtable item. */
export const SCORE_BYTES: u32 = 8;
/** As in Redis, a listpack must stay below this many bytes. */
const PACK_LIMIT: u32 = 1 << 30;
/**
 * Upper bound on the bytes that a member needs in addition to its item. Covers the references to the item in
 * the tree and in the hashtable, and a share of the growth of both structures.
 */
const MEMBER_OVERHEAD_BYTES: u32 = 64;
/** Upper bound on the bytes of new tree nodes that one insertion may need. */
const TREE_GROWTH_BYTES: u32 = 8192;
const RELEASE_BUDGET: u32 = 1024;

/** Scratch space for a record under construction, until it is copied into an entry. */
const FRESH: usize = memory.data(24);

/** Returns true if a listpack may have `count` members, including one of `length` bytes. */
export function fitsPack(count: u32, length: u32): bool {
  return count <= load<u32>(STATE_ZSET_MAX_ENTRIES) && length <= load<u32>(STATE_ZSET_MAX_VALUE);
}

/** Returns an upper bound on the bytes needed to add a member of `length` bytes. */
export function memberCost(length: u32): f64 {
  return <f64>(roundUp(itemSize(length, SCORE_BYTES)) + MEMBER_OVERHEAD_BYTES);
}

/**
 * Returns an upper bound on the bytes that a change needs in addition to its new members: new tree nodes, and
 * reallocating or converting a listpack.
 */
export function changeCost(entry: usize): f64 {
  if (entry == 0 || Entry.encoding(entry) != ENCODING_LISTPACK) return <f64>TREE_GROWTH_BYTES;
  return (
    <f64>TREE_GROWTH_BYTES +
    <f64>Entry.valueLength(entry) * 2 +
    <f64>Pack.count(Entry.value(entry)) * <f64>MEMBER_OVERHEAD_BYTES
  );
}

/**
 * Creates a sorted set with one member. The most recent key lookup must have been a miss for this key.
 * Returns the entry, or 0 if out of memory.
 * @param expected the number of members for which the encoding is chosen
 */
export function createZset(
  slot: u32,
  key: usize,
  keyLength: u32,
  member: usize,
  length: u32,
  score: f64,
  expected: u32 = 1,
): usize {
  if (fitsPack(expected, length)) {
    const bytes = LISTPACK_EMPTY + pairSize(member, length, score);
    const entry = createValue(slot, key, keyLength, TYPE_ZSET, ENCODING_LISTPACK, bytes, bytes);
    if (entry == 0) return 0;
    emptyListpack(Entry.value(entry));
    insertPair(Entry.value(entry), member, length, score);
    return entry;
  }
  initRecord(FRESH);
  assert(findMember(FRESH, member, length) == 0);
  if (!addToRecord(FRESH, member, length, score)) return 0;
  const entry = createValue(slot, key, keyLength, TYPE_ZSET, ENCODING_RECORD, ZSET_RECORD, ZSET_RECORD);
  if (entry == 0) releaseRecord(FRESH);
  else memory.copy(Entry.value(entry), FRESH, ZSET_RECORD);
  return entry;
}

/**
 * Adds a member. Must be called directly after `findScore` has failed to find the member. Returns 0 if out of
 * memory; the existing members are then intact.
 */
export function addMember(entry: usize, member: usize, length: u32, score: f64): NewAddress {
  if (Entry.encoding(entry) != ENCODING_LISTPACK) {
    return addToRecord(Entry.value(entry), member, length, score) ? entry : 0;
  }
  const lp = Entry.value(entry);
  const bytes = Listpack.bytes(lp) + pairSize(member, length, score);
  if (!fitsPack(Pack.count(lp) + 1, length) || bytes >= PACK_LIMIT) {
    const unpacked = unpack(entry);
    if (unpacked == 0) return 0;
    assert(findMember(Entry.value(unpacked), member, length) == 0);
    return addToRecord(Entry.value(unpacked), member, length, score) ? unpacked : 0;
  }
  const longer = resizeValue(entry, bytes);
  if (longer != 0) insertPair(Entry.value(longer), member, length, score);
  return longer;
}

/**
 * Changes the score of the member that `findScore` has just found. Returns 0 if out of memory; nothing is
 * changed then.
 */
export function changeScore(entry: usize, member: usize, length: u32, score: f64): NewAddress {
  if (Entry.encoding(entry) != ENCODING_LISTPACK) {
    if (!moveCell(Zset.tree(Entry.value(entry)), foundScore, score, foundPosition)) return 0;
    Item.setScore(foundPosition, score);
    return entry;
  }
  const offset = foundPosition - Entry.value(entry);
  const bytes =
    Listpack.bytes(Entry.value(entry)) - pairBytes(foundPosition) + pairSize(member, length, score);
  const oldBytes = Entry.valueLength(entry);
  const resized = bytes > oldBytes ? resizeValue(entry, bytes) : entry;
  if (resized == 0) return 0;
  const lp = Entry.value(resized);
  removePairs(lp, lp + offset, 1);
  insertPair(lp, member, length, score);
  return bytes < oldBytes ? resizeValue(resized, bytes) : resized;
}

/** Removes the member that `findScore` has just found. */
export function removeFoundMember(entry: usize): NewAddress {
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    removePairs(value, foundPosition, 1);
    return resizeValue(entry, Listpack.bytes(value));
  }
  const item = removeMember(value);
  removeCell(Zset.tree(value), Item.score(item), item);
  free(item);
  return entry;
}

/** Removes `count` members, starting at `rank`. */
export function removeRanks(entry: usize, rank: u32, count: u32): NewAddress {
  const value = Entry.value(entry);
  if (Entry.encoding(entry) == ENCODING_LISTPACK) {
    removePairs(value, seekElement(value, rank << 1, Pack.count(value) << 1), count);
    return resizeValue(entry, Listpack.bytes(value));
  }
  for (let left = count; left > 0; left--) {
    const item = removeRank(Zset.tree(value), rank);
    assert(findMember(value, Item.key(item), Item.keyLength(item)) == item);
    assert(removeMember(value) == item);
    free(item);
  }
  return entry;
}

/** Initializes the 24 bytes at `record` as an empty hashtable and tree. */
export function initRecord(record: usize): void {
  initMembers(record);
  initTree(Zset.tree(record));
}

/**
 * Adds a member to a record. Must be called directly after `findMember` has failed to find the member.
 * Returns false and changes nothing if out of memory.
 */
export function addToRecord(record: usize, member: usize, length: u32, score: f64): bool {
  const item = createItem(member, length, SCORE_BYTES);
  if (item == 0) return false;
  Item.setScore(item, score);
  if (insertCell(Zset.tree(record), score, item)) {
    if (insertMember(record, item)) return true;
    removeCell(Zset.tree(record), score, item);
  }
  free(item);
  return false;
}

/** Frees a record's tree, hashtable and items. */
export function releaseRecord(record: usize): void {
  while (!releaseTree(Zset.tree(record), RELEASE_BUDGET)) {}
  while (!releaseMembers(record, RELEASE_BUDGET)) {}
}

/** Converts a listpack that may not have `expected` members, as Redis 8 does before ZADD. See `unpack`. */
export function expectMembers(entry: usize, expected: u32): NewAddress {
  return Entry.encoding(entry) != ENCODING_LISTPACK || fitsPack(expected, 0) ? entry : unpack(entry);
}

/** Converts a listpack to a hashtable plus a tree. Returns 0 if out of memory; nothing is changed then. */
export function unpack(entry: usize): NewAddress {
  if (recordFrom(Entry.value(entry)) == 0) return 0;
  const unpacked = replaceValue(entry, ENCODING_RECORD, ZSET_RECORD);
  if (unpacked == 0) releaseRecord(FRESH);
  else memory.copy(Entry.value(unpacked), FRESH, ZSET_RECORD);
  return unpacked;
}

/**
 * Builds a hashtable and tree from a listpack that has no duplicate members. Returns the address of the new
 * record, or 0 if out of memory. The record is in scratch space, so the caller must copy it.
 */
export function recordFrom(lp: usize): usize {
  initRecord(FRESH);
  for (let at = Listpack.first(lp); !Listpack.isEnd(at); at = Pack.next(at)) {
    const score = packedScore(at);
    readText(at);
    const member = elementPtr;
    const length = elementLength;
    assert(findMember(FRESH, member, length) == 0);
    if (addToRecord(FRESH, member, length, score)) continue;
    releaseRecord(FRESH);
    return 0;
  }
  return FRESH;
}
