// Changes the samples of one series, through the undo log (undolog.ts). A function that returns false has run out of
// memory. Rules are applied one level higher (compaction.ts).
import { noteChange } from "../../kinds/extended";
import { Chunk, ROOM_BYTES } from "./chunk";
import { UndoLog } from "./undolog";
import { Reader } from "./reader";
import { MAX_TIME, Samples } from "./samples";
import { Series } from "./series";

/** A smaller CHUNK_SIZE would leave no room for samples after the fields. */
const MIN_CHUNK_BYTES: u32 = 160;

/** Gives the series a list that no query uses. Returns false if out of memory. This needs no undoing. */
export function unshare(series: Series): bool {
  noteChange(series);
  if (!series.samples.isShared()) return true;
  const fork = series.samples.fork();
  if (fork == null) return false;
  series.samples.release();
  series.samples = fork;
  return true;
}

/** Adds a sample, or replaces the value at its time. */
export function putSample(series: Series, time: u64, value: f64): bool {
  if (!beginEdit(series)) return false;
  const samples = series.samples;
  if (samples.length == 0) return startChunk(series, 0, time, value);
  const last = samples.length - 1;
  const index = time >= samples.chunk(last).firstTime ? last : samples.indexOf(time);
  const lastTime = samples.chunk(index).lastTime;
  if (time < lastTime) return rewrite(series, index, time, time, true, value);
  if (time > lastTime && isFull(series, samples.chunk(index)))
    return startChunk(series, index + 1, time, value) && dropExpired(series);
  const chunk = writableChunk(series, index);
  if (chunk == null) return false;
  if (time == lastTime) chunk.replaceLast(value);
  else chunk.append(time, value);
  samples.count += u64(time > lastTime);
  return true;
}

/** Removes the samples from `from` to `to`, inclusive. */
export function removeSamples(series: Series, from: u64, to: u64): bool {
  if (series.samples.length == 0 || from > to) return true;
  if (!beginEdit(series)) return false;
  if (from == 0 && to >= series.samples.keptFrom) series.samples.keptFrom = 0;
  // The later chunks go first, so that the indexes of the earlier ones stay valid.
  const first = series.samples.indexOf(from);
  const last = series.samples.indexOf(to);
  if (!trimChunk(series, last, from, to)) return false;
  return (
    first == last || (removeChunks(series, first + 1, last - first - 1) && trimChunk(series, first, from, to))
  );
}

function beginEdit(series: Series): bool {
  return unshare(series) && UndoLog.saveIn(series.samples, 0, offsetof<Samples>());
}

function limitOf(series: Series): u32 {
  return max(series.chunkBytes, MIN_CHUNK_BYTES);
}

function isFull(series: Series, chunk: Chunk): bool {
  return chunk.neededBytes() > limitOf(series);
}

/** Returns a chunk whose end may change, or null. */
function writableChunk(series: Series, index: u32): Chunk | null {
  const chunk = series.samples.chunk(index);
  if (chunk.isShared() || !chunk.hasRoom()) {
    const grown = withRoom(series, chunk);
    return grown != null && setChunk(series.samples, index, grown) ? grown : null;
  }
  const tail = <u32>offsetof<Chunk>() + (chunk.lastValueAt >> 3);
  const isSaved =
    UndoLog.saveIn(chunk, 0, offsetof<Chunk>()) && UndoLog.saveIn(chunk, tail, chunk.neededBytes() - tail);
  return isSaved ? chunk : null;
}

/** Replaces a chunk by a larger copy. Chunks grow by doubling, so a short series takes little memory. */
function withRoom(series: Series, chunk: Chunk): Chunk | null {
  const needed = chunk.neededBytes();
  const limit = limitOf(series);
  const block = UndoLog.create(
    needed > limit ? needed + (needed >> 3) : min(2 * needed - offsetof<Chunk>(), limit),
  );
  if (block == 0) return null;
  chunk.copyTo(block, needed - ROOM_BYTES + 1);
  return UndoLog.retire(chunk) ? changetype<Chunk>(block) : null;
}

/** Appends to a chunk that is in no list yet, or to a new one if `chunk` is null. Returns the chunk, or null. */
function extend(series: Series, chunk: Chunk | null, time: u64, value: f64): Chunk | null {
  let target = chunk;
  if (target == null) target = changetype<Chunk | null>(UndoLog.create(offsetof<Chunk>() + ROOM_BYTES));
  else if (!target.hasRoom()) target = withRoom(series, target);
  if (target == null) return null;
  target.isPlain = series.isPlain;
  target.append(time, value);
  return target;
}

function startChunk(series: Series, index: u32, time: u64, value: f64): bool {
  const chunk = extend(series, null, time, value);
  return chunk != null && insertChunk(series, index, chunk);
}

function dropExpired(series: Series): bool {
  const samples = series.samples;
  const minTime = samples.minTime();
  const index = samples.indexOf(minTime);
  const count = index + u32(samples.chunk(index).lastTime < minTime);
  if (count > 0) samples.keptFrom = max(samples.keptFrom, samples.chunk(count - 1).lastTime + 1);
  return removeChunks(series, 0, count);
}

function trimChunk(series: Series, index: u32, from: u64, to: u64): bool {
  const chunk = series.samples.chunk(index);
  if (chunk.lastTime < from || chunk.firstTime > to) return true;
  if (chunk.firstTime >= from && chunk.lastTime <= to) return removeChunks(series, index, 1);
  return rewrite(series, index, from, to, false, 0);
}

/**
 * Encodes a chunk again, without its samples from `from` to `to`. If `isInserted`, `value` takes their place, and a
 * later sample must follow. A full chunk is then split in half.
 */
function rewrite(series: Series, index: u32, from: u64, to: u64, isInserted: bool, value: f64): bool {
  const old = series.samples.chunk(index);
  const halfCount = isInserted && isFull(series, old) ? (old.count + 1) >> 1 : u32.MAX_VALUE;
  let insertAt = isInserted ? from : MAX_TIME;
  let firstHalf: Chunk | null = null;
  let chunk: Chunk | null = null;
  const reader = Reader.shared();
  reader.open(old);
  for (let count = reader.read(); count > 0; count = reader.read())
    for (let i: u32 = 0; i < count; i++) {
      const sample = reader.sample(i);
      if (sample.time >= from && sample.time <= to) continue;
      if (sample.time > insertAt) {
        if ((chunk = extend(series, chunk, insertAt, value)) == null) return false;
        insertAt = MAX_TIME;
      }
      if (firstHalf == null && chunk != null && chunk.count >= halfCount) {
        firstHalf = chunk;
        chunk = null;
      }
      if ((chunk = extend(series, chunk, sample.time, sample.value)) == null) return false;
    }
  series.samples.count += <u64>chunk!.count - old.count;
  if (!setChunk(series.samples, index, chunk!) || !UndoLog.retire(old)) return false;
  return firstHalf == null || insertChunk(series, index, firstHalf);
}

function setChunk(samples: Samples, index: u32, chunk: Chunk): bool {
  if (!UndoLog.saveIn(samples, samples.cell(index) - samples.address(), sizeof<usize>())) return false;
  store<Chunk>(samples.cell(index), chunk);
  return true;
}

function insertChunk(series: Series, index: u32, chunk: Chunk): bool {
  const isInPlace = index == series.samples.length || UndoLog.isNew(series.samples);
  if (!(isInPlace && series.samples.hasFreeCell()) && !renewList(series)) return false;
  const samples = series.samples;
  memory.copy(samples.cell(index + 1), samples.cell(index), (samples.length++ - index) << 2);
  samples.count += chunk.count;
  return setChunk(samples, index, chunk);
}

function removeChunks(series: Series, index: u32, count: u32): bool {
  if (count == 0) return true;
  const later = series.samples.length - index - count;
  if (index > 0 && later > 0 && !UndoLog.isNew(series.samples) && !renewList(series)) return false;
  const samples = series.samples;
  for (let i = index; i < index + count; i++) {
    samples.count -= samples.chunk(i).count;
    if (!UndoLog.retire(samples.chunk(i))) return false;
  }
  if (index == 0) samples.first += count;
  else memory.copy(samples.cell(index), samples.cell(index + count), later << 2);
  samples.length -= count;
  return true;
}

/** Moves the list to a new block with free cells. The cells of a new block can shift without the undo log. */
function renewList(series: Series): bool {
  const old = series.samples;
  const block = UndoLog.create(Samples.bytesFor(old.length + (old.length >> 1) + 2));
  const field = changetype<usize>(series) + offsetof<Series>("samples");
  if (block == 0 || !UndoLog.save(field, sizeof<usize>())) return false;
  series.samples = old.moveTo(block);
  return UndoLog.retire(old);
}
