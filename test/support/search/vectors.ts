// Random vectors, and exact distances to compare an index with.
import type { VectorLayout } from "../../../src/engine/search/model.ts";
import type { Random } from "../random.ts";

export type Metric = VectorLayout["metric"];

/** Returns a vector whose components have the standard normal distribution. */
export function normalVector(random: Random, dimensions: number): Float32Array {
  const vector = new Float32Array(dimensions);
  for (let i = 0; i < dimensions; i++)
    vector[i] = Math.sqrt(-2 * Math.log(1 - random.unit())) * Math.cos(2 * Math.PI * random.unit());
  return vector;
}

export interface Clusters {
  readonly dimensions: number;
  readonly count: number;
  /** The standard deviation within a cluster, where that of the centres is 1. */
  readonly spread: number;
}

/** Returns a function that draws vectors from Gaussian clusters of equal size. */
export function clustered(random: Random, { dimensions, count, spread }: Clusters): () => Float32Array {
  const centres = Array.from({ length: count }, () => normalVector(random, dimensions));
  return () => {
    const centre = random.pick(centres);
    return normalVector(random, dimensions).map((noise, i) => centre[i]! + spread * noise);
  };
}

export function dot(a: Float32Array, b: Float32Array): number {
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += a[i]! * b[i]!;
  return sum;
}

/** Returns the distance of two finite vectors in double precision. */
export function exactDistance(metric: Metric, a: Float32Array, b: Float32Array): number {
  if (metric === "IP") return 1 - dot(a, b);
  if (metric === "COSINE") return 1 - dot(a, b) / (Math.sqrt(dot(a, a) * dot(b, b)) || 1);
  let sum = 0;
  for (let i = 0; i < a.length; i++) sum += (a[i]! - b[i]!) ** 2;
  return sum;
}
