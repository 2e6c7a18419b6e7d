// The RDB form of a top-k sketch, which is RedisBloom's: the fields of `Head`, then `k` names with their final NUL. A
// vacant position has an empty name too, so only the fingerprint identifies the empty item.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { alloc } from "../../heap/heap";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { refuse } from "../../wire/refusal";
import { allocZeroed } from "../size";
import { Sketch, createName, fingerprintOf, isWithinLimits } from "./sketch";

const EMPTY_NAME: usize = memory.data(1);

enum Head {
  K,
  Width,
  Depth,
  Decay,
  Buckets,
  Leaders,
  End,
}

export function saveField(sketch: Sketch): void {
  const field = <Head>Field.index;
  const position = <u32>(field - Head.End);
  if (field == Head.K) Field.setInteger(sketch.k);
  else if (field == Head.Width) Field.setInteger(sketch.width);
  else if (field == Head.Depth) Field.setInteger(sketch.depth);
  else if (field == Head.Decay) Field.setDouble(sketch.decay);
  else if (field == Head.Buckets) Field.setText(sketch.buckets, sketch.bucketBytes());
  else if (field == Head.Leaders) Field.setText(sketch.leaders, sketch.leaderBytes());
  else if (position == sketch.k) Field.setEnd();
  else if (sketch.name(position) == 0) Field.setText(EMPTY_NAME, 1);
  else Field.setText(sketch.name(position), sketch.leader(position).length + 1);
}

export function loadField(sketch: Sketch): i32 {
  const field = <Head>Field.index;
  if (field < Head.Decay) {
    if (field == Head.K) sketch.k = <u32>Field.integer;
    else if (field == Head.Width) sketch.width = <u32>Field.integer;
    else sketch.depth = <u32>Field.integer;
    return Field.isInteger() && Field.integer - 1 < u32.MAX_VALUE ? 0 : RDB_PAYLOAD_DAMAGED;
  }
  if (field == Head.Decay) {
    sketch.decay = Field.double;
    if (!Field.isDouble() || !(sketch.decay > 0 && sketch.decay <= 1)) return RDB_PAYLOAD_DAMAGED;
    if (isWithinLimits(sketch.k, sketch.width, sketch.depth)) return 0;
    return refuse("a top-k sketch of more than 1000000 items, 2 GiB or 4096 rows");
  }
  if (field < Head.End) return loadBlock(sketch, field == Head.Buckets);
  const position = <u32>(field - Head.End);
  if (position < sketch.k) return loadName(sketch, position);
  return Field.isEnd() ? 0 : RDB_PAYLOAD_DAMAGED;
}

function loadBlock(sketch: Sketch, isBuckets: bool): i32 {
  const bytes = isBuckets ? sketch.bucketBytes() : sketch.leaderBytes();
  if (!Field.isText() || Field.textLength != bytes) return RDB_PAYLOAD_DAMAGED;
  const block = alloc(bytes);
  if (block == 0) return REFUSED_OUT_OF_MEMORY;
  memory.copy(block, Field.text, bytes);
  if (isBuckets) {
    sketch.buckets = block;
    return 0;
  }
  sketch.leaders = block;
  sketch.names = allocZeroed(sketch.k * sizeof<usize>());
  return sketch.names == 0 ? REFUSED_OUT_OF_MEMORY : 0;
}

/** RedisBloom cuts a name at its first NUL, so a name may be shorter than its leader declares. */
function loadName(sketch: Sketch, position: u32): i32 {
  const leader = sketch.leader(position);
  const length = Field.textLength - 1;
  if (!Field.isText() || Field.textLength == 0 || length > leader.length) return RDB_PAYLOAD_DAMAGED;
  if (load<u8>(Field.text + length) != 0) return RDB_PAYLOAD_DAMAGED;
  leader.length = length;
  leader.unused = 0;
  if (position > 0) leader.draws = 0;
  if (length == 0 && leader.fingerprint != fingerprintOf(EMPTY_NAME, 0)) return 0;
  const name = createName(Field.text, length);
  store<usize>(sketch.nameCell(position), name);
  sketch.nameBytes += length;
  return name == 0 ? REFUSED_OUT_OF_MEMORY : 0;
}
