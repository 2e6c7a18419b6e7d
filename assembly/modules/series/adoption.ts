// Checks the untrusted data of a loaded chunk, and adds the chunk to its series. All samples are decoded, but only the
// last one is encoded again, which restores the state of the encoder.
import { REFUSED_OUT_OF_MEMORY } from "../../status";
import { RDB_PAYLOAD_DAMAGED } from "../../rdb/format";
import { Block } from "./block";
import { Chunk, ROOM_BYTES } from "./chunk";
import { BATCH_SAMPLES, Reader } from "./reader";
import { MAX_TIME, Samples } from "./samples";
import { Series } from "./series";

/** A sample has at least two bits, and fewer than this many. */
export const MAX_SAMPLE_BITS: u32 = 160;

/** @param draft has the declared count and used bits. For compressed data, it also has the first sample and the last time. */
export function adoptChunk(series: Series, draft: Chunk, data: usize, length: u32): i32 {
  if (draft.count == 0) return 0;
  const bytes = (draft.usedBits + 7) >> 3;
  if (bytes > length) return RDB_PAYLOAD_DAMAGED;
  if (!makeFreeCell(series)) return REFUSED_OUT_OF_MEMORY;
  const chunk = changetype<Chunk | null>(Block.create(offsetof<Chunk>() + bytes + ROOM_BYTES));
  if (chunk == null) return REFUSED_OUT_OF_MEMORY;
  memory.copy(chunk.data(), data, bytes);
  chunk.isPlain = series.isPlain;
  chunk.count = draft.count;
  chunk.usedBits = draft.usedBits;
  chunk.firstTime = series.isPlain ? load<u64>(data) : draft.firstTime;
  chunk.firstValue = series.isPlain ? load<f64>(data, 8) : draft.firstValue;
  const samples = series.samples;
  const minTime = samples.length == 0 ? 0 : samples.last().time + 1;
  if (!restoreEncoder(chunk, minTime) || !(series.isPlain || chunk.lastTime == draft.lastTime)) {
    chunk.release();
    return RDB_PAYLOAD_DAMAGED;
  }
  samples.push(chunk);
  return 0;
}

function makeFreeCell(series: Series): bool {
  const old = series.samples;
  if (old.hasFreeCell()) return true;
  const block = Block.create(Samples.bytesFor(old.length + (old.length >> 1) + 2));
  if (block == 0) return false;
  series.samples = old.moveTo(block);
  old.release();
  return true;
}

/** Returns false unless the codes fill the used bits exactly, and the times ascend from `minTime`. */
function restoreEncoder(chunk: Chunk, minTime: u64): bool {
  const reader = Reader.shared();
  reader.open(chunk);
  let nextTime = minTime;
  while (reader.count + 1 < chunk.count) {
    // A batch must not read beyond the room at the end of the block.
    const safeCount = max((chunk.usedBits - reader.bit) / MAX_SAMPLE_BITS, 1);
    const count = reader.read(min(min(safeCount, BATCH_SAMPLES), chunk.count - 1 - reader.count));
    if (reader.bit > chunk.usedBits) return false;
    for (let i: u32 = 0; i < count; i++) {
      const sample = reader.sample(i);
      if (sample.time < nextTime || sample.time > MAX_TIME) return false;
      nextTime = sample.time + 1;
      chunk.numbers += u32(!isNaN(sample.value));
    }
  }
  if (reader.trailing >= 64) return false;
  const endBit = reader.bit;
  chunk.lastTime = reader.time;
  chunk.lastValue = reinterpret<f64>(reader.valueBits);
  chunk.lastStep = reader.step;
  chunk.leading = <u8>(64 - reader.length - reader.trailing);
  chunk.trailing = <u8>reader.trailing;
  reader.read(1);
  const last = reader.sample(0);
  if (reader.bit != chunk.usedBits || last.time < nextTime || last.time > MAX_TIME) return false;
  chunk.truncate(endBit);
  chunk.count--;
  chunk.append(last.time, last.value);
  return true;
}
