// The TDIGEST commands that estimate.
//
// An estimate needs a compressed digest, and the moment of a compression affects all later estimates. A client's read
// must not change the key, so it compresses a copy. RedisBloom compresses the stored digest instead. A master or an AOF
// that records such a read has done the same, so a replayed estimate does too.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parseDouble, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { isReplayed } from "../../../base/replay";
import { allocBuffer } from "../../../heap/buffers";
import { free } from "../../../heap/heap";
import { noteChange, recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { MAX_LINE_BYTES, Reply, replyArray, replyInteger, replyDouble } from "../../../wire/reply";
import { findForRead } from "../../request";
import { Digest } from "../digest";
import { fractionBelow, trimmedMean, valueAt } from "../estimates";
import { NODE_BYTES } from "../nodes";
import { isDigest, refuseKey, refuseWith } from "./key";

const COPY: usize = memory.data(offsetof<Digest>(), 8);
const RANK_IN_EMPTY_DIGEST: f64 = -2;

enum Query {
  Quantile,
  Cdf,
  Rank,
  ReverseRank,
  ByRank,
  ByReverseRank,
  TrimmedMean,
}

/** TDIGEST.QUANTILE key quantile [quantile ...] */
export function tdigestQuantile(): i32 {
  return answer(Query.Quantile);
}

/** TDIGEST.CDF key value [value ...] */
export function tdigestCdf(): i32 {
  return answer(Query.Cdf);
}

/** TDIGEST.RANK key value [value ...] */
export function tdigestRank(): i32 {
  return answer(Query.Rank);
}

/** TDIGEST.REVRANK key value [value ...] */
export function tdigestRevrank(): i32 {
  return answer(Query.ReverseRank);
}

/** TDIGEST.BYRANK key rank [rank ...] */
export function tdigestByrank(): i32 {
  return answer(Query.ByRank);
}

/** TDIGEST.BYREVRANK key rank [rank ...] */
export function tdigestByrevrank(): i32 {
  return answer(Query.ByReverseRank);
}

/** TDIGEST.TRIMMED_MEAN key low high */
export function tdigestTrimmedMean(): i32 {
  return answer(Query.TrimmedMean);
}

/** Returns 1 if the stored digest was compressed. The observations are the same, so WATCH and tracking ignore that. */
function answer(query: Query): i32 {
  const entry = findForRead();
  if (!isDigest(entry)) return refuseKey(entry);
  const status = query == Query.TrimmedMean ? validateCuts() : validateArguments(query);
  if (status != 0) return status;
  const bytes = <u64>Args.count() * MAX_LINE_BYTES;
  if (bytes > <u64>i32.MAX_VALUE || !Reply.reserve(<u32>bytes)) return REFUSED_OUT_OF_MEMORY;
  const digest = recordOf<Digest>(entry);
  const compresses = digest.isCompressible() && needsCentroids(digest, query);
  if (compresses && !isReplayed()) return answerFromCopy(digest, query);
  if (compresses) {
    noteChange(digest);
    digest.compress();
  }
  replyEstimates(digest, query);
  return i32(compresses);
}

/** Keeps the copy's centroids in the digest's unused nodes if they fit, so that only the first read after a write sorts. */
function answerFromCopy(digest: Digest, query: Query): i32 {
  const copy = changetype<Digest>(COPY);
  memory.copy(COPY, changetype<usize>(digest), offsetof<Digest>());
  const unused = changetype<usize>(digest.at(digest.count));
  if (digest.cachedCount > 0) {
    copy.block = unused;
    copy.count = copy.centroidCount = digest.cachedCount;
    replyEstimates(copy, query);
    return 0;
  }
  copy.block = allocBuffer(digest.count * NODE_BYTES);
  if (copy.block == 0) return REFUSED_OUT_OF_MEMORY;
  memory.copy(copy.block, digest.block, digest.count * NODE_BYTES);
  copy.compress();
  replyEstimates(copy, query);
  if (digest.count + copy.count <= digest.capacity()) {
    memory.copy(unused, copy.block, copy.count * NODE_BYTES);
    digest.cachedCount = copy.count;
  }
  free(copy.block);
  return 0;
}

function validateArguments(query: Query): i32 {
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (takesRanks(query)) {
      if (!parse(Args.ptr(i), Args.length(i))) return refuseWith("error parsing rank");
      if (parsedInteger < 0) return refuseWith("rank needs to be non negative");
    } else if (!parseDouble(Args.ptr(i), Args.length(i))) {
      if (query == Query.Quantile) return refuseWith("error parsing quantile");
      return refuseWith(query == Query.Cdf ? "error parsing cdf" : "error parsing value");
    } else if (query == Query.Quantile && !isFraction(parsedDouble)) {
      return refuseWith("quantile should be in [0,1]");
    }
  }
  return 0;
}

function validateCuts(): i32 {
  if (!parseDouble(Args.ptr(2), Args.length(2))) return refuseWith("error parsing low_cut_percentile");
  const low = parsedDouble;
  if (!parseDouble(Args.ptr(3), Args.length(3))) return refuseWith("error parsing high_cut_percentile");
  if (!isFraction(low) || !isFraction(parsedDouble))
    return refuseWith("low_cut_percentile and high_cut_percentile should be in [0,1]");
  return low < parsedDouble ? 0 : refuseWith("low_cut_percentile should be lower than high_cut_percentile");
}

/** Returns false if the minimum, the maximum and the number of observations answer the whole query. */
function needsCentroids(digest: Digest, query: Query): bool {
  if (!takesRanks(query) && !repliesRanks(query)) return true;
  for (let i: u32 = 2; i < Args.count(); i++) {
    const number = numberAt(i);
    const isInside = takesRanks(query)
      ? number > 0 && number < digest.weight
      : number >= digest.minimum && number <= digest.maximum;
    if (isInside) return true;
  }
  return false;
}

function replyEstimates(digest: Digest, query: Query): void {
  if (query == Query.TrimmedMean) return replyDouble(trimmedMean(digest, numberAt(2), numberAt(3)));
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) {
    const number = numberAt(i);
    if (repliesRanks(query)) replyInteger(<i64>rankOf(digest, number, query == Query.ReverseRank));
    else if (takesRanks(query)) replyDouble(valueOfRank(digest, number, query == Query.ByReverseRank));
    else replyDouble(query == Query.Cdf ? fractionBelow(digest, number) : valueAt(digest, number));
  }
}

/** A rank that ends in a half is rounded down in both directions. */
function rankOf(digest: Digest, value: f64, isReverse: bool): f64 {
  const total = digest.weight;
  if (total == 0) return RANK_IN_EMPTY_DIGEST;
  if (value < digest.minimum) return isReverse ? total : -1;
  if (value > digest.maximum) return isReverse ? -1 : total;
  if (total == 1) return 0;
  const below = fractionBelow(digest, value) * total;
  const whole = floor(below);
  return isReverse ? total - whole - f64(below - whole >= 0.5) : whole + f64(below - whole > 0.5);
}

function valueOfRank(digest: Digest, rank: f64, isReverse: bool): f64 {
  const total = digest.weight;
  if (total == 0) return NaN;
  if (rank == 0) return isReverse ? digest.maximum : digest.minimum;
  if (rank >= total) return isReverse ? -Infinity : Infinity;
  return valueAt(digest, (isReverse ? total - rank - 1 : rank) / total);
}

/** Returns an argument that has been validated. */
function numberAt(index: u32): f64 {
  parseDouble(Args.ptr(index), Args.length(index));
  return parsedDouble;
}

function takesRanks(query: Query): bool {
  return query == Query.ByRank || query == Query.ByReverseRank;
}

function repliesRanks(query: Query): bool {
  return query == Query.Rank || query == Query.ReverseRank;
}

function isFraction(value: f64): bool {
  return value >= 0 && value <= 1;
}
