// The errors that all TDIGEST commands share.
import { REFUSED_WRONG_TYPE } from "../../../status";
import { Cause, Refusal } from "../../../wire/refusal";
import { T_DIGEST } from "../value";

export function isDigest(entry: usize): bool {
  return entry != 0 && T_DIGEST.isKindOf(entry);
}

export function refuseWith(reason: string, cause: Cause = Cause.Request): i32 {
  return Refusal.begin("ERR T-Digest: ", cause).text(reason).status();
}

/** Returns the refusal of a missing key, or of a key of another type. */
export function refuseKey(entry: usize): i32 {
  return entry == 0 ? refuseWith("key does not exist") : REFUSED_WRONG_TYPE;
}
