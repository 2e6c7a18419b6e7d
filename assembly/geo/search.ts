// GEOSEARCH, GEOSEARCHSTORE, GEORADIUS and GEORADIUSBYMEMBER: find the members within a shape.
//
// A geohash divides the map into a grid of cells (cells.ts). The search picks a precision at which a cell is
// about as large as the shape, so the cell of the centre and its eight neighbours cover the shape. A cell's
// number is a prefix of its members' scores, so each cell is one contiguous score range of the sorted set.
//
// The imported `seekCell`, `readCell` and `nextCell` are unrelated to grid cells: they iterate over the
// members of the sorted set.
import { EVENT_GEORADIUSSTORE, EVENT_GEOSEARCHSTORE } from "../abi";
import {
  REFUSED_GEO_ANY,
  REFUSED_GEO_CENTRE,
  REFUSED_GEO_COUNT,
  REFUSED_GEO_POLYGON_COST,
  REFUSED_GEO_RADIUS_STORE,
  REFUSED_GEO_SEARCH_STORE,
  REFUSED_GEO_SHAPE,
  REFUSED_NOT_INTEGER,
  REFUSED_OUT_OF_MEMORY,
  REFUSED_SYNTAX,
  REFUSED_WRONG_TYPE,
} from "../status";
import { Notation } from "../base/double";
import { Args, isWord } from "../wire/args";
import { slotOf } from "../base/crc16";
import { lookupRead } from "../keyspace/expiry";
import { parse, parsedInteger } from "../base/integers";
import { MAX_LINE_BYTES, Reply, replyArray, replyBulk, replyInteger, replyDouble } from "../wire/reply";
import {
  Zset,
  cellLength,
  cellMember,
  cellScore,
  nextCell,
  rankOfScore,
  readCell,
  seekCell,
} from "../zset/zset";
import { MAX_STEP, cellOfScore, decodeScore, decodedLatitude, decodedLongitude } from "./cells";
import { Points, addPoint, sortPoints } from "./points";
import { Polygon } from "./polygon";
import { GEO_ROOM, replyDistance } from "./reply";
import { readBox, readCentre, readCentreMember, readCircle, readPolygon } from "./request";
import {
  BOX,
  CIRCLE,
  NO_CELL,
  NO_SHAPE,
  POLYGON,
  SEARCHED,
  Shape,
  coverShape,
  distanceWithin,
  searchedCell,
} from "./shape";
import { storePoints } from "./store";

/**
 * Command flags. IS_SEARCH: the command has the GEOSEARCH syntax. STORES: the command can store its result.
 */
const IS_SEARCH: u32 = 1;
const STORES: u32 = 2;

const UNSORTED: u32 = 0;
const ASCENDING: u32 = 1;
const DESCENDING: u32 = 2;

/** The option of GEOSEARCH that defines the centre. */
const NO_CENTRE: u32 = 0;
const FROM_MEMBER: u32 = 1;
const FROM_COORDINATES: u32 = 2;
const FROM_POLYGON: u32 = 3;

// Options of the current request.
let withDistance: bool = false;
let withHash: bool = false;
let withCoordinates: bool = false;
let centre: u32 = NO_CENTRE;
let isAny: bool = false;
let order: u32 = UNSORTED;
/** The COUNT option; 0 means no limit. */
let limit: i64 = 0;
/** Argument index of the destination key, or 0 if the result is sent as the reply. */
let target: u32 = 0;
let isDistanceStored: bool = false;

/** GEOSEARCH key from shape [ASC | DESC] [COUNT count [ANY]] [WITHCOORD] [WITHDIST] [WITHHASH] */
export function geosearch(): i32 {
  return search(1, 0, 2, IS_SEARCH);
}

/** GEOSEARCHSTORE destination source from shape [ASC | DESC] [COUNT count [ANY]] [STOREDIST] */
export function geosearchstore(): i32 {
  return search(2, 0, 3, IS_SEARCH | STORES);
}

/** GEORADIUS key longitude latitude radius unit [options] [STORE key | STOREDIST key] */
export function georadius(): i32 {
  return search(1, 4, 6, STORES);
}

export function georadiusRo(): i32 {
  return search(1, 4, 6, 0);
}

/** GEORADIUSBYMEMBER key member radius unit [options] [STORE key | STOREDIST key] */
export function georadiusbymember(): i32 {
  return search(1, 3, 5, STORES);
}

export function georadiusbymemberRo(): i32 {
  return search(1, 3, 5, 0);
}

/**
 * Implements all geospatial search commands.
 * @param source argument index of the sorted set's key
 * @param radius argument index of the radius, which follows the centre; 0 if the shape is given by options
 * (GEOSEARCH)
 * @param options argument index of the first option
 */
function search(source: u32, radius: u32, options: u32, flags: u32): i32 {
  Notation.isUnportable = false;
  const zset = lookupRead(
    slotOf(Args.ptr(source), Args.length(source)),
    Args.ptr(source),
    Args.length(source),
  );
  if (zset != 0 && !Zset.is(zset)) return REFUSED_WRONG_TYPE;
  if (zset != 0) Zset.open(zset);
  Shape.reset();
  let status = radius == 0 ? 0 : readPositionalShape(zset, radius);
  if (status == 0) status = readOptions(zset, options, flags);
  if (status == 0) status = checkOptions(flags);
  if (status == 0) status = zset == 0 ? finish(0, flags) : searchMembers(flags);
  Polygon.release();
  return status;
}

function searchMembers(flags: u32): i32 {
  if (!Points.begin()) return REFUSED_OUT_OF_MEMORY;
  const count = findPoints();
  const done = count < 0 ? <i32>count : finish(<u32>count, flags);
  Points.end();
  return done;
}

/** Parses the positional centre and radius of GEORADIUS and GEORADIUSBYMEMBER. */
function readPositionalShape(zset: usize, radius: u32): i32 {
  // GEORADIUSBYMEMBER on a missing key does not validate the member or the radius.
  if (radius == 3 && zset == 0) return 0;
  const refused = radius == 3 ? readCentreMember(2) : readCentre(2);
  return refused < 0 ? refused : readCircle(radius);
}

function readOptions(zset: usize, from: u32, flags: u32): i32 {
  const isSearch = (flags & IS_SEARCH) != 0;
  const isStore = (flags & STORES) != 0;
  withDistance = withHash = withCoordinates = isAny = isDistanceStored = false;
  centre = NO_CENTRE;
  order = UNSORTED;
  limit = 0;
  target = isSearch && isStore ? 1 : 0;
  const count = Args.count();
  for (let i = from; i < count; i++) {
    if (isWord(i, "WITHDIST")) withDistance = true;
    else if (isWord(i, "WITHHASH")) withHash = true;
    else if (isWord(i, "WITHCOORD")) withCoordinates = true;
    else if (isWord(i, "ANY")) isAny = true;
    else if (isWord(i, "ASC")) order = ASCENDING;
    else if (isWord(i, "DESC")) order = DESCENDING;
    else if (isWord(i, "COUNT") && i + 1 < count) {
      i++;
      if (!parse(Args.ptr(i), Args.length(i))) return REFUSED_NOT_INTEGER;
      if (parsedInteger <= 0) return REFUSED_GEO_COUNT;
      limit = parsedInteger;
    } else if (!isSearch) {
      isDistanceStored = isWord(i, "STOREDIST");
      if (!isStore || i + 1 >= count || !(isDistanceStored || isWord(i, "STORE"))) return REFUSED_SYNTAX;
      target = ++i;
    } else if (isStore && isWord(i, "STOREDIST")) {
      isDistanceStored = true;
    } else {
      const values = readAreaOption(zset, i);
      if (values < 0) return values;
      i += values;
    }
  }
  return 0;
}

/**
 * Parses a FROM… or BY… option of GEOSEARCH. An option may be repeated, but not combined with its
 * alternatives. Returns the number of arguments after the keyword, or a REFUSED_ code.
 */
function readAreaOption(zset: usize, index: u32): i32 {
  const first = index + 1;
  const left = Args.count() - first;
  let refused: i32 = REFUSED_SYNTAX;
  let values: u32 = 2;
  if (isWord(index, "FROMMEMBER") && left >= 1 && canUseCentre(FROM_MEMBER)) {
    refused = zset == 0 ? 0 : readCentreMember(first);
    centre = FROM_MEMBER;
    values = 1;
  } else if (isWord(index, "FROMLONLAT") && left >= 2 && canUseCentre(FROM_COORDINATES)) {
    refused = readCentre(first);
    centre = FROM_COORDINATES;
  } else if (isWord(index, "BYRADIUS") && left >= 2 && canUseShape(CIRCLE)) {
    refused = readCircle(first);
  } else if (isWord(index, "BYBOX") && left >= 3 && canUseShape(BOX)) {
    refused = readBox(first);
    values = 3;
  } else if (isWord(index, "BYPOLYGON") && left >= 2 && canUseShape(POLYGON) && canUseCentre(FROM_POLYGON)) {
    refused = readPolygon(first);
    centre = FROM_POLYGON;
    values = 1 + Polygon.vertexCount() * 2;
  }
  return refused < 0 ? refused : <i32>values;
}

function canUseCentre(option: u32): bool {
  return centre == NO_CENTRE || centre == option;
}

function canUseShape(kind: u32): bool {
  return Shape.kind == NO_SHAPE || Shape.kind == kind;
}

function checkOptions(flags: u32): i32 {
  const isSearch = (flags & IS_SEARCH) != 0;
  if (target != 0 && (withDistance || withHash || withCoordinates))
    return isSearch ? REFUSED_GEO_SEARCH_STORE : REFUSED_GEO_RADIUS_STORE;
  if (isSearch && centre == NO_CENTRE) return REFUSED_GEO_CENTRE;
  if (isSearch && Shape.kind == NO_SHAPE) return REFUSED_GEO_SHAPE;
  if (isAny && limit == 0) return REFUSED_GEO_ANY;
  // COUNT without ANY must return the nearest matches, so it implies ASC.
  if (limit != 0 && order == UNSORTED && !isAny) order = ASCENDING;
  return 0;
}

/**
 * Collects the members inside the shape and sorts them if requested. Returns the number of members to reply
 * with or store, or a REFUSED_ code.
 */
function findPoints(): i64 {
  coverShape();
  let last: u64 = NO_CELL;
  for (let i: u32 = 0; i < SEARCHED; i++) {
    const cell = searchedCell(i);
    // At very coarse precision, different neighbours can be the same cell, so skip a cell that equals the
    // previously searched neighbour. As in redis-server, neighbours are not compared with the centre cell.
    if (cell == NO_CELL || cell == last) continue;
    if (hasEnough()) break;
    if (!searchCell(cell)) return REFUSED_OUT_OF_MEMORY;
    if (Polygon.isTooComplex()) return REFUSED_GEO_POLYGON_COST;
    if (i != 0) last = cell;
  }
  const found = <i64>Points.count();
  const wanted = limit == 0 ? found : min(found, limit);
  if (order != UNSORTED && !sortPoints(<u32>wanted, order == DESCENDING)) return REFUSED_OUT_OF_MEMORY;
  return wanted;
}

function hasEnough(): bool {
  return isAny && Points.count() != 0 && <i64>Points.count() >= limit;
}

/** Adds the members of a cell that are inside the shape to `Points`. Returns false if out of memory. */
function searchCell(cell: u64): bool {
  const shift = (MAX_STEP - Shape.step) * 2;
  const end = <f64>((cell + 1) << shift);
  let rank = rankOfScore(<f64>(cell << shift), false);
  const all = Zset.count();
  if (rank >= all) return true;
  seekCell(rank);
  readCell();
  while (cellScore < end) {
    const metres = distanceWithin(cellScore);
    if (metres >= 0 && !addPoint(metres, cellScore, rank)) return false;
    if (++rank == all || hasEnough() || Polygon.isTooComplex()) break;
    nextCell();
    readCell();
  }
  return true;
}

/** Replies with the first `count` points, or stores them in the destination key. */
function finish(count: u32, flags: u32): i32 {
  if (target == 0) return replyPoints(count);
  const event = (flags & IS_SEARCH) != 0 ? EVENT_GEOSEARCHSTORE : EVENT_GEORADIUSSTORE;
  return storePoints(count, target, isDistanceStored, event);
}

function replyPoints(count: u32): i32 {
  const start = Reply.written();
  const parts = u32(withDistance) + u32(withHash) + u32(withCoordinates);
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  replyArray(count);
  for (let i: u32 = 0; i < count; i++) {
    seekCell(Points.rank(i));
    readCell();
    if (!Reply.reserve(cellLength + MAX_LINE_BYTES * 3 + GEO_ROOM * 3)) {
      Reply.truncate(start);
      return REFUSED_OUT_OF_MEMORY;
    }
    if (parts != 0) replyArray(parts + 1);
    replyBulk(cellMember, cellLength);
    if (withDistance) replyDistance(Points.distance(i) / Shape.unit);
    if (withHash) replyInteger(cellOfScore(Points.score(i)));
    if (!withCoordinates) continue;
    decodeScore(Points.score(i));
    replyArray(2);
    replyDouble(decodedLongitude);
    replyDouble(decodedLatitude);
  }
  return 0;
}
