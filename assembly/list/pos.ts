// LPOS: finds the indexes of matching elements in a single pass from either end of a list.
import {
  REFUSED_COUNT_RANGE,
  REFUSED_LPOS_COUNT,
  REFUSED_LPOS_MAXLEN,
  REFUSED_LPOS_RANK,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
} from "../status";
import { Args, isWord } from "../wire/args";
import { NOT_OPEN, closeWithArray, openReply } from "../wire/deferred";
import { parse, parsedInteger } from "../base/integers";
import { openToRead } from "./access";
import { Listpack } from "../formats/listpack";
import { elementIs, setSearchText } from "../formats/listpackelement";
import { Chunk, List } from "./value";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyNull } from "../wire/reply";

let rank: i64 = 0;
/** The COUNT option, or -1 if it was not given. */
let matchCount: i64 = 0;
/** The MAXLEN option; 0 means no limit. */
let maxCompared: i64 = 0;

/** LPOS key element [RANK rank] [COUNT num-matches] [MAXLEN len] */
export function lpos(): i32 {
  const refused = readOptions();
  if (refused < 0) return refused;
  const found = openToRead();
  if (found < 0) return found;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  if (found == 0) {
    if (matchCount < 0) replyNull();
    else replyArray(0);
    return 0;
  }
  return matchCount < 0 ? replyIndex() : replyIndexes();
}

function readOptions(): i32 {
  rank = 1;
  matchCount = -1;
  maxCompared = 0;
  for (let i: u32 = 3; i < Args.count(); i += 2) {
    const option: u32 = isWord(i, "RANK") ? 1 : isWord(i, "COUNT") ? 2 : isWord(i, "MAXLEN") ? 3 : 0;
    if (option == 0 || i + 1 == Args.count()) return REFUSED_SYNTAX;
    const isInteger = parse(Args.ptr(i + 1), Args.length(i + 1));
    if (option == 1) {
      if (!isInteger) return REFUSED_NOT_INTEGER;
      rank = parsedInteger;
      if (rank == i64.MIN_VALUE) return REFUSED_COUNT_RANGE;
      if (rank == 0) return REFUSED_LPOS_RANK;
    } else if (option == 2) {
      matchCount = parsedInteger;
      if (!isInteger || matchCount < 0) return REFUSED_LPOS_COUNT;
    } else {
      maxCompared = parsedInteger;
      if (!isInteger || maxCompared < 0) return REFUSED_LPOS_MAXLEN;
    }
  }
  return 0;
}

/** Iterator over the matches in the request's list. The iterator's state is in the module variables below. */
abstract class Search {
  static begin(): void {
    isForward = rank > 0;
    // The minimum i64 cannot be negated. For that rank, Redis skips no matches.
    toSkip = isForward ? rank - 1 : rank == i64.MIN_VALUE ? 0 : -rank - 1;
    toCompare = maxCompared == 0 ? List.count() : <u32>min(maxCompared, <i64>List.count());
    position = isForward ? 0 : List.count();
    chunk = 0;
    left = 0;
    setSearchText(Args.ptr(2), Args.length(2));
  }
  /**
   * Returns the index of the next match, -1 if there is none, or REFUSED_OUT_OF_MEMORY. The first call skips
   * the matches that the RANK option excludes.
   */
  static next(): i64 {
    const ptr = Args.ptr(2);
    const length = Args.length(2);
    while (toCompare > 0) {
      if (left == 0 && !Search.enter()) return REFUSED_OUT_OF_MEMORY;
      if (!isForward) at = Listpack.previous(at);
      const isMatch = elementIs(at, ptr, length);
      if (isForward) at = Listpack.next(at);
      left--;
      toCompare--;
      const index = isForward ? position++ : --position;
      if (!isMatch) continue;
      if (toSkip == 0) return index;
      toSkip--;
    }
    return -1;
  }
  /** Moves to the next chunk (listpack) of the list. Returns false if out of memory. */
  static enter(): bool {
    chunk = chunk == 0 ? Chunk.first(isForward) : Chunk.next(chunk, isForward);
    const lp = Chunk.read(chunk);
    if (lp == 0) return false;
    at = isForward ? Listpack.first(lp) : Listpack.end(lp);
    left = Chunk.count(chunk);
    return true;
  }
}
let isForward: bool = true;
let toSkip: i64 = 0;
let toCompare: u32 = 0;
let position: u32 = 0;
let chunk: usize = 0;
let at: usize = 0;
let left: u32 = 0;

function replyIndex(): i32 {
  Search.begin();
  const index = Search.next();
  if (index == REFUSED_OUT_OF_MEMORY) return REFUSED_OUT_OF_MEMORY;
  if (index < 0) replyNull();
  else replyInteger(index);
  return 0;
}

function replyIndexes(): i32 {
  // For a rank equal to the minimum i64, Redis ignores COUNT and returns all matches.
  const limit = matchCount == 0 || rank == i64.MIN_VALUE ? <i64>u32.MAX_VALUE : matchCount;
  const start = openReply();
  if (start == NOT_OPEN) return REFUSED_OUT_OF_MEMORY;
  let count: u32 = 0;
  Search.begin();
  while (<i64>count < limit) {
    const index = Search.next();
    if (index == -1) break;
    if (index < 0 || !Reply.reserve(MAX_LINE_BYTES)) {
      Reply.truncate(start);
      return REFUSED_OUT_OF_MEMORY;
    }
    replyInteger(index);
    count++;
  }
  closeWithArray(start, count);
  return 0;
}
