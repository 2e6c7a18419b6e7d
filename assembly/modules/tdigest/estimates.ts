// Estimates from a compressed t-digest. The distribution is linear between the centres of two centroids, but a
// centroid of weight 1 is an exact observation. Without centroids, every estimate is NaN.
import { Digest, interpolate } from "./digest";
import { Node } from "./nodes";

/** Returns the value below which the fraction `quantile` of the observations lies. */
export function valueAt(digest: Digest, quantile: f64): f64 {
  if (digest.centroidCount == 0) return NaN;
  const rank = quantile * digest.weight;
  if (rank > digest.weight - 1) return digest.maximum;
  const next = countCentresUpTo(digest, rank);
  if (next == 0) return digest.minimum;
  if (next == digest.centroidCount) return digest.maximum;
  const left = digest.at(next - 1);
  const right = digest.at(next);
  const start = slopeStart(left);
  const end = slopeEnd(right);
  if (rank < start) return left.mean;
  return rank >= end ? right.mean : interpolate(left.mean, right.mean, rank - start, end - start);
}

/** Returns the fraction of the observations that are below `value`, plus half of those that equal it. */
export function fractionBelow(digest: Digest, value: f64): f64 {
  const count = digest.centroidCount;
  if (count == 0) return NaN;
  if (value < digest.minimum) return 0;
  if (value > digest.maximum) return 1;
  const next = countMeansBelow(digest, value, false);
  if (next == count || (next == count - 1 && digest.at(next).mean == value)) return 1 - 0.5 / digest.weight;
  const right = digest.at(next);
  if (right.mean == value) {
    const above = countMeansBelow(digest, value, true);
    const end = above == count ? digest.weight : digest.at(above).weightBefore;
    return (right.weightBefore + end) / 2 / digest.weight;
  }
  if (next == 0) return 0.5 / digest.weight;
  const left = digest.at(next - 1);
  // The difference of two halves cannot overflow.
  const scale = isFinite(right.mean - left.mean) ? 1.0 : 0.5;
  const part = value * scale - left.mean * scale;
  const whole = right.mean * scale - left.mean * scale;
  return interpolate(slopeStart(left), slopeEnd(right), part, whole) / digest.weight;
}

/** Returns the mean of the observations between two quantiles. */
export function trimmedMean(digest: Digest, low: f64, high: f64): f64 {
  const start = floor(digest.weight * low);
  const end = ceil(digest.weight * high);
  let sum: f64 = 0;
  for (let i = 0; i < digest.centroidCount; i++) {
    const node = digest.at(i);
    const overlap = min(end, node.weightBefore + node.weight) - max(start, node.weightBefore);
    if (overlap > 0) sum += node.mean * overlap;
  }
  return digest.centroidCount == 0 ? NaN : sum / (end - start);
}

/** Returns the rank at which the values start to rise towards the next centroid. */
function slopeStart(node: Node): f64 {
  return node.weightBefore + (node.weight == 1 ? 1 : node.weight / 2);
}

/** Returns the rank at which the values reach the centroid's mean. */
function slopeEnd(node: Node): f64 {
  return node.weightBefore + (node.weight == 1 ? 0 : node.weight / 2);
}

function countCentresUpTo(digest: Digest, rank: f64): i32 {
  let low = 0;
  for (let high = digest.centroidCount; low < high;) {
    const middle = (low + high) >> 1;
    if (digest.at(middle).weightBefore + digest.at(middle).weight / 2 <= rank) low = middle + 1;
    else high = middle;
  }
  return low;
}

function countMeansBelow(digest: Digest, value: f64, includesEqual: bool): i32 {
  let low = 0;
  for (let high = digest.centroidCount; low < high;) {
    const middle = (low + high) >> 1;
    const mean = digest.at(middle).mean;
    if (mean < value || (includesEqual && mean == value)) low = middle + 1;
    else high = middle;
  }
  return low;
}
