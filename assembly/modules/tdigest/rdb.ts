// The RDB form of a t-digest, which is RedisBloom's: the fields of `Head`, then all means, then all weights.
//
// RedisBloom compresses a digest before it saves it, so its form has no buffer. A save must not change the state here,
// or the loaded digest would drift from the original. A digest with a buffer is therefore saved as if every node were
// a centroid, sorted by mean, and the fraction of each weight is a tag:
//
//   (2 * the node's index + 1 if the node is in the buffer) / TAG_SCALE
//
// RedisBloom 8.8 keeps weights as integers. A release that validates them may refuse a tag, so the copy tools remove the
// tags for such a target (src/copy/source/plain-digest.ts).
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Field } from "../../rdb/module/field";
import { refuse } from "../../wire/refusal";
import { Digest, MAX_COMPRESSION, MAX_WEIGHT } from "./digest";

/** 2^22. A tag and a weight below BUFFERED_WEIGHT_LIMIT fill the 53 bits of a double. */
const TAG_SCALE: f64 = 4194304;

enum Head {
  Compression,
  Minimum,
  Maximum,
  Capacity,
  MergedNodes,
  UnmergedNodes,
  Compressions,
  MergedWeight,
  UnmergedWeight,
  End,
}

/** The loader's cursor. */
@unmanaged
export class Progress {
  declaredWeight: f64;
  /** The number of nodes whose tag puts them in the buffer. */
  bufferedCount: i32;
}

export function saveField(digest: Digest): void {
  const field = <Head>Field.index;
  if (field == Head.Compression) Field.setDouble(digest.compression);
  else if (field == Head.Minimum) Field.setDouble(digest.minimum);
  else if (field == Head.Maximum) Field.setDouble(digest.maximum);
  else if (field == Head.Capacity) Field.setInteger(digest.capacity());
  else if (field == Head.MergedNodes) Field.setInteger(digest.count);
  else if (field == Head.UnmergedNodes) Field.setInteger(0);
  else if (field == Head.Compressions) Field.setInteger(digest.compressions);
  else if (field == Head.MergedWeight) Field.setDouble(digest.weight);
  else if (field == Head.UnmergedWeight) Field.setDouble(0);
  else saveNodeField(digest, field - Head.End);
}

function saveNodeField(digest: Digest, position: i32): void {
  const count = digest.count;
  if (position == 2 * count) return Field.setEnd();
  const hasBuffer = count > digest.centroidCount;
  // The links depend only on the state, so two saves of one digest can interleave.
  if (hasBuffer && position == 0) digest.nodes().linkInOrder(count);
  const index = hasBuffer ? digest.at(position % count).link : position % count;
  const tag = hasBuffer ? 2 * index + i32(index >= digest.centroidCount) : 0;
  Field.setDouble(position < count ? digest.at(index).mean : digest.at(index).weight + tag / TAG_SCALE);
}

export function loadField(digest: Digest, progress: Progress): i32 {
  const field = <Head>Field.index;
  if (field == Head.Compression) return loadCompression(digest);
  const isValid =
    field < Head.End ? loadHead(digest, progress, field) : loadNodeField(digest, progress, field - Head.End);
  return isValid ? 0 : RDB_PAYLOAD_DAMAGED;
}

function loadCompression(digest: Digest): i32 {
  const compression = Field.double;
  if (!Field.isDouble() || compression < 1 || compression != floor(compression)) return RDB_PAYLOAD_DAMAGED;
  if (compression > <f64>MAX_COMPRESSION) return refuse("a t-digest with a compression above 100000");
  return digest.init(<i32>compression) ? 0 : REFUSED_OUT_OF_MEMORY;
}

function loadHead(digest: Digest, progress: Progress, field: Head): bool {
  if (field < Head.Capacity || field > Head.Compressions) {
    if (field == Head.Minimum) digest.minimum = Field.double;
    else if (field == Head.Maximum) digest.maximum = Field.double;
    else progress.declaredWeight += Field.double;
    return Field.isDouble() && isFinite(Field.double);
  }
  if (!Field.isInteger()) return false;
  if (field == Head.Capacity) return Field.integer == <u64>digest.capacity();
  if (field == Head.Compressions) {
    digest.compressions = Field.integer;
    return true;
  }
  if (Field.integer >= <u64>(digest.capacity() - digest.count)) return false;
  digest.count += <i32>Field.integer;
  if (field == Head.MergedNodes) digest.centroidCount = digest.count;
  return true;
}

function loadNodeField(digest: Digest, progress: Progress, position: i32): bool {
  const count = digest.count;
  if (position == 0 && Field.isEnd() && count == 1 && digest.centroidCount == 0) {
    // RedisBloom leaves a single observation in the buffer, and so saves no node for it.
    digest.at(0).mean = digest.minimum;
    digest.at(0).weight = digest.weight = 1;
    return finish(digest, progress);
  }
  if (position == 2 * count) return Field.isEnd() && finish(digest, progress);
  if (!Field.isDouble() || !isFinite(Field.double)) return false;
  const node = digest.at(position % count);
  if (position < count) {
    node.mean = Field.double;
    return true;
  }
  node.weight = floor(Field.double);
  const tag = <i32>((Field.double - node.weight) * TAG_SCALE);
  node.link = tag >> 1;
  progress.bufferedCount += tag & 1;
  digest.weight += node.weight;
  return node.weight >= 1 && digest.weight <= MAX_WEIGHT;
}

function finish(digest: Digest, progress: Progress): bool {
  if (digest.weight != progress.declaredWeight) return false;
  if (progress.bufferedCount > 0) {
    if (!digest.nodes().moveToLinks(digest.count)) return false;
    digest.centroidCount = digest.count - progress.bufferedCount;
  }
  digest.sumWeights();
  digest.endWrite();
  return true;
}
