// The neighbours of one node on one level of an HNSW graph, in no order.
//
//   | count u32 | node u32 | node u32 | … |

/** The largest M. A node has at most 2 × M neighbours on each level. */
export const MAX_M: u32 = 64;
export const MAX_LINKS: u32 = 2 * MAX_M;

@unmanaged
export class Links {
  count: u32;

  /** Returns the address of the node numbers. */
  @inline nodes(): usize {
    return changetype<usize>(this) + offsetof<Links>();
  }

  @inline at(index: u32): u32 {
    return load<u32>(this.nodes() + (index << 2));
  }

  /** Returns `count` if the node is absent. */
  indexOf(node: u32): u32 {
    let index: u32 = 0;
    while (index < this.count && this.at(index) != node) index++;
    return index;
  }

  @inline has(node: u32): bool {
    return this.indexOf(node) < this.count;
  }

  /** Returns the node with the least of the f32 at `distances`, which are in the order of the nodes. */
  nearest(distances: usize): u32 {
    let least: u32 = 0;
    for (let i: u32 = 1; i < this.count; i++)
      if (load<f32>(distances + (i << 2)) < load<f32>(distances + (least << 2))) least = i;
    return this.at(least);
  }

  @inline add(node: u32): void {
    store<u32>(this.nodes() + (this.count++ << 2), node);
  }

  replace(node: u32, replacement: u32): void {
    assert(this.has(node), "a link has no reverse link");
    store<u32>(this.nodes() + (this.indexOf(node) << 2), replacement);
  }

  remove(node: u32): void {
    this.replace(node, this.at(this.count - 1));
    this.count--;
  }
}
