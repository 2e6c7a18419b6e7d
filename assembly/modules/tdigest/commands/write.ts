// TDIGEST.CREATE, TDIGEST.RESET, TDIGEST.ADD and TDIGEST.MERGE. A digest has its full size from its creation on, so
// only a creation and a merge allocate.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY, REFUSED_WRONG_TYPE } from "../../../status";
import { slotOf } from "../../../base/crc16";
import { parseDouble, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { free } from "../../../heap/heap";
import { lookupPeek, lookupRead } from "../../../keyspace/expiry";
import { noteChange, recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { Cause } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply, replyOk } from "../../../wire/reply";
import { findForWrite, placeOrDispose, reportChange } from "../../request";
import { canEverFit } from "../../size";
import { Digest, MAX_COMPRESSION, MAX_WEIGHT, capacityFor } from "../digest";
import { NODE_BYTES } from "../nodes";
import { T_DIGEST } from "../value";
import { isDigest, refuseKey, refuseWith } from "./key";

const DEFAULT_COMPRESSION = 100;
const FIRST_SOURCE: u32 = 3;
/** Bounds the time of a merge, which sorts the destination's centroids again for each source. */
const MAX_SORTED_NODES: i64 = 1 << 24;
/** The result of a merge into an existing key, which may also be a source. */
const MERGED: usize = memory.data(offsetof<Digest>(), 8);

/** TDIGEST.CREATE key [COMPRESSION compression] */
export function tdigestCreate(): i32 {
  if (Args.count() != 2 && Args.count() != 4) return REFUSED_ARITY;
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const found = findForWrite();
  if (found != 0) return isDigest(found) ? refuseWith("key already exists") : REFUSED_WRONG_TYPE;
  if (Args.count() == 4 && !isWord(2, "COMPRESSION")) return refuseWith("wrong keyword");
  const compression = Args.count() == 4 ? parseCompression(3) : DEFAULT_COMPRESSION;
  if (compression < 0) return compression;
  return create(compression) == 0 ? REFUSED_OUT_OF_MEMORY : succeed();
}

/** Stores an empty digest under the key, which must not exist. Returns its entry, or 0 if out of memory. */
function create(compression: i32): usize {
  const bytes = capacityFor(compression) * NODE_BYTES;
  const entry = canEverFit(bytes, bytes) ? T_DIGEST.createEntry(Args.ptr(1), Args.length(1)) : 0;
  if (entry == 0) return 0;
  const status = recordOf<Digest>(entry).init(compression) ? 0 : REFUSED_OUT_OF_MEMORY;
  return placeOrDispose(entry, status) == 0 ? entry : 0;
}

/** TDIGEST.RESET key */
export function tdigestReset(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (!isDigest(entry)) return refuseKey(entry);
  changing(entry).reset();
  return succeed();
}

/** TDIGEST.ADD key value [value ...] */
export function tdigestAdd(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForWrite();
  if (!isDigest(entry)) return refuseKey(entry);
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (!parseDouble(Args.ptr(i), Args.length(i))) return refuseWith("error parsing val parameter");
    if (!isFinite(parsedDouble)) return refuseWith("val parameter needs to be a finite number");
  }
  if (recordOf<Digest>(entry).weight + (Args.count() - 2) > MAX_WEIGHT) return refuseOverflow();
  const digest = changing(entry);
  for (let i: u32 = 2; i < Args.count(); i++) {
    parseDouble(Args.ptr(i), Args.length(i));
    digest.add(parsedDouble, 1);
  }
  digest.endWrite();
  return succeed();
}

/**
 * TDIGEST.MERGE destination numkeys source [source ...] [COMPRESSION compression] [OVERRIDE]
 *
 * As in RedisBloom, the options may stand anywhere after the sources, and one of them hides unknown words.
 */
export function tdigestMerge(): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  // A request with an invalid `numkeys` has no slot, so no key can be looked up before these checks.
  if (!parse(Args.ptr(2), Args.length(2))) return refuseWith("error parsing numkeys");
  if (parsedInteger <= 0) return refuseWith("numkeys needs to be a positive integer");
  if (parsedInteger > <i64>(Args.count() - FIRST_SOURCE)) return REFUSED_ARITY;
  const end = FIRST_SOURCE + <u32>parsedInteger;
  const found = findForWrite();
  if (found != 0 && !isDigest(found)) return REFUSED_WRONG_TYPE;
  const compressionAt = findWord(end, "COMPRESSION");
  const isOverride = findWord(end, "OVERRIDE") != 0;
  if (end < Args.count() && compressionAt == 0 && !isOverride) return refuseWith("wrong keyword");
  if (compressionAt + 1 == Args.count()) return REFUSED_ARITY;
  const kept: usize = isOverride ? 0 : found;
  let compression = kept == 0 ? 0 : recordOf<Digest>(kept).compression;
  if (compressionAt != 0) compression = parseCompression(compressionAt + 1);
  return compression < 0 ? compression : merge(found, kept, end, compression);
}

/**
 * @param found the destination's entry, or 0
 * @param kept `found` if its observations stay, or else 0
 * @param end the index after the last source
 * @param compression 0 for the largest compression of the sources
 */
function merge(found: usize, kept: usize, end: u32, compression: i32): i32 {
  let weight: f64 = kept == 0 ? 0 : recordOf<Digest>(kept).weight;
  let nodes: i64 = kept == 0 ? 0 : recordOf<Digest>(kept).count;
  let largest = 0;
  for (let i = FIRST_SOURCE; i < end; i++) {
    const entry = lookupRead(slotOf(Args.ptr(i), Args.length(i)), Args.ptr(i), Args.length(i));
    if (!isDigest(entry)) return refuseKey(entry);
    const source = recordOf<Digest>(entry);
    weight += source.weight;
    nodes += source.count;
    largest = max(largest, source.compression);
  }
  if (compression == 0) compression = largest;
  if (weight > MAX_WEIGHT) return refuseOverflow();
  if (nodes + min<i64>(nodes, compression) * (end - FIRST_SOURCE) > MAX_SORTED_NODES)
    return refuseWith("too many centroids for one merge, use fewer sources", Cause.Size);
  // A merge compresses its sources, so nothing may fail once it has started.
  if (found == 0) {
    const entry = create(compression);
    if (entry == 0) return REFUSED_OUT_OF_MEMORY;
    absorbSources(recordOf<Digest>(entry), end);
    return succeed();
  }
  const merged = changetype<Digest>(MERGED);
  if (!merged.init(compression)) return REFUSED_OUT_OF_MEMORY;
  const destination = changing(found);
  if (kept != 0) merged.absorb(destination);
  absorbSources(merged, end);
  free(destination.block);
  memory.copy(changetype<usize>(destination), MERGED, offsetof<Digest>());
  return succeed();
}

function absorbSources(digest: Digest, end: u32): void {
  for (let i = FIRST_SOURCE; i < end; i++)
    digest.absorb(changing(lookupPeek(slotOf(Args.ptr(i), Args.length(i)), Args.ptr(i), Args.length(i))));
  digest.endWrite();
}

/** Returns the compression, or a refusal. */
function parseCompression(index: u32): i32 {
  if (!parse(Args.ptr(index), Args.length(index))) return refuseWith("error parsing compression parameter");
  if (parsedInteger <= 0) return refuseWith("compression parameter needs to be a positive integer");
  if (parsedInteger > MAX_COMPRESSION)
    return refuseWith("compression exceeds the maximum of 100000", Cause.Size);
  return <i32>parsedInteger;
}

/** Returns the index of the first argument from `start` on that is the word, or 0. */
function findWord(start: u32, word: string): u32 {
  for (let i = start; i < Args.count(); i++) if (isWord(i, word)) return i;
  return 0;
}

function changing(entry: usize): Digest {
  noteChange(recordOf<Digest>(entry));
  return recordOf<Digest>(entry);
}

function refuseOverflow(): i32 {
  return refuseWith("overflow detected", Cause.Size);
}

function succeed(): i32 {
  reportChange();
  replyOk();
  return 1;
}
