// The nodes of a t-digest, in one heap block. A node stands for `weight` observations near `mean`.
//
//   node  | mean f64 | weight f64 | derived, 8 bytes |
//
// The last field is not part of the digest's state. A compressed digest keeps `weightBefore` in it. Otherwise, only
// saving and loading use it, as `link`.

/** A quicksort that has scanned this many times the number of nodes continues as a heapsort. */
const MAX_SCANS: i64 = 64;

@unmanaged
export class Node {
  mean: f64;
  /** A positive integer. */
  weight: f64;
  /** The total weight of the earlier nodes. */
  weightBefore: f64;

  /** The index of another node. It shares its memory with `weightBefore`. */
  @inline get link(): i32 {
    return load<i32>(changetype<usize>(this), offsetof<Node>("weightBefore"));
  }

  @inline set link(index: i32) {
    store<i32>(changetype<usize>(this), index, offsetof<Node>("weightBefore"));
  }
}

export const NODE_BYTES: u32 = offsetof<Node>();

@unmanaged
export class Nodes {
  @inline at(index: i32): Node {
    return changetype<Node>(changetype<usize>(this) + <u32>index * NODE_BYTES);
  }

  /** Swaps two means and their weights. */
  @inline swap(first: i32, second: i32): void {
    const a = changetype<usize>(this.at(first));
    const b = changetype<usize>(this.at(second));
    const kept = v128.load(a);
    v128.store(a, v128.load(b));
    v128.store(b, kept);
  }

  /**
   * Sorts the nodes by mean. The order of equal means decides which nodes merge. A quicksort with the middle node as
   * its pivot gives the order of RedisBloom, and so the same estimates.
   */
  sort(count: i32): void {
    this.quicksort(0, count - 1, MAX_SCANS * count);
  }

  /** Sets the link of node `i` to the index of the node with the `i`th smallest mean. Moves no node. */
  linkInOrder(count: i32): void {
    for (let i = 0; i < count; i++) this.at(i).link = i;
    this.heapsort(0, count, true);
  }

  /** Moves each node to the index in its link. Returns false unless the links are a permutation. */
  moveToLinks(count: i32): bool {
    for (let i = 0; i < count; i++) {
      for (let to = this.at(i).link; to != i; to = this.at(i).link) {
        if (to >= count || this.at(to).link == to) return false;
        this.swap(i, to);
        this.swapLinks(i, to);
      }
    }
    return true;
  }

  /** Returns the rest of the budget, which counts scanned nodes. Only the smaller part takes a recursive call. */
  private quicksort(low: i32, high: i32, budget: i64): i64 {
    while (high - low > 1 && budget > 0) {
      this.swap((low + high) >> 1, high);
      const pivot = this.at(high).mean;
      let split = low;
      // No node of the range is below its left neighbour. Skipping the scan makes a run of equal means linear.
      if (low == 0 || this.at(low - 1).mean != pivot) {
        for (let i = low; i < high; i++) if (this.at(i).mean < pivot) this.swap(split++, i);
        budget -= high - low;
      }
      this.swap(split, high);
      if (split - low < high - split) {
        budget = this.quicksort(low, split - 1, budget);
        low = split + 1;
      } else {
        budget = this.quicksort(split + 1, high, budget);
        high = split - 1;
      }
    }
    if (high - low > 1) this.heapsort(low, high - low + 1, false);
    else if (high > low && this.at(low).mean > this.at(high).mean) this.swap(low, high);
    return budget;
  }

  /** @param byLink true to sort the links instead of the nodes */
  private heapsort(low: i32, count: i32, byLink: bool): void {
    for (let root = (count >> 1) - 1; root >= 0; root--) this.siftDown(low, root, count, byLink);
    for (let last = count - 1; last > 0; last--) {
      this.exchange(low, low + last, byLink);
      this.siftDown(low, 0, last, byLink);
    }
  }

  private siftDown(low: i32, root: i32, count: i32, byLink: bool): void {
    for (let child = 2 * root + 1; child < count; child = 2 * root + 1) {
      if (child + 1 < count && this.key(low + child + 1, byLink) > this.key(low + child, byLink)) child++;
      if (this.key(low + root, byLink) >= this.key(low + child, byLink)) return;
      this.exchange(low + root, low + child, byLink);
      root = child;
    }
  }

  @inline private key(index: i32, byLink: bool): f64 {
    return this.at(byLink ? this.at(index).link : index).mean;
  }

  private exchange(first: i32, second: i32, byLink: bool): void {
    if (byLink) this.swapLinks(first, second);
    else this.swap(first, second);
  }

  private swapLinks(first: i32, second: i32): void {
    const kept = this.at(first).link;
    this.at(first).link = this.at(second).link;
    this.at(second).link = kept;
  }
}
