// RANGE and RADIUS nodes: finds the runs of cells in a field's tree that can match, and tests a document's values.
import {
  MAX_LATITUDE,
  MAX_LONGITUDE,
  MAX_STEP,
  cellOf,
  decodeScore,
  decodedLatitude,
  decodedLongitude,
} from "../../geo/cells";
import { EARTH_RADIUS_M, degrees, distance, radians } from "../../geo/distance";
import { Scratch } from "../../heap/scratch";
import { searchScore } from "../../tree/search";
import { Node, RadiusNode, RangeNode } from "./filter";
import { Run } from "./run";

/** Consecutive cells of a tree. */
@unmanaged
export class Span {
  rank: u32;
  count: u32;
}

const SPANS = Scratch.at(memory.data(512, 8), 512);

/** Moves a point on the map's eastern or northern edge into the last cell. In degrees. */
const EDGE: f64 = 1e-9;
/** Widens a bounding box by more than any rounding error. In degrees. */
const MARGIN: f64 = 1e-5;

export function clearSpans(): void {
  SPANS.clear();
}

export function spanOf(node: Node, index: u32): Span {
  return changetype<Span>(SPANS.start + (node.first + index) * offsetof<Span>());
}

/** Returns the number under which an index stores a point: its geohash of 52 bits, as in a sorted set. */
export function geohashOf(x: f64, y: f64): f64 {
  const onMapX = max(-MAX_LONGITUDE, min(x, MAX_LONGITUDE - EDGE));
  const onMapY = max(-MAX_LATITUDE, min(y, MAX_LATITUDE - EDGE));
  return <f64>cellOf(onMapX, onMapY, MAX_STEP, MAX_LATITUDE);
}

export function isInCircle(node: RadiusNode, geohash: f64): bool {
  decodeScore(geohash);
  return distance(node.longitude, node.latitude, decodedLongitude, decodedLatitude) <= node.meters;
}

/** Finds the span of a range. Returns its number of cells. */
export function coverRange(run: Run, node: RangeNode): u32 {
  if (!(node.min <= node.max)) return 0;
  return addSpan(run, node, node.min, node.isMinExcluded != 0, node.max, node.isMaxExcluded != 0);
}

/** Finds the spans of the grid cells that a circle's bounding box touches. Returns their number of tree cells. */
export function coverCircle(run: Run, node: RadiusNode): u32 {
  const up = degrees(node.meters / EARTH_RADIUS_M) + MARGIN;
  if (!(up > 0) || !isFinite(node.longitude + node.latitude)) return 0;
  const hasPole = abs(node.latitude) + up >= 90;
  const sine = hasPole ? 1 : Math.sin(radians(up)) / Math.cos(radians(node.latitude));
  const right = sine >= 1 ? MAX_LONGITUDE : degrees(Math.asin(sine)) + MARGIN;
  // The finest grid on which the box is at most four cells wide and high.
  let step = MAX_STEP;
  while (step > 0 && max(right / MAX_LONGITUDE, up / MAX_LATITUDE) * <f64>(1 << step) > 4) step--;
  const parts = <f64>(1 << step);
  const width = (2 * MAX_LONGITUDE) / parts;
  const height = (2 * MAX_LATITUDE) / parts;
  const west = floor((node.longitude - right + MAX_LONGITUDE) / width);
  const columns = <u32>min(floor((node.longitude + right + MAX_LONGITUDE) / width) - west + 1, parts);
  const south = max(floor((node.latitude - up + MAX_LATITUDE) / height), 0);
  const north = min(floor((node.latitude + up + MAX_LATITUDE) / height), parts - 1);
  const geohashes = <f64>((<u64>1) << (2 * (MAX_STEP - step)));
  let cells: u32 = 0;
  for (let row = south; row <= north; row++) {
    for (let i: u32 = 0; i < columns; i++) {
      const column = (<i32>west + i) & ((1 << step) - 1); // wraps at the antimeridian
      const x = (<f64>column + 0.5) * width - MAX_LONGITUDE;
      const first = <f64>cellOf(x, (row + 0.5) * height - MAX_LATITUDE, step, MAX_LATITUDE) * geohashes;
      cells += addSpan(run, node, first, false, first + geohashes, true);
    }
  }
  return cells;
}

function addSpan(run: Run, node: Node, low: f64, isLowExcluded: bool, high: f64, isHighExcluded: bool): u32 {
  const tree = run.index.field(node.field).tree();
  const rank = searchScore(tree, low, isLowExcluded);
  const end = searchScore(tree, high, !isHighExcluded);
  if (node.count == 0) node.first = SPANS.length / offsetof<Span>();
  if (!run.spend(16) || end <= rank || run.extend(SPANS, offsetof<Span>()) == 0) return 0;
  const span = spanOf(node, node.count++);
  span.rank = rank;
  span.count = end - rank;
  return span.count;
}
