// GEOADD, GEODIST, GEOHASH and GEOPOS. A geospatial index is a sorted set whose scores are geohashes
// (cells.ts).
import { STATE_ARGC, STATE_ARGV } from "../abi";
import {
  REFUSED_GEO_UNIT,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
  RECORDED,
} from "../status";
import { Args, isWord } from "../wire/args";
import { alloc, free } from "../heap/heap";
import { lookupRead } from "../keyspace/expiry";
import { render } from "../base/integers";
import { RECORD_HEAD, Record } from "../wire/record";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBulk,
  replyNull,
  replyNullArray,
  replyDouble,
} from "../wire/reply";
import { Zset, findScore, foundScore } from "../zset/zset";
import { zadd } from "../zset/zsets";
import { MAX_STEP, MAX_LATITUDE, cellOf, decodeScore, decodedLatitude, decodedLongitude } from "./cells";
import { distance } from "./distance";
import { GEO_ROOM, replyDistance } from "./reply";
import { parsedLatitude, parsedLongitude, readCoordinates, readUnit } from "./request";

const SCORE_ROOM: u32 = 20;

/**
 * GEOADD key [NX | XX] [CH] longitude latitude member …
 *
 * The command is executed and propagated as a ZADD whose scores are the geohashes of the coordinates.
 */
export function geoadd(): i32 {
  let first: u32 = 2;
  let isNx = false;
  let isXx = false;
  for (; ; first++) {
    if (isWord(first, "NX")) isNx = true;
    else if (isWord(first, "XX")) isXx = true;
    else if (!isWord(first, "CH")) break;
  }
  const triples = (Args.count() - first) / 3;
  if ((Args.count() - first) % 3 != 0 || (isNx && isXx)) return REFUSED_SYNTAX;
  const count = first + triples * 2;
  const argv = alloc(count * 8 + triples * SCORE_ROOM);
  if (argv == 0) return REFUSED_OUT_OF_MEMORY;
  const refused = writePairs(argv, first, argv + count * 8);
  const done = refused < 0 ? refused : addPairs(argv, count);
  free(argv);
  return done;
}

/**
 * Builds the argument table of the equivalent ZADD at `argv`, as (address, length) pairs. Writes the scores
 * as text starting at `text`. Returns 0 or a REFUSED_ code.
 */
function writePairs(argv: usize, first: u32, text: usize): i32 {
  memory.copy(argv, load<u32>(STATE_ARGV), first * 8);
  let to = argv + first * 8;
  let score = text;
  for (let i = first; i < Args.count(); i += 3, to += 16, score += SCORE_ROOM) {
    const refused = readCoordinates(i);
    if (refused < 0) return refused;
    store<u32>(to, <u32>score);
    store<u32>(to, render(cellOf(parsedLongitude, parsedLatitude, MAX_STEP, MAX_LATITUDE), score), 4);
    store<u32>(to, <u32>Args.ptr(i + 2), 8);
    store<u32>(to, Args.length(i + 2), 12);
  }
  return 0;
}

/** Runs ZADD with `argv` in place of the request's arguments, and records that ZADD for propagation. */
function addPairs(argv: usize, count: u32): i32 {
  let length: u32 = RECORD_HEAD * (count + 1);
  for (let i: u32 = 1; i < count; i++) length += load<u32>(argv + i * 8, 4);
  Record.begin();
  if (!Record.reserve(length)) return REFUSED_OUT_OF_MEMORY;
  Record.request(count);
  Record.text("zadd");
  for (let i: u32 = 1; i < count; i++) Record.bytes(load<u32>(argv + i * 8), load<u32>(argv + i * 8, 4));
  const ownArgv = load<u32>(STATE_ARGV);
  const ownCount = load<u32>(STATE_ARGC);
  store<u32>(STATE_ARGV, <u32>argv);
  store<u32>(STATE_ARGC, count);
  const done = zadd();
  store<u32>(STATE_ARGV, ownArgv);
  store<u32>(STATE_ARGC, ownCount);
  return done > 0 ? done + RECORDED : done;
}

/** GEODIST key member1 member2 [M | KM | FT | MI] */
export function geodist(): i32 {
  if (Args.count() > 5) return REFUSED_SYNTAX;
  const metres: f64 = Args.count() == 5 ? readUnit(4) : 1;
  if (metres == 0) return REFUSED_GEO_UNIT;
  if (!Reply.reserve(GEO_ROOM)) return REFUSED_OUT_OF_MEMORY;
  const zset = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  if (zset == 0 || !findPosition(zset, 2)) {
    replyNull();
    return 0;
  }
  const fromLongitude = decodedLongitude;
  const fromLatitude = decodedLatitude;
  if (findPosition(zset, 3))
    replyDistance(distance(fromLongitude, fromLatitude, decodedLongitude, decodedLatitude) / metres);
  else replyNull();
  return 0;
}

/** GEOPOS key member … */
export function geopos(): i32 {
  const count = Args.count() - 2;
  const zset = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  if (!Reply.reserve(count * GEO_ROOM * 2 + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(count);
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (zset == 0 || !findPosition(zset, i)) {
      replyNullArray();
      continue;
    }
    replyArray(2);
    replyDouble(decodedLongitude);
    replyDouble(decodedLatitude);
  }
  return 0;
}

/** The standard geohash base32 alphabet: five bits per character. */
const LETTERS = "0123456789bcdefghjkmnpqrstuvwxyz";
const HASH_LETTERS: u32 = 11;
const HASH: usize = memory.data(16);

/** GEOHASH key member … */
export function geohash(): i32 {
  const count = Args.count() - 2;
  const zset = lookupRead(Args.slot(), Args.ptr(1), Args.length(1));
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  if (!Reply.reserve(count * MAX_LINE_BYTES + MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(count);
  for (let i: u32 = 2; i < Args.count(); i++) {
    if (zset == 0 || !findPosition(zset, i)) {
      replyNull();
      continue;
    }
    // Standard geohashes span latitudes up to ±90, so re-encode the point. The 52 bits fill ten characters;
    // the eleventh is always "0".
    const cell = cellOf(decodedLongitude, decodedLatitude, MAX_STEP, 90);
    for (let n: u32 = 0; n < HASH_LETTERS; n++) {
      const letter = n == HASH_LETTERS - 1 ? 0 : (<u32>(cell >> (47 - n * 5))) & 31;
      store<u8>(HASH + n, load<u8>(changetype<usize>(LETTERS) + (letter << 1)));
    }
    replyBulk(HASH, HASH_LETTERS);
  }
  return 0;
}

/**
 * Sets `decodedLongitude` and `decodedLatitude` to the position of the member named by argument `index`.
 * Returns false if the member does not exist.
 */
function findPosition(zset: usize, index: u32): bool {
  Zset.open(zset);
  if (!findScore(Args.ptr(index), Args.length(index))) return false;
  decodeScore(foundScore);
  return true;
}
