// Sizes the temporary open-addressing tables that detect duplicates.

/** Returns a table capacity, a power of two, at which `count` elements fill at most half of the table. */
export function tableCapacityFor(count: u32): u32 {
  return (<u32>1) << (33 - clz(count));
}
