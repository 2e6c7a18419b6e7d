// A merging t-digest (Dunning and Ertl). Its first nodes are the centroids, sorted by mean. The other nodes are the
// buffer, in the order of their addition. A compression merges the buffer into the centroids.
import { alloc } from "../../heap/heap";
import { NODE_BYTES, Node, Nodes } from "./nodes";

// The limits are the same on every node. docs/developers/sketches.md lists them.
export const MAX_COMPRESSION: i64 = 100000;
/** 2^52. Up to this weight, a double represents halves exactly. */
export const MAX_WEIGHT: f64 = 4503599627370496;
/** 2^31. From this weight on, the RDB form (rdb.ts) cannot describe a buffer, so every write ends with a compression. */
export const BUFFERED_WEIGHT_LIMIT: f64 = 2147483648;

export function capacityFor(compression: i32): i32 {
  return 6 * compression + 10;
}

@unmanaged
export class Digest {
  minimum: f64;
  maximum: f64;
  /** The number of observations. */
  weight: f64;
  compressions: u64;
  compression: i32;
  /** The number of nodes, including the buffer. Always below the capacity. */
  count: i32;
  centroidCount: i32;
  /** 0 only while the value is being built. */
  block: usize;
  /** The number of nodes after `count` that contain the result of a compression, or 0. Not part of the state. */
  cachedCount: i32;

  /** Makes the record an empty digest with a new block. Returns false if out of memory. */
  init(compression: i32): bool {
    this.compression = compression;
    this.reset();
    this.block = alloc(this.capacity() * NODE_BYTES);
    return this.block != 0;
  }

  reset(): void {
    this.minimum = f64.MAX_VALUE;
    this.maximum = -f64.MAX_VALUE;
    this.weight = 0;
    this.compressions = 0;
    this.count = this.centroidCount = this.cachedCount = 0;
  }

  @inline capacity(): i32 {
    return capacityFor(this.compression);
  }

  @inline nodes(): Nodes {
    return changetype<Nodes>(this.block);
  }

  @inline at(index: i32): Node {
    return this.nodes().at(index);
  }

  /** Returns the total weight of the nodes from `first` on. */
  weightFrom(first: i32): f64 {
    let weight: f64 = 0;
    for (let i = first; i < this.count; i++) weight += this.at(i).weight;
    return weight;
  }

  /** Call `endWrite` after the last addition. */
  add(mean: f64, weight: f64): void {
    if (this.count + 1 >= this.capacity()) this.compress();
    if (mean < this.minimum) this.minimum = mean;
    if (mean > this.maximum) this.maximum = mean;
    this.cachedCount = 0;
    const node = this.at(this.count++);
    node.mean = mean;
    node.weight = weight;
    this.weight += weight;
  }

  /** Adds the centroids of another digest. As in RedisBloom, this compresses both digests first. */
  absorb(source: Digest): void {
    this.compress();
    source.compress();
    for (let i = 0; i < source.count; i++) this.add(source.at(i).mean, source.at(i).weight);
  }

  endWrite(): void {
    if (this.weight >= BUFFERED_WEIGHT_LIMIT) this.compress();
  }

  /** As in RedisBloom, a single observation stays in the buffer. */
  isCompressible(): bool {
    return (this.count > this.centroidCount || this.count + 1 >= this.capacity()) && this.weight > 1;
  }

  compress(): void {
    if (!this.isCompressible()) return;
    this.nodes().sort(this.count);
    let compression = <f64>this.compression;
    // With extreme weights, one pass may leave no room for a buffer.
    do {
      this.mergeNeighbours(compression);
      compression /= 2;
    } while (this.count + 1 >= this.capacity());
    this.centroidCount = this.count;
    this.cachedCount = 0;
    this.compressions++;
    this.sumWeights();
  }

  /** Sets `weightBefore` of every node. */
  sumWeights(): void {
    let before: f64 = 0;
    for (let i = 0; i < this.count; i++) {
      this.at(i).weightBefore = before;
      before += this.at(i).weight;
    }
  }

  /** The size limit of a centroid at the quantile q is proportional to q(1 - q), so the outermost nodes never merge. */
  private mergeNeighbours(compression: f64): void {
    const total = this.weight;
    const scale = compression / (2 * Math.PI * total * Math.log(total));
    let last = 0;
    let before: f64 = 0;
    for (let i = 1; i < this.count; i++) {
      const centroid = this.at(last);
      const next = this.at(i);
      const weight = centroid.weight + next.weight;
      const start = before / total;
      const end = (before + weight) / total;
      if (weight * scale <= min(start * (1 - start), end * (1 - end))) {
        centroid.mean = interpolate(centroid.mean, next.mean, next.weight, weight);
        centroid.weight = weight;
      } else {
        before += centroid.weight;
        this.nodes().swap(++last, i);
      }
    }
    this.count = last + 1;
  }
}

/** Returns the point at `part / whole` of the way from `low` to `high`. Finite ends give a finite result. */
export function interpolate(low: f64, high: f64, part: f64, whole: f64): f64 {
  const point = low + ((high - low) * part) / whole;
  return min(high, isFinite(point) ? point : low * (1 - part / whole) + high * (part / whole));
}
