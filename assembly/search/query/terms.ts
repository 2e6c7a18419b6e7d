// TERMS nodes: expands their patterns to the terms of the dictionary, and scores a document by those terms.
//
// A node's terms are sorted by id, like those of a document's record, so a test walks the shorter of the two lists
// and searches the other.
import {
  PATTERN_EXACT,
  PATTERN_PREFIX,
  SCORER_DISMAX,
  SEARCH_MAX_EXPANSIONS,
  SEARCH_RANGE_BYTES,
  SEARCH_TOO_MANY_TERMS,
} from "../../abi";
import { equal } from "../../base/bytes";
import { mergeSort } from "../../base/sort";
import { idOf } from "../../columns/ids";
import { NO_ID } from "../../columns/rows";
import { Scratch } from "../../heap/scratch";
import { Item } from "../../table/item";
import { Cursor } from "../store/cursor";
import { Document } from "../store/index";
import { DocumentRecord } from "../store/record";
import { Node, Pattern } from "./filter";
import { matchesPattern } from "./patterns";
import { countPermitted } from "./permissions";
import { Run } from "./run";
import { NO_MATCH, frequencyOf, inverseFrequency, termScore, usesStatistics } from "./scorers";
import { TermCount, hashOfTerm, removeRepeatedTerms } from "./statistics";

@unmanaged
export class Term {
  /** The pattern's weight times the term's inverse document frequency. NaN until `weightOf` needs it. */
  weight: f64;
  id: u32;
  /** The term's place in the order of the patterns, and then of the dictionary. */
  place: u32;
  pattern: usize;
  readonly padding: u32;

  @inline isAfter(other: Term): bool {
    return this.id > other.id;
  }
}

/** A term's share of a document's score. */
@unmanaged
class Share {
  score: f64;
  place: u32;
  pattern: usize;

  @inline isAfter(other: Share): bool {
    return this.place > other.place;
  }
}

const TERMS = Scratch.at(memory.data(1024, 8), 1024);
/** Has room to sort the terms or the shares of any one node. */
const SPARE = Scratch.at(memory.data(1024, 8), 1024);

export function clearTerms(): void {
  TERMS.clear();
  SPARE.clear();
}

export function termOf(node: Node, index: u32): Term {
  return changetype<Term>(TERMS.start + (node.first + index) * offsetof<Term>());
}

/** Finds the terms of a node. Returns the total length of their posting lists. */
export function expand(run: Run, node: Node): u64 {
  node.first = TERMS.length / offsetof<Term>();
  for (let at = node.body(); at < node.end() && run.spend(16); at = changetype<Pattern>(at).end())
    expandPattern(run, node, changetype<Pattern>(at));
  const spareBytes = node.count * 2 * offsetof<Share>();
  if (spareBytes > SPARE.length) run.extend(SPARE, spareBytes - SPARE.length);
  if (run.failure != 0) return 0;
  mergeSort<Term>(changetype<usize>(termOf(node, 0)), SPARE.start, node.count);
  let postings: u64 = 0;
  for (let i: u32 = 0; i < node.count; i++)
    postings += run.index.dictionary().postings(termOf(node, i).id).count;
  return postings;
}

function expandPattern(run: Run, node: Node, pattern: Pattern): void {
  const dictionary = run.index.dictionary();
  if (pattern.kind == PATTERN_EXACT) {
    const id = dictionary.find(pattern.text(), pattern.length);
    if (id != NO_ID) addTerm(run, node, pattern, id);
    return;
  }
  const isPrefix = pattern.kind == PATTERN_PREFIX;
  const shared: u32 = isPrefix ? pattern.length : SEARCH_RANGE_BYTES;
  const rank = dictionary.rankOf(pattern.text(), shared);
  if (rank == dictionary.count) return;
  for (let at = Cursor.at(dictionary.tree(), rank); at != 0 && run.spend(1); at = Cursor.next(at)) {
    const item = Cursor.item(at);
    if (Item.keyLength(item) < shared || !equal(Item.key(item), pattern.text(), shared)) return;
    if (!isPrefix && !matchesPattern(run, pattern, Item.key(item), Item.keyLength(item))) continue;
    if (countPermitted(run, idOf(item), 1) == 0) continue;
    if (++run.expansions > <u32>SEARCH_MAX_EXPANSIONS) run.fail(SEARCH_TOO_MANY_TERMS);
    else addTerm(run, node, pattern, idOf(item));
  }
}

function addTerm(run: Run, node: Node, pattern: Pattern, id: u32): void {
  const address = run.extend(TERMS, offsetof<Term>());
  if (address == 0) return;
  const term = changetype<Term>(address);
  term.weight = NaN;
  term.id = id;
  term.place = node.count++;
  term.pattern = changetype<usize>(pattern);
}

function weightOf(run: Run, term: Term): f64 {
  if (isNaN(term.weight)) {
    const rarity = usesStatistics(run) ? inverseFrequency(run, countContaining(run, term.id)) : 1;
    term.weight = changetype<Pattern>(term.pattern).weight * rarity;
  }
  return term.weight;
}

function countContaining(run: Run, id: u32): u32 {
  const statistics = run.statistics;
  if (statistics == null) return countPermitted(run, id, u32.MAX_VALUE);
  return min(statistics.containing(run.index.dictionary().postings(id).item), run.documents);
}

/** Fills an empty list with a TermCount for each term of the planned filter, sorted by hash. */
export function listTermCounts(run: Run, list: Scratch): void {
  for (let at = TERMS.start; at < TERMS.end() && run.spend(16); at += offsetof<Term>()) {
    const id = changetype<Term>(at).id;
    const containing = countContaining(run, id);
    const address: usize = containing == 0 ? 0 : run.extend(list, offsetof<TermCount>());
    if (address == 0) continue;
    changetype<TermCount>(address).hash = hashOfTerm(run.index.dictionary().postings(id).item);
    changetype<TermCount>(address).containing = containing;
  }
  if (list.length > SPARE.length) run.extend(SPARE, list.length - SPARE.length);
  if (run.failure != 0) return;
  mergeSort<TermCount>(list.start, SPARE.start, list.length / offsetof<TermCount>());
  removeRepeatedTerms(list);
}

/** Returns the `data` of a term that both a node and a record have, or 0. `index` counts in the shorter of their lists. */
export function dataOfTerm(node: Node, record: DocumentRecord, index: u32): u32 {
  if (node.count <= record.terms) return record.term(termOf(node, index).id);
  const entry = record.entry(index);
  const at = firstWithId(node, entry.id);
  return at < node.count && termOf(node, at).id == entry.id ? entry.data : 0;
}

/** Returns a document's score for a node, or NO_MATCH. Without `isScoring`, a match scores 0. */
export function scoreTerms(run: Run, node: Node, document: Document, isScoring: bool): f64 {
  const record = document.record;
  const isByRecord = record.terms < node.count;
  const walked = min(record.terms, node.count);
  run.spend(walked);
  let shares: u32 = 0;
  for (let i: u32 = 0; i < walked; i++) {
    const id = isByRecord ? record.entry(i).id : termOf(node, i).id;
    const data = isByRecord ? record.entry(i).data : record.term(id);
    if (data == 0 || (record.fields(data) & node.field) == 0) continue;
    // Several patterns can match the same term.
    const end = isByRecord ? node.count : i + 1;
    for (let at = isByRecord ? firstWithId(node, id) : i; at < end && termOf(node, at).id == id; at++) {
      if (!isScoring) return 0;
      const term = termOf(node, at);
      const share = shareAt(shares++);
      share.score = termScore(run, weightOf(run, term), frequencyOf(run, record, data), document.length);
      share.place = term.place;
      share.pattern = term.pattern;
    }
  }
  run.spend(shares);
  if (shares <= 1) return shares == 0 ? NO_MATCH : shareAt(0).score;
  return run.request.scorer == SCORER_DISMAX ? highestShare(shares) : sumShares(shares);
}

/** Returns true if one of a node's terms is at a position of a document. */
export function hasTermAt(node: Node, record: DocumentRecord, position: u32): bool {
  for (let i: u32 = 0; i < node.count; i++) {
    const data = record.term(termOf(node, i).id);
    if (data != 0 && record.hasPosition(data, position)) return true;
  }
  return false;
}

function firstWithId(node: Node, id: u32): u32 {
  let low: u32 = 0;
  for (let high = node.count; low < high;) {
    const middle = (low + high) >> 1;
    if (termOf(node, middle).id < id) low = middle + 1;
    else high = middle;
  }
  return low;
}

function shareAt(index: u32): Share {
  return changetype<Share>(SPARE.start + index * offsetof<Share>());
}

function highestShare(count: u32): f64 {
  let highest: f64 = 0;
  for (let i: u32 = 0; i < count; i++) highest = max(highest, shareAt(i).score);
  return highest;
}

/**
 * Adds the first share of each pattern, as RediSearch does. Ids differ between a master and its replica, so the order
 * of the sum, which affects its rounding, must not depend on them.
 */
function sumShares(count: u32): f64 {
  mergeSort<Share>(SPARE.start, changetype<usize>(shareAt(count)), count);
  let sum = shareAt(0).score;
  for (let i: u32 = 1; i < count; i++)
    if (shareAt(i).pattern != shareAt(i - 1).pattern) sum += shareAt(i).score;
  return sum;
}
