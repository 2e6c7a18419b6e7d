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
} from "../status";
import { Args, isWord } from "../wire/args";
import { parseDouble, parsedDouble } from "../base/double";
import { parse, parsedInteger } from "../base/integers";
import { findScore, foundScore } from "../zset/zset";
import { decodeScore, isOnMap, decodedLatitude, decodedLongitude } from "./cells";
import { Polygon } from "./polygon";
import { BOX, CIRCLE, POLYGON, Shape } from "./shape";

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

/** Returns the length of a unit in metres, or 0 if the argument is not a unit. */
export function readUnit(index: u32): f64 {
  if (isWord(index, "M")) return 1;
  if (isWord(index, "KM")) return 1000;
  if (isWord(index, "FT")) return 0.3048;
  return isWord(index, "MI") ? 1609.34 : 0;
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
  Shape.longitude = decodedLongitude;
  Shape.latitude = decodedLatitude;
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
  if (!parse(Args.ptr(index), Args.length(index)) || parsedInteger != <i64>(<i32>parsedInteger))
    return REFUSED_GEO_VERTEX_COUNT;
  if (parsedInteger < 3 || parsedInteger > <i64>((Args.count() - index - 1) / 2))
    return REFUSED_GEO_VERTICES_MISSING;
  const count = <u32>parsedInteger;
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
  Shape.unit = readUnit(index);
  return Shape.unit == 0 ? REFUSED_GEO_UNIT : 0;
}
