// The checks that the TOPK commands share.
import { REFUSED_WRONG_TYPE } from "../../../abi";
import { recordOf } from "../../../kinds/extended";
import { Cause, refuse } from "../../../wire/refusal";
import { Reply } from "../../../wire/reply";
import { Sketch } from "../sketch";
import { TOP_K } from "../value";

/** Bounds the time of a request. Each of its items may visit the whole heap and every row. */
const MAX_VISITS: u64 = 1 << 29;

/** Returns 0 if the entry is a sketch that can handle `items` items in one request, or else a refusal. */
export function checkSketch(entry: usize, items: u32 = 0): i32 {
  if (entry == 0) return refuse("TopK: key does not exist");
  if (!TOP_K.isKindOf(entry)) return REFUSED_WRONG_TYPE;
  const sketch = recordOf<Sketch>(entry);
  if (<u64>items * (sketch.k + sketch.depth) <= MAX_VISITS) return 0;
  return refuse("TopK: too many items for a sketch of this size, send fewer per command", Cause.Size);
}

/** Like `Reply.reserve`, for a size that may exceed 32 bits. */
export function reserveLongReply(bytes: u64): bool {
  return bytes <= <u64>i32.MAX_VALUE && Reply.reserve(<u32>bytes);
}
