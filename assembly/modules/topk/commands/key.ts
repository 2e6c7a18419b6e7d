// The checks that the TOPK commands share.
import { REFUSED_WRONG_TYPE } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { Reply } from "../../../wire/reply";
import { checkWork, itemBytes } from "../../work";
import { Sketch } from "../sketch";
import { TOP_K } from "../value";

/** The cost of one position of the heap. */
const POSITION_STEPS: u64 = 2;
/** The cost of an item in one row, apart from its bytes. The decay of a large increment draws many numbers. */
const ROW_STEPS: u64 = 64;
const INCREMENT_ROW_STEPS: u64 = 512;

/** Returns 0 if the entry is a sketch, or else a refusal. */
export function checkSketch(entry: usize): i32 {
  if (entry == 0) return refuse("TopK: key does not exist");
  return TOP_K.isKindOf(entry) ? 0 : REFUSED_WRONG_TYPE;
}

/**
 * Like `checkSketch`, for a request with items. Each item may visit the whole heap, and each row hashes the item.
 * @param stride 2 if each item has an increment, or else 1
 */
export function checkItems(entry: usize, stride: u32): i32 {
  const status = checkSketch(entry);
  if (status != 0) return status;
  const sketch = recordOf<Sketch>(entry);
  const itemSteps =
    POSITION_STEPS * sketch.k + (stride == 1 ? ROW_STEPS : INCREMENT_ROW_STEPS) * sketch.depth;
  return checkWork(itemSteps * ((Args.count() - 2) / stride) + itemBytes(stride) * sketch.depth, "TopK:");
}

/** Like `Reply.reserve`, for a size that may exceed 32 bits. */
export function reserveLongReply(bytes: u64): bool {
  return bytes <= <u64>i32.MAX_VALUE && Reply.reserve(<u32>bytes);
}
