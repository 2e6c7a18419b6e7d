// Read access to a sorted set in either encoding:
//
//   ENCODING_LISTPACK   a listpack of member-score pairs (pack.ts)
//   ENCODING_RECORD     | hashtable header, 16 bytes | tree header, 8 bytes |
//                       The hashtable (table/members.ts) maps each member to an item with its score.
//                       The tree (tree/tree.ts) keeps the same items in sort order.
//
// `Zset.open` selects the sorted set on which the other functions operate. All ranges are converted to ranks,
// and iteration uses one global cursor that starts at a rank. A "cell" is one member with its score.
import { ENCODING_LISTPACK, TYPE_ZSET } from "../abi";
import { Entry } from "../table/entry";
import { Item } from "../table/item";
import { Listpack, seekElement } from "../formats/listpack";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { countMembers, findMember } from "../table/members";
import { Leaf, TREE_RECORD } from "../tree/node";
import { foundCell, foundLeaf, searchLex, searchMember, searchScore, seekRank } from "../tree/search";
import { TABLE_RECORD } from "../table/record";
import { Pack, comparePacked, findPacked, packedScore } from "./pack";

/** Size in bytes of the record (the two headers) of a large sorted set. */
export const ZSET_RECORD: u32 = TABLE_RECORD + TREE_RECORD;

/** The open sorted set: the address of its listpack or its record. */
let value: usize = 0;
let isPacked: bool = true;

/** The member and score that `readCell` read last. */
export let cellMember: usize = 0;
export let cellLength: u32 = 0;
export let cellScore: f64 = 0;

/** The score that `findScore` found last. */
export let foundScore: f64 = 0;
/** The position that `findScore` found last: the address of the listpack element or of the hashtable item. */
export let foundPosition: usize = 0;

/** The cursor: an address in the listpack, or a tree leaf and an index in it. */
let position: usize = 0;
let index: u32 = 0;

export abstract class Zset {
  @inline static is(entry: usize): bool {
    return Entry.type(entry) == TYPE_ZSET;
  }
  @inline static open(entry: usize): void {
    value = Entry.value(entry);
    isPacked = Entry.encoding(entry) == ENCODING_LISTPACK;
  }
  /** Opens a record that does not belong to a key, such as a temporary result. */
  @inline static openRecord(record: usize): void {
    value = record;
    isPacked = false;
  }
  @inline static isPacked(): bool {
    return isPacked;
  }
  @inline static tree(record: usize): usize {
    return record + TABLE_RECORD;
  }
  @inline static count(): u32 {
    return isPacked ? Pack.count(value) : countMembers(value);
  }
}

/** Looks up a member. If it exists, sets `foundScore` and `foundPosition` and returns true. */
export function findScore(member: usize, length: u32): bool {
  if (isPacked) {
    foundPosition = findPacked(value, member, length);
    if (foundPosition != 0) foundScore = packedScore(foundPosition);
  } else {
    foundPosition = findMember(value, member, length);
    if (foundPosition != 0) foundScore = Item.score(foundPosition);
  }
  return foundPosition != 0;
}

/** Returns the rank of the member that `findScore` has just found. */
export function rankOfFound(member: usize, length: u32): u32 {
  if (!isPacked) return searchMember(Zset.tree(value), foundScore, member, length, false);
  let rank: u32 = 0;
  for (let at = Listpack.first(value); at != foundPosition; at = Pack.next(at)) rank++;
  return rank;
}

/** Returns the number of members with a score below `score`, or at most `score` if `isInclusive`. */
export function rankOfScore(score: f64, isInclusive: bool): u32 {
  if (!isPacked) return searchScore(Zset.tree(value), score, isInclusive);
  let rank: u32 = 0;
  for (let at = Listpack.first(value); !Listpack.isEnd(at); at = Pack.next(at)) {
    const other = packedScore(at);
    if (isInclusive ? other > score : other >= score) break;
    rank++;
  }
  return rank;
}

/**
 * Returns the number of members that sort bytewise before `member`. If `isInclusive`, `member` itself is also
 * counted. Assumes that all scores are equal.
 */
export function rankOfLex(member: usize, length: u32, isInclusive: bool): u32 {
  if (!isPacked) return searchLex(Zset.tree(value), member, length, isInclusive);
  let rank: u32 = 0;
  for (let at = Listpack.first(value); !Listpack.isEnd(at); at = Pack.next(at)) {
    const order = comparePacked(at, member, length);
    if (isInclusive ? order > 0 : order >= 0) break;
    rank++;
  }
  return rank;
}

/** Moves the cursor to `rank`, which must be less than the number of members. */
export function seekCell(rank: u32): void {
  if (isPacked) {
    position = seekElement(value, rank << 1, Pack.count(value) << 1);
  } else {
    seekRank(Zset.tree(value), rank);
    position = foundLeaf;
    index = foundCell;
  }
}

/**
 * Reads the member and score at the cursor. The text of an integer-encoded member is in a scratch buffer that
 * the next read overwrites.
 */
export function readCell(): void {
  cellScore = isPacked ? packedScore(position) : Leaf.score(position, index);
  readCellMember();
}

/** Like `readCell`, without the score, which a listpack may store as text. */
export function readCellMember(): void {
  if (isPacked) {
    readText(position);
    cellMember = elementPtr;
    cellLength = elementLength;
  } else {
    const item = Leaf.item(position, index);
    cellMember = Item.key(item);
    cellLength = Item.keyLength(item);
  }
}

/** Moves the cursor to the next member, which must exist. */
export function nextCell(): void {
  if (isPacked) {
    position = Pack.next(position);
  } else if (++index == Leaf.count(position)) {
    position = Leaf.next(position);
    index = 0;
  }
}

/** Moves the cursor to the previous member, which must exist. */
export function previousCell(): void {
  if (isPacked) {
    position = Pack.previous(position);
  } else if (index != 0) {
    index--;
  } else {
    position = Leaf.previous(position);
    index = Leaf.count(position) - 1;
  }
}
