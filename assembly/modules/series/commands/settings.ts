// Creates a series and changes its settings, for the handlers of TS.CREATE and TS.ALTER. They parse the options.
import { STATE_DB } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { placeIn } from "../../../keyspace/access";
import { dispose } from "../../../keyspace/lazyfree";
import { recordOf } from "../../../kinds/extended";
import { Block } from "../block";
import { unshare } from "../edit";
import { Head } from "../head";
import { Samples } from "../samples";
import { Policy, Series } from "../series";
import { SERIES } from "../value";

/** `ts-duplicate-policy`, for a loaded series that has no policy of its own. */
export let defaultPolicy: Policy = Policy.Refuse;

export function seriesSetDefaultPolicy(policy: Policy): void {
  defaultPolicy = policy;
}

/**
 * Adds an empty series under a key that is free. Returns its entry, or 0 if out of memory. `seriesConfigure` must follow.
 * @param labels texts (head.ts)
 */
export function seriesCreate(
  key: usize,
  keyLength: u32,
  labels: usize,
  labelBytes: u32,
  isPlain: bool,
): usize {
  const entry = SERIES.createEntry(key, keyLength);
  if (entry == 0) return 0;
  const series = recordOf<Series>(entry);
  series.isPlain = isPlain;
  series.samples = changetype<Samples>(Block.create(Samples.bytesFor(1)));
  series.head = changetype<Head>(Head.create(key, keyLength, labels, labelBytes));
  const isBuilt = changetype<usize>(series.samples) != 0 && changetype<usize>(series.head) != 0;
  if (isBuilt && placeIn(load<u32>(STATE_DB), entry)) return entry;
  dispose(entry);
  return 0;
}

/** A negative number leaves its setting as it is. Returns 1 or REFUSED_OUT_OF_MEMORY, which a new series never gets. */
export function seriesConfigure(
  entry: usize,
  retention: i64,
  chunkBytes: i32,
  policy: i32,
  ignoredTime: i64,
  ignoredValue: f64,
  labels: usize,
  labelBytes: i32,
): i32 {
  const series = recordOf<Series>(entry);
  if (!unshare(series)) return REFUSED_OUT_OF_MEMORY;
  if (labelBytes >= 0) {
    const head = Head.create(series.head.key().ptr(), series.head.key().length, labels, labelBytes);
    if (head == null) return REFUSED_OUT_OF_MEMORY;
    series.head.free();
    series.head = head;
  }
  if (retention >= 0) setRetention(series, retention);
  if (chunkBytes >= 0) series.chunkBytes = chunkBytes;
  if (policy >= 0) series.policy = <u8>policy;
  if (ignoredTime >= 0) series.ignoredTime = ignoredTime;
  if (ignoredValue >= 0) series.ignoredValue = ignoredValue;
  return 1;
}

function setRetention(series: Series, retention: u64): void {
  // A longer retention hides that an open bucket has lost samples. Its rule must then act like a loaded one.
  for (let rule = series.rules; rule != null; rule = rule!.next)
    if (rule.start < series.samples.minTime()) rule.isComplete = false;
  series.samples.retention = retention;
}
