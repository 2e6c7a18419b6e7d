// Great-circle distances by the haversine formula. The Earth's radius and the order of floating-point
// operations match redis-server, so results agree to the last digit.
export const EARTH_RADIUS_M: f64 = 6372797.560856;
const RADIAN: f64 = Math.PI / 180;

export function radians(angle: f64): f64 {
  return angle * RADIAN;
}

export function degrees(angle: f64): f64 {
  return angle / RADIAN;
}

/** Returns the distance in metres between two points given in degrees. */
export function distance(longitude1: f64, latitude1: f64, longitude2: f64, latitude2: f64): f64 {
  const v = Math.sin((radians(longitude2) - radians(longitude1)) / 2);
  if (v == 0) return meridianDistance(latitude1, latitude2);
  const from = radians(latitude1);
  const to = radians(latitude2);
  const u = Math.sin((to - from) / 2);
  const a = u * u + Math.cos(from) * Math.cos(to) * v * v;
  return 2.0 * EARTH_RADIUS_M * Math.asin(sqrt(a));
}

/** Returns the distance in metres between two points with the same longitude. */
export function meridianDistance(latitude1: f64, latitude2: f64): f64 {
  return EARTH_RADIUS_M * abs(radians(latitude2) - radians(latitude1));
}
