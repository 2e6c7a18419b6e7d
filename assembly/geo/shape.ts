// The area of a geospatial search (a circle, a box or a polygon), and the choice of geohash cells that cover
// it.
import {
  Area,
  MAX_STEP,
  MAX_LATITUDE,
  MAX_LONGITUDE,
  cellOf,
  decodeScore,
  decodedLatitude,
  decodedLongitude,
  neighbour,
} from "./cells";
import { EARTH_RADIUS_M, degrees, distance, meridianDistance, radians } from "./distance";
import { Polygon, testPoint } from "./polygon";

export const NO_SHAPE: u32 = 0;
export const CIRCLE: u32 = 1;
export const BOX: u32 = 2;
export const POLYGON: u32 = 3;

/** Half the width of the Mercator map, in metres. */
const MAP_M: f64 = 20037726.37;
/** (east, north) offsets of the centre cell and its eight neighbours, in search order. */
const CELL_OFFSETS: usize = memory.data<i8>([0, 0, 0, 1, 0, -1, 1, 0, -1, 0, 1, 1, -1, 1, 1, -1, -1, -1]);

export abstract class Shape {
  static longitude: f64 = 0;
  static latitude: f64 = 0;
  static kind: u32 = NO_SHAPE;
  /** Dimensions of the shape, in multiples of `unit`. */
  static radius: f64 = 0;
  static width: f64 = 0;
  static height: f64 = 0;
  /** The request's unit of length, in metres. */
  static unit: f64 = 1;
  /** Geohash precision of the search, in bits per axis. */
  static step: u32 = 0;
  /** The cell that contains the centre. */
  static cell: u64 = 0;

  static reset(): void {
    Shape.kind = NO_SHAPE;
    Shape.radius = Shape.width = Shape.height = 0;
    Shape.unit = 1;
  }
}

let isSouthUseless: bool = false;
let isNorthUseless: bool = false;
let isWestUseless: bool = false;
let isEastUseless: bool = false;

/**
 * Returns the distance in metres from the centre to the point that a score encodes, or -1 if the point is
 * outside the shape.
 */
export function distanceWithin(score: f64): f64 {
  decodeScore(score);
  if (Shape.kind == POLYGON)
    return testPoint(decodedLongitude, decodedLatitude) ? distanceTo(decodedLongitude, decodedLatitude) : -1;
  if (Shape.kind == CIRCLE) {
    const metres = distanceTo(decodedLongitude, decodedLatitude);
    return metres > Shape.radius * Shape.unit ? -1 : metres;
  }
  if (meridianDistance(decodedLatitude, Shape.latitude) > (Shape.height * Shape.unit) / 2) return -1;
  if (
    distance(decodedLongitude, decodedLatitude, Shape.longitude, decodedLatitude) >
    (Shape.width * Shape.unit) / 2
  )
    return -1;
  return distanceTo(decodedLongitude, decodedLatitude);
}

function distanceTo(x: f64, y: f64): f64 {
  return distance(Shape.longitude, Shape.latitude, x, y);
}

/**
 * Chooses a precision at which the centre cell and its neighbours cover the shape, and marks the neighbours
 * that need not be searched.
 */
export function coverShape(): void {
  if (Shape.kind == POLYGON) return coverPolygon(Polygon.west, Polygon.east, Polygon.south, Polygon.north);
  const isBox = Shape.kind == BOX;
  const halfHeight = Shape.unit * (isBox ? Shape.height / 2 : Shape.radius);
  const halfWidth = Shape.unit * (isBox ? Shape.width / 2 : Shape.radius);
  const up = degrees(halfHeight / EARTH_RADIUS_M);
  // A degree of longitude is shortest at the shape's edge nearest to a pole, so use that latitude.
  const nearPole = Shape.latitude < 0 ? Shape.latitude - up : Shape.latitude + up;
  const right = degrees(halfWidth / EARTH_RADIUS_M / Math.cos(radians(nearPole)));
  const west = Shape.longitude - right;
  const east = Shape.longitude + right;
  const south = Shape.latitude - up;
  const north = Shape.latitude + up;
  const corner = sqrt((Shape.width / 2) * (Shape.width / 2) + (Shape.height / 2) * (Shape.height / 2));
  choosePrecision((isBox ? corner : Shape.radius) * Shape.unit, west, east, south, north);
  markUselessNeighbours(west, east, south, north);
}

function coverPolygon(west: f64, east: f64, south: f64, north: f64): void {
  const westMetres = max(distanceTo(west, south), distanceTo(west, north));
  const eastMetres = max(distanceTo(east, south), distanceTo(east, north));
  choosePrecision(max(westMetres, eastMetres), west, east, south, north);
  // A wide polygon can have its centre off the map, or its corners close together across the antimeridian or
  // a pole. The chosen cells may then miss a part of the polygon, so search the four quarters of the map.
  const isCentreOnMap = abs(Shape.longitude) < MAX_LONGITUDE && abs(Shape.latitude) < MAX_LATITUDE;
  if (!isCentreOnMap || !isWithinOneCell(west, east, south, north)) {
    Shape.step = 1;
    Shape.cell = 0;
  }
  markUselessNeighbours(west, east, south, north);
}

/** Returns true if no bound is more than one cell away from the centre cell, without wrapping around. */
function isWithinOneCell(west: f64, east: f64, south: f64, north: f64): bool {
  Area.read(Shape.cell, Shape.step);
  return (
    max(Area.west - west, east - Area.east) <= Area.east - Area.west &&
    max(Area.south - south, north - Area.north) <= Area.north - Area.south
  );
}

/** @param metres the distance from the centre to the farthest point of the shape */
function choosePrecision(metres: f64, west: f64, east: f64, south: f64, north: f64): void {
  Shape.step = stepFor(metres);
  setCell();
  if (Shape.step > 1 && !isCovered(west, east, south, north)) {
    Shape.step--;
    setCell();
  }
}

function markUselessNeighbours(west: f64, east: f64, south: f64, north: f64): void {
  Area.read(Shape.cell, Shape.step);
  const isFine = Shape.step >= 2;
  isSouthUseless = isFine && Area.south < south;
  isNorthUseless = isFine && Area.north > north;
  isWestUseless = isFine && Area.west < west;
  isEastUseless = isFine && Area.east > east;
}

function setCell(): void {
  Shape.cell = cellOf(Shape.longitude, Shape.latitude, Shape.step, MAX_LATITUDE);
}

/** Returns true if the neighbours of the centre cell reach the given bounds on all four sides. */
function isCovered(west: f64, east: f64, south: f64, north: f64): bool {
  const cell = Shape.cell;
  const step = Shape.step;
  Area.read(neighbour(cell, step, 0, 1), step);
  if (Area.north < north) return false;
  Area.read(neighbour(cell, step, 0, -1), step);
  if (Area.south > south) return false;
  Area.read(neighbour(cell, step, 1, 0), step);
  if (Area.east < east) return false;
  Area.read(neighbour(cell, step, -1, 0), step);
  return Area.west <= west;
}

function stepFor(metres: f64): u32 {
  if (metres == 0) return MAX_STEP;
  let step: i32 = -1;
  for (let reach = metres; reach < MAP_M; reach *= 2) step++;
  if (abs(Shape.latitude) > 66) step--;
  if (abs(Shape.latitude) > 80) step--;
  return <u32>max(1, min(step, <i32>MAX_STEP));
}

/**
 * Returns the cell at position `index` (0 to 8) of the search order, or NO_CELL if the shape does not reach
 * into it.
 */
export function searchedCell(index: u32): u64 {
  const east = <i32>load<i8>(CELL_OFFSETS + (index << 1));
  const north = <i32>load<i8>(CELL_OFFSETS + (index << 1), 1);
  if ((east < 0 && isWestUseless) || (east > 0 && isEastUseless)) return NO_CELL;
  if ((north < 0 && isSouthUseless) || (north > 0 && isNorthUseless)) return NO_CELL;
  return neighbour(Shape.cell, Shape.step, east, north);
}

export const NO_CELL: u64 = u64.MAX_VALUE;
export const SEARCHED: u32 = 9;
