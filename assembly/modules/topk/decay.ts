// The decay of a HeavyKeeper counter. Each occurrence of another item lowers a counter of `count` by one with the
// probability decay^count. The occurrence that empties the counter takes it over, together with all later ones.

/** After this many random decrements, the rest of an increment has its expected effect, in constant time. */
const MAX_DRAWS = 16;

/**
 * Applies `occurrences` of another item to a counter. Returns the remaining count, or the negated count of the other
 * item if it takes the counter over. The result depends only on the arguments.
 */
export function decayed(count: u32, occurrences: u32, decay: f64, seed: u64): i64 {
  let counter = <f64>count;
  let left = <f64>occurrences;
  if (decay == 1) return <i64>(left < counter ? counter - left : counter - left - 1);
  for (let draw = 0; draw < MAX_DRAWS; draw++) {
    if (left == 0) return <i64>counter;
    // The number of failures before the next decrement has a geometric distribution.
    const failures = floor(Math.log(uniform(seed + draw)) / Math.log1p(-Math.pow(decay, counter)));
    if (!(failures < left)) return <i64>counter;
    left -= failures + 1;
    if (--counter == 0) return -(<i64>left) - 1;
  }
  // Emptying a counter takes (decay^-count - 1) / (1 - decay) occurrences on average.
  const rate = -Math.log(decay);
  const needed = Math.expm1(rate * counter) / (1 - decay);
  if (left >= needed) return -(<i64>(left - needed)) - 1;
  return <i64>max(1, min(counter, nearest(Math.log1p((needed - left) * (1 - decay)) / rate)));
}

/** Returns a number between 0 and 1, both excluded, with the mixing function of SplitMix64. */
function uniform(seed: u64): f64 {
  let bits = seed * 0x9e3779b97f4a7c15;
  bits = (bits ^ (bits >> 30)) * 0xbf58476d1ce4e5b9;
  bits = (bits ^ (bits >> 27)) * 0x94d049bb133111eb;
  return (<f64>((bits ^ (bits >> 31)) >> 12) + 0.5) / <f64>((<u64>1) << 52);
}
