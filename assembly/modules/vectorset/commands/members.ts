// The commands that list names: VRANGE and VRANDMEMBER.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parse, parsedInteger } from "../../../base/integers";
import { randomBelow } from "../../../base/random";
import { Leaf } from "../../../tree/node";
import { foundCell, foundLeaf, seekRank } from "../../../tree/search";
import { Args } from "../../../wire/args";
import { Cause, refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyArray } from "../../../wire/reply";
import { VectorSet } from "../set";
import { readSet, replyItem, replyNoElement, replyNoElements } from "./reply";

const MINUS: u8 = 45;
const PLUS: u8 = 43;
const INCLUSIVE: u8 = 91;
const EXCLUSIVE: u8 = 40;
/** A short request could otherwise block the node. docs/developers/vector-sets.md lists this limit. */
const MAX_REPEATED_DRAWS: i64 = 1 << 24;

/** Returns an integer argument that has been validated. */
function integerAt(index: u32): i64 {
  assert(parse(Args.ptr(index), Args.length(index)));
  return parsedInteger;
}

/** Returns the first byte of a valid bound, or else 0. */
function boundKind(index: u32): u8 {
  if (Args.length(index) == 0) return 0;
  const kind = load<u8>(Args.ptr(index));
  const isValid =
    Args.length(index) == 1 ? kind == MINUS || kind == PLUS : kind == INCLUSIVE || kind == EXCLUSIVE;
  return isValid ? kind : 0;
}

/** VRANGE key start end [count] */
export function vrange(): i32 {
  if (Args.count() > 5) return REFUSED_ARITY;
  if (Args.count() == 5 && !parse(Args.ptr(4), Args.length(4))) return refuse("ERR invalid COUNT value");
  if (boundKind(2) == 0) return refuse("ERR invalid start range format");
  if (boundKind(3) == 0) return refuse("ERR invalid end range format");
  if (boundKind(2) == PLUS || boundKind(3) == MINUS)
    return refuse("ERR '-' can only be used as first argument, '+' only as second");
  return readSet(replyRange, replyNoElements);
}

function replyRange(set: VectorSet): i32 {
  const start = boundKind(2) == MINUS ? 0 : rankOf(set, 2, boundKind(2) == EXCLUSIVE);
  const end = boundKind(3) == PLUS ? set.count : rankOf(set, 3, boundKind(3) == INCLUSIVE);
  // A negative count becomes a huge one, which returns all.
  const limit = Args.count() == 5 ? <u64>integerAt(4) : u64.MAX_VALUE;
  let left = <u32>min<u64>(max(start, end) - start, limit);
  replyArray(left);
  if (left == 0) return 0;
  seekRank(set.tree(), start);
  for (let leaf = foundLeaf, cell = foundCell; left != 0; leaf = Leaf.next(leaf), cell = 0)
    for (; cell < Leaf.count(leaf) && left != 0; cell++, left--)
      if (!replyItem(Leaf.item(leaf, cell))) return REFUSED_OUT_OF_MEMORY;
  return 0;
}

function rankOf(set: VectorSet, index: u32, isPast: bool): u32 {
  return set.rankOf(Args.ptr(index) + 1, Args.length(index) - 1, isPast);
}

/** VRANDMEMBER key [count] */
export function vrandmember(): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  if (Args.count() == 2) return readSet((set: VectorSet): i32 => replyDraws(set, 1), replyNoElement);
  if (!parse(Args.ptr(2), Args.length(2))) return refuse("ERR COUNT value is not an integer");
  // As in Redis, the key's type then does not matter.
  if (parsedInteger == 0) return Reply.reserve(MAX_LINE_BYTES) ? replyNoElements() : REFUSED_OUT_OF_MEMORY;
  return readSet((set: VectorSet): i32 => {
    const count = integerAt(2);
    if (count > 0) return replyDistinct(set, <u32>min<i64>(count, set.count));
    if (count < -MAX_REPEATED_DRAWS) return refuse("ERR COUNT value must be at least -16777216", Cause.Size);
    replyArray(<u32>-count);
    return replyDraws(set, <u32>-count);
  }, replyNoElements);
}

function replyDraws(set: VectorSet, count: u32): i32 {
  for (let i: u32 = 0; i < count; i++)
    if (!replyItem(set.element(randomBelow(set.count)).name)) return REFUSED_OUT_OF_MEMORY;
  return 0;
}

/** Floyd's sampling algorithm. The graph's marks record the nodes that have been drawn. */
function replyDistinct(set: VectorSet, count: u32): i32 {
  const graph = set.graph();
  graph.clearMarks();
  replyArray(count);
  for (let last = set.count - count; last < set.count; last++) {
    let node = randomBelow(last + 1);
    if (graph.isVisited(node)) node = last;
    graph.visit(node);
    if (!replyItem(set.element(node).name)) return REFUSED_OUT_OF_MEMORY;
  }
  return 0;
}
