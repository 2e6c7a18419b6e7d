// A query's filter, as the host encodes it (src/engine/search/query.ts): a tree of nodes in prefix order. A node is
// followed by its children, or by the parameters of its kind.
//
//   ALL                       nothing
//   AND, OR, NOT, OPTIONAL    children
//   PHRASE                    one TERMS node per word
//   TERMS                     patterns, any of which may match
//   DOCUMENTS                 ascending ids, as u32
//   RANGE, RADIUS, WITHIN     see the subclasses

@unmanaged
export class Node {
  /** A FILTER_ constant. */
  kind: u16;
  /** AND: its operands must occur in their order. */
  isInOrder: bool;
  /** In a child of OR or OPTIONAL: the result of its last evaluation. */
  isMatch: bool;
  /** The size of the node with everything that follows it. */
  bytes: u32;
  /** A field's number. For TERMS and PHRASE: a mask of TEXT fields. For AND: 0, or 1 more than its slop. */
  field: u32;
  /** Set by plan.ts, like the next two: an upper bound on the number of matches. */
  estimate: u32;
  /** TERMS: its part of the list of terms. RANGE and RADIUS: its part of the list of spans. */
  first: u32;
  count: u32;

  @inline hasSlop(): bool {
    return this.field != 0;
  }

  @inline slop(): u32 {
    return this.field - 1;
  }

  @inline body(): usize {
    return changetype<usize>(this) + offsetof<Node>();
  }

  @inline end(): usize {
    return changetype<usize>(this) + this.bytes;
  }

  @inline child(): Node {
    return changetype<Node>(this.body());
  }

  @inline sibling(): Node {
    return changetype<Node>(this.end());
  }

  /** Returns false for the `sibling` of the last child. */
  @inline contains(child: Node): bool {
    return changetype<usize>(child) < this.end();
  }
}

@unmanaged
export class RangeNode extends Node {
  min: f64;
  max: f64;
  isMinExcluded: u32;
  isMaxExcluded: u32;

  @inline includes(value: f64): bool {
    const isAbove = this.isMinExcluded ? value > this.min : value >= this.min;
    return isAbove && (this.isMaxExcluded ? value < this.max : value <= this.max);
  }
}

@unmanaged
export class RadiusNode extends Node {
  longitude: f64;
  latitude: f64;
  meters: f64;
}

/** The vector follows. */
@unmanaged
export class WithinNode extends Node {
  distance: f32;

  @inline vector(): usize {
    return changetype<usize>(this) + offsetof<WithinNode>();
  }
}

/** The text follows, padded to a multiple of 4 bytes. It starts with its range of the dictionary. */
@unmanaged
export class Pattern {
  weight: f64;
  /** A PATTERN_ constant. */
  kind: u32;
  /** FUZZY: the greatest Levenshtein distance. */
  distance: u32;
  length: u32;

  @inline text(): usize {
    return changetype<usize>(this) + offsetof<Pattern>();
  }

  @inline end(): usize {
    return this.text() + ((this.length + 3) & ~3);
  }
}

export const ALL_FIELDS: u32 = u32.MAX_VALUE;
