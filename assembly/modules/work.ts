// Bounds the time of one request. The parameters of a filter or sketch multiply the work of each item, so a short
// request could otherwise block the node for minutes. A step is one compared slot or one hashed byte.
import { isReplayed } from "../base/replay";
import { Args } from "../wire/args";
import { Cause, Refusal } from "../wire/refusal";

/** docs/developers/sketches.md lists this limit. */
const MAX_STEPS: u64 = 1 << 30;

/**
 * Returns 0, or a refusal if a request takes too many steps. A replayed request has run on its master, and must run.
 * @param prefix the start of the errors of the command's family
 */
export function checkWork(steps: u64, prefix: string): i32 {
  if (steps <= MAX_STEPS || isReplayed()) return 0;
  const reason = " too many items or bytes for a key with these parameters, send fewer per command";
  return Refusal.begin(prefix, Cause.Size).text(reason).status();
}

/** Returns the total length of the items, which are every `stride`th argument after the key. */
export function itemBytes(stride: u32): u64 {
  let bytes: u64 = 0;
  for (let i: u32 = 2; i < Args.count(); i += stride) bytes += Args.length(i);
  return bytes;
}
