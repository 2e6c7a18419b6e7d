// The current element of an iteration over a collection (see `beginElements` in kind.ts).

export abstract class Element {
  /**
   * Address of the list element, set member or hash field. An integer-encoded element is formatted into a
   * temporary buffer, which the next read overwrites.
   */
  static text: usize = 0;
  static textLength: u32 = 0;
  /** The field's value, for a hash. */
  static value: usize = 0;
  static valueLength: u32 = 0;
  /** The field's expiry time (base/fieldtime.ts), for a hash. */
  static expireAtMs: u64 = 0;
  /** The member's score, for a sorted set. */
  static score: f64 = 0;
}
