// Propagates the string commands that change a HyperLogLog. Their result depends on the value's encoding, and a replica
// or a restarted node with another hll-sparse-max-bytes may have the same registers in the other encoding.
import { RECORDED, REFUSED_OUT_OF_MEMORY } from "../status";
import { Entry } from "../table/entry";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { checkHll } from "./format";
import { MAX_SPARSE_BYTES } from "./sparse";

/** Returns true if PFADD or PFMERGE may have written the value. `entry` may be 0. */
export function isHll(entry: usize): bool {
  return entry != 0 && checkHll(entry) == 0 && Entry.valueLength(entry) <= MAX_SPARSE_BYTES;
}

/**
 * If the request's key is a HyperLogLog, records a SET of its current bytes, followed by the request. The SET changes
 * no register, so the two records need no unit.
 * @returns RECORDED, 0 for any other value, or a REFUSED_ code
 */
export function recordHllBytes(entry: usize): i32 {
  if (!isHll(entry)) return 0;
  Record.begin();
  if (!Record.reserve(RECORD_HEAD * 7 + Args.length(1) + Entry.valueLength(entry)))
    return REFUSED_OUT_OF_MEMORY;
  Record.request(4);
  Record.text("SET");
  Record.bytes(Args.ptr(1), Args.length(1));
  Record.bytes(Entry.value(entry), Entry.valueLength(entry));
  Record.text("KEEPTTL");
  Record.request(Args.count());
  for (let i: u32 = 0; i < Args.count(); i++) {
    if (!Record.reserve(RECORD_HEAD + Args.length(i))) return REFUSED_OUT_OF_MEMORY;
    Record.bytes(Args.ptr(i), Args.length(i));
  }
  return RECORDED;
}
