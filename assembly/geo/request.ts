// Argument parsing for the geospatial commands: coordinates, units and search shapes. Each `read…` function
// starts at argument `index` and returns 0 or a REFUSED_ code.
import {
  REFUSED_GEO_BOX_NEGATIVE,
  REFUSED_GEO_HEIGHT,
  REFUSED_GEO_MEMBER,
  REFUSED_GEO_COORDINATES_AT,
  REFUSED_GEO_RADIUS,
  REFUSED_GEO_RADIUS_NEGATIVE,
  REFUSED_GEO_UNIT,
  REFUSED_GEO_VERTEX_COUNT,
  REFUSED_GEO_VERTICES_MISSING,
  REFUSED_GEO_WIDTH,
  REFUSED_NOT_FLOAT,
  REFUSED_OUT_OF_MEMORY,
} from "../abi";
import { Args, isWord } from "../wire/args";
import { parseDouble, parsedDouble } from "../base/double";
import { parse, parsed } from "../base/integers";
import { findScore, foundScore } from "../zset/zset";
import { decodeScore, isOnMap, latitude, longitude } from "./cells";
import { Polygon } from "./polygon";
import { BOX, CIRCLE, POLYGON, Shape } from "./shape";

/** The unit that `readUnit` parsed last, in metres. */
export let unit: f64 = 1;
/** The coordinates that `readCoordinates` parsed last. */
export let parsedLongitude: f64 = 0;
export let parsedLatitude: f64 = 0;

function isNumber(index: u32): bool {
  return parseDouble(Args.ptr(index), Args.length(index));
}

/** Parses a longitude followed by a latitude. */
export function readCoordinates(index: u32): i32 {
  if (!isNumber(index)) return REFUSED_NOT_FLOAT;
  parsedLongitude = parsedDouble;
  if (!isNumber(index + 1)) return REFUSED_NOT_FLOAT;
  parsedLatitude = parsedDouble;
  return isOnMap(parsedLongitude, parsedLatitude) ? 0 : REFUSED_GEO_COORDINATES_AT - <i32>index;
}

export function readUnit(index: u32): i32 {
  if (isWord(index, "M")) unit = 1;
  else if (isWord(index, "KM")) unit = 1000;
  else if (isWord(index, "FT")) unit = 0.3048;
  else if (isWord(index, "MI")) unit = 1609.34;
  else return REFUSED_GEO_UNIT;
  return 0;
}

/** Parses a longitude and a latitude, and makes them the centre of the search. */
export function readCentre(index: u32): i32 {
  const refused = readCoordinates(index);
  Shape.longitude = parsedLongitude;
  Shape.latitude = parsedLatitude;
  return refused;
}

/**
 * Makes the position of a member the centre of the search. The caller must have selected the sorted set with
 * `Zset.open`.
 */
export function readCentreMember(index: u32): i32 {
  if (!findScore(Args.ptr(index), Args.length(index))) return REFUSED_GEO_MEMBER;
  decodeScore(foundScore);
  Shape.longitude = longitude;
  Shape.latitude = latitude;
  return 0;
}

/** Parses a radius and its unit into `Shape`. */
export function readCircle(index: u32): i32 {
  if (!isNumber(index)) return REFUSED_GEO_RADIUS;
  if (parsedDouble < 0) return REFUSED_GEO_RADIUS_NEGATIVE;
  Shape.kind = CIRCLE;
  Shape.radius = parsedDouble;
  return readShapeUnit(index + 1);
}

/** Parses a width, a height and their unit into `Shape`. */
export function readBox(index: u32): i32 {
  if (!isNumber(index)) return REFUSED_GEO_WIDTH;
  Shape.width = parsedDouble;
  if (!isNumber(index + 1)) return REFUSED_GEO_HEIGHT;
  Shape.height = parsedDouble;
  if (Shape.width < 0 || Shape.height < 0) return REFUSED_GEO_BOX_NEGATIVE;
  Shape.kind = BOX;
  return readShapeUnit(index + 2);
}

/** Parses a vertex count and the vertices. The caller must release `Polygon`, also after a refusal. */
export function readPolygon(index: u32): i32 {
  if (!parse(Args.ptr(index), Args.length(index)) || parsed != <i64>(<i32>parsed))
    return REFUSED_GEO_VERTEX_COUNT;
  if (parsed < 3 || parsed > <i64>((Args.count() - index - 1) / 2)) return REFUSED_GEO_VERTICES_MISSING;
  const count = <u32>parsed;
  if (!Polygon.allocate(count)) return REFUSED_OUT_OF_MEMORY;
  for (let i: u32 = 0; i < count; i++) {
    const refused = readCoordinates(index + 1 + i * 2);
    if (refused < 0) return refused;
    Polygon.setVertex(i, parsedLongitude, parsedLatitude);
  }
  Polygon.close();
  Shape.kind = POLYGON;
  Shape.longitude = Polygon.centreLongitude;
  Shape.latitude = Polygon.centreLatitude;
  return 0;
}

function readShapeUnit(index: u32): i32 {
  const refused = readUnit(index);
  Shape.unit = unit;
  return refused;
}
