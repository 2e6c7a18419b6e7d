// Geohash encoding of coordinates. At precision `step`, the map is halved `step` times along each axis, which
// gives a grid of cells. A cell's number interleaves the bits of its latitude and longitude indexes, so
// nearby cells usually have similar numbers. A member's sorted-set score is its cell number at the finest
// precision: 26 steps, 52 bits.
//
// Latitudes are limited to ±85.05112878 degrees, the range of the Web Mercator projection.
export const MAX_STEP: u32 = 26;
export const MAX_LONGITUDE: f64 = 180;
export const MAX_LATITUDE: f64 = 85.05112878;

const LATITUDE_BITS: u64 = 0x5555555555555555;
const LONGITUDE_BITS: u64 = 0xaaaaaaaaaaaaaaaa;

/** In degrees. Set by `decodeScore`, and valid until its next call. */
export let decodedLongitude: f64 = 0;
export let decodedLatitude: f64 = 0;

/** Returns true if longitude `x` and latitude `y` are within the supported range. */
export function isOnMap(x: f64, y: f64): bool {
  return abs(x) <= MAX_LONGITUDE && abs(y) <= MAX_LATITUDE;
}

/**
 * Returns the cell that contains longitude `x` and latitude `y`, on a grid that spans latitudes up to
 * ±`maxLatitude`.
 */
export function cellOf(x: f64, y: f64, step: u32, maxLatitude: f64): u64 {
  const parts = <f64>((<u64>1) << step);
  const up = (y + maxLatitude) / (maxLatitude + maxLatitude);
  const right = (x + MAX_LONGITUDE) / (MAX_LONGITUDE + MAX_LONGITUDE);
  return spread(<u32>(up * parts)) | (spread(<u32>(right * parts)) << 1);
}

/**
 * Converts a score to a cell number. Out-of-range scores give the same result as a C cast to an unsigned
 * 64-bit integer on x86.
 */
export function cellOfScore(score: f64): u64 {
  if (abs(score) < 9223372036854775808.0) return <u64>(<i64>score);
  return score > 0 && score < 18446744073709551616.0 ? <u64>score : score > 0 ? 0 : 1 << 63;
}

/** Sets `decodedLongitude` and `decodedLatitude` to the centre of the cell that a score encodes. */
export function decodeScore(score: f64): void {
  Area.read(cellOfScore(score), MAX_STEP);
  decodedLongitude = max(-MAX_LONGITUDE, min(MAX_LONGITUDE, (Area.west + Area.east) / 2));
  decodedLatitude = max(-MAX_LATITUDE, min(MAX_LATITUDE, (Area.south + Area.north) / 2));
}

/** Bounding box, in degrees, of the cell last passed to `read`. */
export abstract class Area {
  static west: f64 = 0;
  static east: f64 = 0;
  static south: f64 = 0;
  static north: f64 = 0;
  static read(cell: u64, step: u32): void {
    const parts = <f64>((<u64>1) << step);
    const up = gather(cell);
    const right = gather(cell >> 1);
    Area.south = -MAX_LATITUDE + (<f64>up / parts) * (MAX_LATITUDE + MAX_LATITUDE);
    Area.north = -MAX_LATITUDE + (<f64>(up + 1) / parts) * (MAX_LATITUDE + MAX_LATITUDE);
    Area.west = -MAX_LONGITUDE + (<f64>right / parts) * (MAX_LONGITUDE + MAX_LONGITUDE);
    Area.east = -MAX_LONGITUDE + (<f64>(right + 1) / parts) * (MAX_LONGITUDE + MAX_LONGITUDE);
  }
}

/**
 * Returns the adjacent cell at offset (`east`, `north`), each from -1 to 1, wrapping around at the edges of
 * the map. A point exactly on the eastern or northern edge has an out-of-range longitude or latitude index
 * (one past the last cell). Such an index is returned unchanged if the offset on its axis is 0.
 */
export function neighbour(cell: u64, step: u32, east: i32, north: i32): u64 {
  const shift = 64 - step * 2;
  const right = LONGITUDE_BITS >> shift;
  const up = LATITUDE_BITS >> shift;
  return (
    (east == 0 ? cell & LONGITUDE_BITS : move(cell, right, up, east)) |
    (north == 0 ? cell & LATITUDE_BITS : move(cell, up, right, north))
  );
}

/**
 * Adds 1 or -1 to one of the two interleaved indexes of a cell. `own` is the bit mask of the index to change,
 * and `others` is the mask of the other index. Adding or subtracting `others` + 1 makes a carry or borrow
 * cross the bit positions of the other index.
 */
function move(cell: u64, own: u64, others: u64, by: i32): u64 {
  return (by > 0 ? (cell & own) + (others + 1) : ((cell & own) | others) - (others + 1)) & own;
}

/** Spreads 32 bits over the even bit positions of a u64. */
function spread(value: u32): u64 {
  let bits: u64 = value;
  bits = (bits | (bits << 16)) & 0x0000ffff0000ffff;
  bits = (bits | (bits << 8)) & 0x00ff00ff00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x3333333333333333;
  return (bits | (bits << 1)) & LATITUDE_BITS;
}

/** Extracts the even bits of a u64. Inverse of `spread`. */
function gather(value: u64): u32 {
  let bits = value & LATITUDE_BITS;
  bits = (bits | (bits >> 1)) & 0x3333333333333333;
  bits = (bits | (bits >> 2)) & 0x0f0f0f0f0f0f0f0f;
  bits = (bits | (bits >> 4)) & 0x00ff00ff00ff00ff;
  bits = (bits | (bits >> 8)) & 0x0000ffff0000ffff;
  return <u32>(bits | (bits >> 16));
}
