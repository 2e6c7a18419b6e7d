// FT.SUGADD, FT.SUGDEL, FT.SUGGET and FT.SUGLEN.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../../abi";
import {
  REFUSED_ARITY,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SUGADD_OPTION,
  REFUSED_SUGGET_OPTION,
  REFUSED_WRONG_TYPE,
} from "../../status";
import { parseDouble, parsedDouble } from "../../base/double";
import { isReplayed } from "../../base/replay";
import { free } from "../../heap/heap";
import { Candidates } from "../../heap/queue";
import { removeFound } from "../../keyspace/slottable";
import { noteChange, recordOf } from "../../kinds/extended";
import { Args, isWord } from "../../wire/args";
import { refuse } from "../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyDouble,
  replyInteger,
  replyNull,
} from "../../wire/reply";
import { findForRead, findForWrite, placeOrDispose, reportChange } from "../request";
import { Key, Payload, Suggestion } from "./entry";
import { MAX_PREFIX_BYTES, best, findBest, setPrefix } from "./lookup";
import { lengthBeforeNul } from "./text";
import { NO_RANK, SUGGESTIONS, Suggestions } from "./value";

const MAX_ADD_ARGUMENTS: u32 = 7;
const MAX_GET_ARGUMENTS: u32 = 10;
const DEFAULT_LIMIT: u32 = 5;
/** TRIM drops the completions whose score is less than the best one divided by this. */
const TRIM_RATIO: f64 = 10;

/** FT.SUGADD key string score [INCR] [PAYLOAD payload] */
export function ftSugadd(): i32 {
  if (Args.count() > MAX_ADD_ARGUMENTS) return REFUSED_ARITY;
  let isIncrement = false;
  let payloadAt: u32 = 0;
  for (let i: u32 = 4; i < Args.count(); i++) {
    if (isWord(i, "INCR")) isIncrement = true;
    else if (!isWord(i, "PAYLOAD")) return refuseOption(REFUSED_SUGADD_OPTION, i);
    else if (++i == Args.count()) return refuse("Invalid payload: Expected an argument, but none provided");
    else payloadAt = i;
  }
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = findForWrite();
  if (found != 0 && !SUGGESTIONS.isKindOf(found)) return REFUSED_WRONG_TYPE;
  if (!parseDouble(Args.ptr(3), Args.length(3))) return refuse("ERR invalid score");
  // RediSearch ignores or cuts such a text without an error, and replicates the command.
  if (!isReplayed() && !isStoredWhole(Args.ptr(2), Args.length(2)))
    return refuse("ERR a suggestion has at most 255 letters and 512 bytes, and no NUL byte");
  const entry = found != 0 ? found : SUGGESTIONS.createEntry(Args.ptr(1), Args.length(1));
  if (entry == 0) return REFUSED_OUT_OF_MEMORY;
  const dictionary = recordOf<Suggestions>(entry);
  let status = add(dictionary, <f32>parsedDouble, isIncrement, payloadAt);
  const count = dictionary.count;
  if (found == 0) status = placeOrDispose(entry, status);
  if (status != 0) return status;
  reportChange();
  replyInteger(count);
  return 1;
}

/** An empty text is never stored, but nothing of it is lost. */
function isStoredWhole(text: usize, bytes: u32): bool {
  return bytes == 0 || (Key.set(text, bytes) && lengthBeforeNul(text, bytes) == bytes);
}

/** Without a payload, or with an empty one, a suggestion keeps its previous payload. Returns a status. */
function add(dictionary: Suggestions, weight: f32, isIncrement: bool, payloadAt: u32): i32 {
  if (!Key.set(Args.ptr(2), Args.length(2))) return 0;
  const hasPayload = payloadAt != 0 && Args.length(payloadAt) != 0;
  const payload: usize = hasPayload ? Payload.create(Args.ptr(payloadAt), Args.length(payloadAt)) : 0;
  if (hasPayload && payload == 0) return REFUSED_OUT_OF_MEMORY;
  const rank = dictionary.intern();
  if (rank == NO_RANK) {
    if (hasPayload) free(payload);
    return REFUSED_OUT_OF_MEMORY;
  }
  noteChange(dictionary);
  dictionary.setWeight(rank, weight, isIncrement);
  if (hasPayload) Suggestion.setPayload(dictionary.seek(rank), payload);
  return 0;
}

/** FT.SUGDEL key string */
export function ftSugdel(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (entry != 0 && !SUGGESTIONS.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  const dictionary = entry == 0 ? changetype<Suggestions>(0) : recordOf<Suggestions>(entry);
  const rank = entry != 0 && Key.set(Args.ptr(2), Args.length(2)) ? dictionary.find() : NO_RANK;
  replyInteger(i64(rank != NO_RANK));
  if (entry == 0 || (rank == NO_RANK && dictionary.count != 0)) return 0;
  noteChange(dictionary);
  if (rank != NO_RANK) dictionary.remove(rank);
  if (dictionary.count == 0) removeFound(Args.slot());
  reportChange();
  return 1;
}

/** FT.SUGLEN key */
export function ftSuglen(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (entry != 0 && !SUGGESTIONS.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  replyInteger(entry == 0 ? 0 : recordOf<Suggestions>(entry).count);
  return 0;
}

/** FT.SUGGET key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max] [TRIM] [OPTIMIZE] */
export function ftSugget(): i32 {
  if (Args.count() > MAX_GET_ARGUMENTS) return REFUSED_ARITY;
  if (Args.length(2) > MAX_PREFIX_BYTES) return refuse("Invalid query length");
  let isFuzzy = false;
  let hasScores = false;
  let hasPayloads = false;
  let isTrimmed = false;
  let limit = DEFAULT_LIMIT;
  for (let i: u32 = 3; i < Args.count(); i++) {
    if (isWord(i, "FUZZY")) isFuzzy = true;
    else if (isWord(i, "WITHSCORES")) hasScores = true;
    else if (isWord(i, "WITHPAYLOADS")) hasPayloads = true;
    else if (isWord(i, "TRIM")) isTrimmed = true;
    else if (isWord(i, "MAX")) {
      if (++i == Args.count()) return refuse("MAX: Expected an argument, but none provided");
      if (!parseDouble(Args.ptr(i), Args.length(i)))
        return refuse("MAX: Could not convert argument to expected type");
      if (parsedDouble < 1 || floor(parsedDouble) > u32.MAX_VALUE)
        return refuse("MAX: Value is outside acceptable bounds");
      limit = <u32>parsedDouble;
    } else if (!isWord(i, "OPTIMIZE")) return refuseOption(REFUSED_SUGGET_OPTION, i);
  }
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (entry == 0) {
    replyArray(0);
    return 0;
  }
  if (!SUGGESTIONS.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  if (!setPrefix(Args.ptr(2), Args.length(2))) return refuse("Invalid query");
  const dictionary = recordOf<Suggestions>(entry);
  const start = Reply.written();
  const isDone =
    findBest(dictionary, isFuzzy, limit) && replyBest(dictionary, isTrimmed, hasScores, hasPayloads);
  best.clear();
  if (!isDone) Reply.truncate(start);
  return isDone ? 0 : REFUSED_OUT_OF_MEMORY;
}

/** Returns false if out of memory. */
function replyBest(dictionary: Suggestions, isTrimmed: bool, hasScores: bool, hasPayloads: bool): bool {
  let count = best.count();
  if (isTrimmed && count != 0 && scoreAt(0) > 0) while (scoreAt(count - 1) < scoreAt(0) / TRIM_RATIO) count--;
  replyArray(count * (1 + u32(hasScores) + u32(hasPayloads)));
  for (let i: u32 = 0; i < count; i++) {
    const item = dictionary.seek(~Candidates.id(best.item(i)));
    const payload: usize = hasPayloads ? Suggestion.payload(item) : 0;
    if (!Reply.reserve(Suggestion.textLength(item) + Payload.length(payload) + 3 * MAX_LINE_BYTES))
      return false;
    replyBulk(Suggestion.text(item), Suggestion.textLength(item));
    if (hasScores) replyDouble(scoreAt(i));
    if (payload != 0) replyBulk(Payload.bytes(payload), Payload.length(payload));
    else if (hasPayloads) replyNull();
  }
  return true;
}

function scoreAt(index: u32): f64 {
  return Candidates.distance(best.item(index));
}

/** Returns a status whose error text quotes an argument. */
function refuseOption(status: i32, index: u32): i32 {
  store<u32>(STATE_RESULT_PTR, index);
  store<u32>(STATE_RESULT_LENGTH, index);
  return status;
}
