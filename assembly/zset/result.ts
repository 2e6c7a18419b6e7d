// The temporary sorted set in which ZRANGESTORE, ZUNION, ZINTER, ZDIFF and the geospatial STORE options build
// their result. The result is built outside the keyspace as a hashtable plus a tree. When stored under a key,
// the result is converted to a listpack if it is small enough.
import { ENCODING_LISTPACK, ENCODING_RECORD, EVENT_DEL, TYPE_ZSET } from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { Args } from "../wire/args";
import { slotOf } from "../base/crc16";
import { Entry, createEntry } from "../table/entry";
import { Events } from "../keyspace/events";
import { Overwrite } from "../keyspace/overwrites";
import { lookupWrite } from "../keyspace/expiry";
import { free } from "../heap/heap";
import { Item, createItem } from "../table/item";
import { LISTPACK_EMPTY, Listpack, emptyListpack } from "../formats/listpack";
import { countMembers, findHashed, findMember, insertMember, removeMember } from "../table/members";
import { MemberIterator } from "../table/memberiterator";
import { Leaf } from "../tree/node";
import { foundLeaf, seekRank } from "../tree/search";
import { insertCell } from "../tree/tree";
import { MAX_LINE_BYTES, Reply, replyInteger } from "../wire/reply";
import { find, foundHash, insert, removeFound, replaceFound } from "../keyspace/slottable";
import { ZSET_RECORD, Zset } from "./zset";
import { SCORE_BYTES, addToRecord, fitsPack, initRecord, releaseRecord } from "./change";
import { pairSize, writePair } from "./pack";

const RECORD: usize = memory.data(24);
let longest: u32 = 0;
/**
 * True while Redis would be building this result directly as a listpack. A listpack stores a score of -0 as
 * 0, so `addResult` converts -0 to 0 while this flag is true.
 */
let isPackSoFar: bool = false;

export abstract class Result {
  @inline static record(): usize {
    return RECORD;
  }
  @inline static count(): u32 {
    return countMembers(RECORD);
  }
  static begin(): void {
    initRecord(RECORD);
    longest = 0;
    isPackSoFar = false;
  }
  /**
   * Initialises `isPackSoFar` for a command such as ZRANGESTORE. Redis starts the result of such a command as
   * a listpack, unless the result is known to be too large. `count` is the number of members that will be
   * added, or 0 if unknown.
   */
  static fillInOrder(count: u32): void {
    isPackSoFar = fitsPack(count, 0);
  }
  /** Frees the result. */
  static drop(): void {
    releaseRecord(RECORD);
  }
}

/**
 * Adds a member to both the hashtable and the tree. The member must not be present yet. Returns false if out
 * of memory.
 */
export function addResult(member: usize, length: u32, score: f64): bool {
  assert(findMember(RECORD, member, length) == 0);
  longest = max(longest, length);
  isPackSoFar = isPackSoFar && fitsPack(Result.count() + 1, length);
  return addToRecord(RECORD, member, length, isPackSoFar && score == 0 ? 0 : score);
}

/**
 * Returns the item (the member and its score) for a member, or 0 if the member is not present. A missing
 * member can then be added with `addUnsorted`.
 */
export function seekResult(hash: u64, member: usize, length: u32): usize {
  return findHashed(RECORD, hash, member, length);
}

/**
 * Adds a member to the hashtable only; `sortResult` adds it to the tree later. Must be called directly after
 * `seekResult` has failed to find the member. Returns false if out of memory.
 */
export function addUnsorted(member: usize, length: u32, score: f64): bool {
  const item = createItem(member, length, SCORE_BYTES);
  if (item == 0) return false;
  Item.setScore(item, score);
  if (insertMember(RECORD, item)) return true;
  free(item);
  return false;
}

/** Removes the member that `seekResult` has just found. Allowed only before `sortResult`. */
export function removeUnsorted(): void {
  free(removeMember(RECORD));
}

/** Inserts all members into the tree, which sorts them. Returns false if out of memory. */
export function sortResult(): bool {
  for (
    let position = MemberIterator.first(RECORD);
    position != 0;
    position = MemberIterator.next(RECORD, position)
  ) {
    const item = MemberIterator.item(position);
    longest = max(longest, Item.keyLength(item));
    if (!insertCell(Zset.tree(RECORD), Item.score(item), item)) return false;
  }
  return true;
}

/**
 * Stores the result under a key, replacing any value there, or deletes the key if the result is empty.
 * Replies with the number of members. Returns the number of changes or a REFUSED_ code.
 * @param index argument index of the key. If it is 1, the hash slot that was computed for the request is
 * reused.
 */
export function storeResult(event: u32, index: u32): i32 {
  const key = Args.ptr(index);
  const length = Args.length(index);
  const slot = index == 1 ? Args.slot() : slotOf(key, length);
  const count = Result.count();
  if (!Reply.reserve(MAX_LINE_BYTES)) return refuse();
  if (count == 0) {
    replyInteger(0);
    // An empty result deletes the destination. The `del` event fires even if that key has already expired.
    if (find(slot, key, length) == 0) return 0;
    removeFound(slot);
    Events.changed(EVENT_DEL, key, length);
    return 1;
  }
  const old = lookupWrite(slot, key, length);
  const oldType = Overwrite.typeOf(old);
  const hash = foundHash;
  const isPacked = fitsPack(count, longest);
  const fresh = isPacked ? packResult(key, length) : wrapResult(key, length);
  if (fresh == 0) return refuse();
  if (old != 0) {
    replaceFound(slot, fresh);
  } else if (!insert(slot, fresh, hash)) {
    free(fresh);
    return refuse();
  }
  // A listpack is a copy of the result, so the hashtable and tree can be freed. Otherwise the new key owns
  // them.
  if (isPacked) Result.drop();
  Overwrite.report(oldType, TYPE_ZSET, key, length);
  Events.changed(event, key, length);
  replyInteger(count);
  return 1;
}

function refuse(): i32 {
  Result.drop();
  return REFUSED_OUT_OF_MEMORY;
}

function wrapResult(key: usize, length: u32): usize {
  const entry = createEntry(key, length, TYPE_ZSET, ENCODING_RECORD, ZSET_RECORD, ZSET_RECORD, 0);
  if (entry != 0) memory.copy(Entry.value(entry), RECORD, ZSET_RECORD);
  return entry;
}

function packResult(key: usize, length: u32): usize {
  const bytes = packedBytes(RECORD);
  const entry = createEntry(key, length, TYPE_ZSET, ENCODING_LISTPACK, bytes, bytes, 0);
  if (entry != 0) packRecord(RECORD, Entry.value(entry), bytes);
  return entry;
}

/**
 * Writes the members of a large sorted set to `lp` as a listpack. `bytes` must be the result of
 * `packedBytes`.
 */
export function packRecord(record: usize, lp: usize, bytes: u32): void {
  emptyListpack(lp);
  let at = Listpack.first(lp);
  seekRank(Zset.tree(record), 0);
  for (let leaf = foundLeaf; leaf != 0; leaf = Leaf.next(leaf)) {
    for (let i: u32 = 0; i < Leaf.count(leaf); i++) {
      const item = Leaf.item(leaf, i);
      at = writePair(at, Item.key(item), Item.keyLength(item), Leaf.score(leaf, i));
    }
  }
  store<u8>(at, 0xff);
  Listpack.setBytes(lp, bytes);
  Listpack.setCountWord(lp, countMembers(record) << 1);
}

/** Returns the size in bytes that a sorted set in the large encoding would have as a listpack. */
export function packedBytes(record: usize): u32 {
  let bytes = LISTPACK_EMPTY;
  seekRank(Zset.tree(record), 0);
  for (let leaf = foundLeaf; leaf != 0; leaf = Leaf.next(leaf)) {
    for (let i: u32 = 0; i < Leaf.count(leaf); i++) {
      const item = Leaf.item(leaf, i);
      bytes += pairSize(Item.key(item), Item.keyLength(item), Leaf.score(leaf, i));
    }
  }
  return bytes;
}
