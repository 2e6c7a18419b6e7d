// Checks that a key contains a count-min sketch.
import { REFUSED_WRONG_TYPE } from "../../../status";
import { refuse } from "../../../wire/refusal";
import { COUNT_MIN } from "../value";

export function isSketch(entry: usize): bool {
  return entry != 0 && COUNT_MIN.isKindOf(entry);
}

/** Returns the refusal of a missing key, or of a key of another type. */
export function refuseKey(entry: usize): i32 {
  return entry == 0 ? refuse("CMS: key does not exist") : REFUSED_WRONG_TYPE;
}
