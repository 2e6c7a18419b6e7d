// Finds the best completions of a prefix. The matches are a few ranges of ranks: one for the prefix, and with FUZZY
// one for each edit of the prefix that occurs in the dictionary. One pass over their cells keeps the best ones.
import { equal } from "../../base/bytes";
import { Candidates, Queue } from "../../heap/queue";
import { Scratch } from "../../heap/scratch";
import { sortRecords } from "../../heap/sort";
import { Item } from "../../table/item";
import { Leaf } from "../../tree/node";
import { foundCell, foundLeaf, searchLex } from "../../tree/search";
import { Cell, Suggestion } from "./entry";
import { MAX_FOLDED_GROWTH, fold, foldedLetters, lengthBeforeNul, letterBytes } from "./text";
import { Suggestions } from "./value";

export const MAX_PREFIX_BYTES: u32 = 200;
const MAX_PREFIX_LETTERS: u32 = 100;
/** Replaces the weight of a suggestion that counts as the whole prefix. */
const WHOLE_WEIGHT: f32 = 2147483648;
/** e^-2 */
const EDIT_FACTOR: f64 = 0.1353352832366127;
/** Bounds of the letters that can follow a prefix. The NUL at the end of a text is below both. */
const BEFORE_LETTERS: u8 = 1;
const AFTER_LETTERS: u8 = 0xff;
/** Up to this many texts with the same start are compared one by one, which is faster than searching for the edits. */
const FEW: u32 = 8;

const PREFIX: usize = memory.data(MAX_FOLDED_GROWTH * MAX_PREFIX_BYTES);
/** Has room for the prefix, an inserted letter and AFTER_LETTERS. */
const BOUND: usize = memory.data(MAX_FOLDED_GROWTH * MAX_PREFIX_BYTES + 5);
let prefixLength: u32 = 0;
let prefixLetters: u32 = 0;
/** The lengths of the prefix before folding, and of the first half of its folded letters. */
let givenBytes: u32 = 0;
let halfBytes: u32 = 0;

@unmanaged
class Range {
  from: u32;
  to: u32;

  isAfter(other: Range): bool {
    return this.from > other.from;
  }
}

const ranges = Scratch.at(memory.data(1024, 8), 1024);
/** The result, best first. Each id is an inverted rank, so that a lower rank wins a tie. Clear it after use. */
export const best = changetype<Queue>(Scratch.at(memory.data(1024, 8), 1024));

/** Takes at most MAX_PREFIX_BYTES. Returns false if the prefix has too many letters. */
export function setPrefix(text: usize, length: u32): bool {
  prefixLength = fold(text, lengthBeforeNul(text, length), PREFIX);
  prefixLetters = foldedLetters;
  givenBytes = length;
  halfBytes = 0;
  for (let i: u32 = 0; i < prefixLetters; i += 2) halfBytes += letterBytes(PREFIX + halfBytes);
  return prefixLetters <= MAX_PREFIX_LETTERS;
}

/** Fills `best` with at most `limit` completions. Returns false if out of memory. */
export function findBest(dictionary: Suggestions, isFuzzy: bool, limit: u32): bool {
  let isDone = addRange(dictionary, PREFIX, prefixLength, prefixLength);
  const exactFrom: u32 = ranges.length == 0 ? 0 : changetype<Range>(ranges.start).from;
  const exactTo: u32 = ranges.length == 0 ? 0 : changetype<Range>(ranges.start).to;
  if (isFuzzy)
    isDone =
      isDone && addEdits(dictionary) && sortRecords<Range>(ranges.start, ranges.length / offsetof<Range>());
  // Ranges can contain each other.
  let rank: u32 = 0;
  for (let at = ranges.start; isDone && at < ranges.end(); at += offsetof<Range>()) {
    const range = changetype<Range>(at);
    if (range.to <= rank) continue;
    rank = max(rank, range.from);
    dictionary.seek(rank);
    for (let leaf = foundLeaf, index = foundCell; isDone && rank < range.to; rank++, index++) {
      if (index == Leaf.count(leaf)) {
        leaf = Leaf.next(leaf);
        index = 0;
      }
      const candidate = Candidates.of(scoreOf(leaf, index, rank < exactFrom || rank >= exactTo), ~rank);
      if (best.count() < limit) isDone = best.insert(candidate);
      else if (candidate > best.item(0)) best.replaceLeast(candidate);
    }
  }
  ranges.clear();
  best.sort();
  return isDone;
}

/** RediSearch's score, with its rounding. It compares letters with bytes, and only half of a whole match. */
function scoreOf(leaf: usize, index: u32, isEdited: bool): f32 {
  const cell = Leaf.score(leaf, index);
  const letters = Cell.letters(cell);
  let score =
    letters == prefixLetters && hasFirstHalf(Leaf.item(leaf, index)) ? WHOLE_WEIGHT : Cell.weight(cell);
  if (isEdited) score = <f32>(<f64>score * EDIT_FACTOR);
  return <f32>(<f64>score / sqrt<f64>(1 + abs(<i32>(letters - givenBytes))));
}

function hasFirstHalf(item: usize): bool {
  return Suggestion.textLength(item) >= halfBytes && equal(Suggestion.text(item), PREFIX, halfBytes);
}

/** Adds the ranges of all deletions, replacements and insertions of one letter. Returns false if out of memory. */
function addEdits(dictionary: Suggestions): bool {
  for (let at: u32 = 0, next: u32 = 0; at < prefixLength; at = next) {
    next = at + letterBytes(PREFIX + at);
    if (!addRange(dictionary, PREFIX, at, next)) return false;
    // The range of the last letter's deletion contains those of its other edits.
    if (next == prefixLength) break;
    const end = rankOf(dictionary, PREFIX, at, AFTER_LETTERS);
    for (let rank = rankOf(dictionary, PREFIX, at, BEFORE_LETTERS); rank < end;) {
      const item = dictionary.seek(rank);
      const head = Item.key(item);
      const length = at + letterBytes(head + at);
      if (rank + FEW < end && startsWith(dictionary.seek(rank + FEW), 0, head, length)) {
        if (!addRange(dictionary, head, length, next) || !addRange(dictionary, head, length, at))
          return false;
        rank = rankOf(dictionary, head, length, AFTER_LETTERS);
      } else {
        if ((continuesWith(item, length, next) || continuesWith(item, length, at)) && !push(rank, rank + 1))
          return false;
        rank++;
      }
    }
  }
  return true;
}

/**
 * Adds the range of the texts that start with `head` and then the prefix from offset `rest`, unless it is empty.
 * Returns false if out of memory.
 */
function addRange(dictionary: Suggestions, head: usize, headLength: u32, rest: u32): bool {
  const length = headLength + prefixLength - rest;
  memory.copy(BOUND, head, headLength);
  memory.copy(BOUND + headLength, PREFIX + rest, prefixLength - rest);
  const from = searchLex(dictionary.tree(), BOUND, length, false);
  if (from == dictionary.count || !startsWith(dictionary.seek(from), 0, BOUND, length)) return true;
  return push(from, rankOf(dictionary, BOUND, length, AFTER_LETTERS));
}

/** Adds a range, or extends the last one. Returns false if out of memory. */
function push(from: u32, to: u32): bool {
  const last = changetype<Range>(ranges.end() - offsetof<Range>());
  if (ranges.length == 0 || last.to != from) return ranges.push(from) && ranges.push(to);
  last.to = to;
  return true;
}

function startsWith(item: usize, offset: u32, text: usize, length: u32): bool {
  return offset + length <= Item.keyLength(item) && equal(Item.key(item) + offset, text, length);
}

/** Returns true if the prefix from offset `rest` is at an offset of a folded text. */
function continuesWith(item: usize, offset: u32, rest: u32): bool {
  return startsWith(item, offset, PREFIX + rest, prefixLength - rest);
}

/** Returns the number of suggestions that sort before `head` and one more byte. */
function rankOf(dictionary: Suggestions, head: usize, length: u32, last: u8): u32 {
  memory.copy(BOUND, head, length);
  store<u8>(BOUND + length, last);
  return searchLex(dictionary.tree(), BOUND, length + 1, false);
}
