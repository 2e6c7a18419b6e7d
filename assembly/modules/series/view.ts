// Gives the host access to a series, by its entry. An entry is valid until the keyspace changes. A view is a reference to
// the samples (samples.ts), and stays as it is until the host releases it.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../../abi";
import { lookupByMode } from "../../keyspace/access";
import { recordOf } from "../../kinds/extended";
import { Block } from "./block";
import { Chunk, ROOM_BYTES, SAMPLE_BYTES } from "./chunk";
import { latestOf } from "./compaction";
import { Text } from "./head";
import { Samples } from "./samples";
import { Series } from "./series";

/** Returns the entry of a series, or 0 if the key is missing or has another type. `mode` is a LOOKUP_ constant. */
export function seriesFind(key: usize, length: u32, mode: u32): usize {
  const entry = lookupByMode(key, length, mode);
  return Series.of(entry) == null ? 0 : entry;
}

/** Returns the texts of the head (head.ts) by reference. */
export function seriesHead(entry: usize): void {
  const head = recordOf<Series>(entry).head;
  store<usize>(STATE_RESULT_PTR, changetype<usize>(head.key()));
  store<u32>(STATE_RESULT_LENGTH, head.bytes);
}

/** Returns the number of samples at or after `time`. */
export function seriesCountFrom(entry: usize, time: u64): f64 {
  return <f64>recordOf<Series>(entry).samples.countFrom(time);
}

/** Returns a key that the series names as its source or a destination, by reference. Returns false after the last. */
export function seriesLinkedKey(entry: usize, index: u32): bool {
  const series = recordOf<Series>(entry);
  let rule = series.rules;
  let left = index;
  for (; rule != null && left > 0; left--) rule = rule.next;
  if (rule != null) return returnText(rule.key());
  return left == 0 && series.source != null && returnText(series.source!.key());
}

function returnText(text: Text): bool {
  store<usize>(STATE_RESULT_PTR, text.ptr());
  store<u32>(STATE_RESULT_LENGTH, text.length);
  return true;
}

/**
 * Returns a view, or 0 if out of memory.
 * @param withLatest true to add the open bucket of the rule that writes to the series
 */
export function seriesView(entry: usize, withLatest: bool): usize {
  const samples = recordOf<Series>(entry).samples;
  const latest = withLatest ? latestOf(recordOf<Series>(entry)) : null;
  if (latest == null) {
    samples.references++;
    return samples.address();
  }
  const chunk = changetype<Chunk | null>(Block.create(offsetof<Chunk>() + ROOM_BYTES));
  if (chunk == null) return 0;
  const view = samples.fork();
  if (view == null) {
    chunk.release();
    return 0;
  }
  chunk.append(latest.time, latest.value);
  view.push(chunk);
  // The open bucket makes no sample expire.
  view.retention = samples.minTime() == 0 ? 0 : latest.time - samples.minTime();
  return view.address();
}

export function seriesRelease(view: usize): void {
  changetype<Samples>(view).releaseChunks();
}

/** Returns the last sample of a view as a row (query.ts), by reference. The result is empty if there is none. */
export function seriesLast(view: usize): void {
  const samples = changetype<Samples>(view);
  store<usize>(STATE_RESULT_PTR, samples.length == 0 ? 0 : changetype<usize>(samples.last()));
  store<u32>(STATE_RESULT_LENGTH, samples.length == 0 ? 0 : SAMPLE_BYTES);
}
