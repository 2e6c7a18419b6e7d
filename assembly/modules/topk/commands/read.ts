// TOPK.QUERY, TOPK.COUNT, TOPK.LIST and TOPK.INFO.
import { REFUSED_ARITY, REFUSED_OUT_OF_MEMORY } from "../../../status";
import { mergeSort } from "../../../base/sort";
import { allocBuffer } from "../../../heap/buffers";
import { free } from "../../../heap/heap";
import { recordOf } from "../../../kinds/extended";
import { Args, isWord } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import {
  MAX_LINE_BYTES,
  Reply,
  replyArray,
  replyBoolean,
  replyBulk,
  replyInteger,
  replyMap,
  replyDouble,
  replySimple,
} from "../../../wire/reply";
import { findForRead } from "../../request";
import { ABSENT, Sketch, fingerprintOf } from "../sketch";
import { checkItems, checkSketch, reserveLongReply } from "./key";

const INFO_FIELDS: u32 = 4;

/** An item of TOPK.LIST. */
@unmanaged
class Listed {
  position: u32;
  count: u32;

  @inline static at(list: usize, index: u32): Listed {
    return changetype<Listed>(list + index * offsetof<Listed>());
  }

  @inline isAfter(other: Listed): bool {
    return this.count < other.count;
  }
}

/** TOPK.QUERY key item [item ...] */
export function topkQuery(): i32 {
  return replyPerItem(false);
}

/** TOPK.COUNT key item [item ...] */
export function topkCount(): i32 {
  return replyPerItem(true);
}

function replyPerItem(repliesCounts: bool): i32 {
  const entry = findForRead();
  const status = checkItems(entry, 1);
  if (status != 0) return status;
  if (!reserveLongReply(<u64>Args.count() * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const sketch = recordOf<Sketch>(entry);
  replyArray(Args.count() - 2);
  for (let i: u32 = 2; i < Args.count(); i++) {
    const item = Args.ptr(i);
    const length = Args.length(i);
    if (repliesCounts) replyInteger(sketch.estimate(item, length));
    else replyBoolean(sketch.find(item, length, fingerprintOf(item, length)) != ABSENT);
  }
  return 0;
}

/** TOPK.LIST key [WITHCOUNT] */
export function topkList(): i32 {
  if (Args.count() > 3) return REFUSED_ARITY;
  const hasCounts = Args.count() == 3;
  if (hasCounts && !isWord(2, "WITHCOUNT")) return refuse("WITHCOUNT keyword expected");
  const entry = findForRead();
  const status = checkSketch(entry);
  if (status != 0) return status;
  const sketch = recordOf<Sketch>(entry);
  if (!reserveLongReply(<u64>sketch.nameBytes + (1 + 2 * sketch.k) * MAX_LINE_BYTES))
    return REFUSED_OUT_OF_MEMORY;
  const listBytes = sketch.k * offsetof<Listed>();
  const list = allocBuffer(2 * listBytes);
  if (list == 0) return REFUSED_OUT_OF_MEMORY;
  let length: u32 = 0;
  for (let position: u32 = 0; position < sketch.k; position++) {
    const listed = Listed.at(list, length);
    listed.position = position;
    listed.count = sketch.leader(position).count;
    if (listed.count > 0 && sketch.name(position) != 0) length++;
  }
  mergeSort<Listed>(list, list + listBytes, length);
  replyArray(hasCounts ? 2 * length : length);
  for (let i: u32 = 0; i < length; i++) {
    const listed = Listed.at(list, i);
    replyBulk(sketch.name(listed.position), sketch.leader(listed.position).length);
    if (hasCounts) replyInteger(listed.count);
  }
  free(list);
  return 0;
}

/** TOPK.INFO key */
export function topkInfo(): i32 {
  if (!Reply.reserve((1 + 2 * INFO_FIELDS) * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  const status = checkSketch(entry);
  if (status != 0) return status;
  const sketch = recordOf<Sketch>(entry);
  replyMap(INFO_FIELDS);
  replySimple("k");
  replyInteger(sketch.k);
  replySimple("width");
  replyInteger(sketch.width);
  replySimple("depth");
  replyInteger(sketch.depth);
  replySimple("decay");
  replyDouble(sketch.decay);
  return 0;
}
