// The polygon of a BYPOLYGON search. Its edges are straight lines in the plane of longitude and latitude. A
// point is inside if a ray from the point to the east crosses an odd number of edges.
//
// One heap block contains the vertices, and the latitude range of each group of consecutive edges. The ray
// test skips the groups that lie north or south of the point.
//
//   | longitude f64 | latitude f64 | … the first vertex again | south f64 | north f64 | …
import { isReplayed } from "../base/replay";
import { alloc, free } from "../heap/heap";
import { degrees, radians } from "./distance";

const PAIR_BYTES: u32 = 16;
const GROUP_EDGES: u32 = 64;
/**
 * A search may take BASE_STEPS, plus STEPS_PER_POINT for each point that it tests. A step examines one group
 * or one edge. Without this limit, the cost would be the product of two sizes that a client chooses.
 */
const BASE_STEPS: i64 = 1 << 26;
const STEPS_PER_POINT: i64 = 2048;

let vertices: usize = 0;
let groups: usize = 0;
let edgeCount: u32 = 0;
let stepsLeft: i64 = 0;

export abstract class Polygon {
  /** The bounding box, in degrees. */
  static west: f64 = 0;
  static east: f64 = 0;
  static south: f64 = 0;
  static north: f64 = 0;
  /** The mean of the vertices on the sphere. */
  static centreLongitude: f64 = 0;
  static centreLatitude: f64 = 0;

  /** Replaces the polygon with one of `count` unset vertices. Returns false if out of memory. */
  static allocate(count: u32): bool {
    Polygon.release();
    vertices = alloc((count + 1 + count / GROUP_EDGES + 1) * PAIR_BYTES);
    groups = vertices + (count + 1) * PAIR_BYTES;
    edgeCount = count;
    return vertices != 0;
  }

  static release(): void {
    if (vertices != 0) free(vertices);
    vertices = 0;
  }

  static vertexCount(): u32 {
    return edgeCount;
  }

  static setVertex(index: u32, longitude: f64, latitude: f64): void {
    store<f64>(vertices + index * PAIR_BYTES, longitude);
    store<f64>(vertices + index * PAIR_BYTES, latitude, 8);
  }

  /** Prepares the polygon for a search. Call it after all vertices are set. */
  static close(): void {
    Polygon.setVertex(edgeCount, longitudeAt(0), latitudeAt(0));
    findBounds();
    findCentre();
    // A command from the master or the AOF has already succeeded once, and must not fail here.
    stepsLeft = isReplayed() ? i64.MAX_VALUE >> 1 : BASE_STEPS;
  }

  /** True if there is a polygon and its search has exceeded the step limit. */
  @inline static isTooComplex(): bool {
    return vertices != 0 && stepsLeft < 0;
  }
}

/** Tests the point at longitude `x` and latitude `y`, and charges the steps to the search. */
export function testPoint(x: f64, y: f64): bool {
  if (x < Polygon.west || x > Polygon.east || y < Polygon.south || y > Polygon.north) return false;
  let crossings: u32 = 0;
  let steps: u32 = 0;
  for (let first: u32 = 0, group = groups; first < edgeCount; first += GROUP_EDGES, group += PAIR_BYTES) {
    steps++;
    if (y < load<f64>(group) || y > load<f64>(group, 8)) continue;
    const end = min(first + GROUP_EDGES, edgeCount);
    for (let edge = first; edge < end; edge++) crossings += u32(isCrossed(edge, x, y));
    steps += end - first;
  }
  stepsLeft += STEPS_PER_POINT - steps;
  return (crossings & 1) != 0;
}

function isCrossed(edge: u32, x: f64, y: f64): bool {
  const fromY = latitudeAt(edge);
  const toY = latitudeAt(edge + 1);
  if (fromY > y ? toY > y : toY <= y) return false;
  const toX = longitudeAt(edge + 1);
  return x < toX + ((longitudeAt(edge) - toX) * (y - toY)) / (fromY - toY);
}

function longitudeAt(index: u32): f64 {
  return load<f64>(vertices + index * PAIR_BYTES);
}

function latitudeAt(index: u32): f64 {
  return load<f64>(vertices + index * PAIR_BYTES, 8);
}

/** Computes the bounding box and the latitude range of each group. */
function findBounds(): void {
  Polygon.west = Polygon.south = Infinity;
  Polygon.east = Polygon.north = -Infinity;
  for (let first: u32 = 0, group = groups; first < edgeCount; first += GROUP_EDGES, group += PAIR_BYTES) {
    let south: f64 = Infinity;
    let north: f64 = -Infinity;
    for (let i = first; i <= min(first + GROUP_EDGES, edgeCount); i++) {
      south = min(south, latitudeAt(i));
      north = max(north, latitudeAt(i));
      Polygon.west = min(Polygon.west, longitudeAt(i));
      Polygon.east = max(Polygon.east, longitudeAt(i));
    }
    store<f64>(group, south);
    store<f64>(group, north, 8);
    Polygon.south = min(Polygon.south, south);
    Polygon.north = max(Polygon.north, north);
  }
}

/** Adds the vertices as unit vectors, and takes the direction of the sum. */
function findCentre(): void {
  let x: f64 = 0;
  let y: f64 = 0;
  let z: f64 = 0;
  for (let i: u32 = 0; i < edgeCount; i++) {
    const longitude = radians(longitudeAt(i));
    const latitude = radians(latitudeAt(i));
    const axisDistance = Math.cos(latitude);
    x += axisDistance * Math.cos(longitude);
    y += axisDistance * Math.sin(longitude);
    z += Math.sin(latitude);
  }
  Polygon.centreLongitude = degrees(Math.atan2(y, x));
  Polygon.centreLatitude = degrees(Math.atan2(z, sqrt(x * x + y * y)));
}
