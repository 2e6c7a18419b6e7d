// The errors of the time series commands that run in the engine. The texts are those of RedisTimeSeries.
import { refuse } from "../../../wire/refusal";

export const INVALID_VALUE = "ERR TSDB: invalid value";
export const NOT_A_SERIES = "ERR TSDB: the key is not a TSDB key";
export const EXPIRED_TIME = "ERR TSDB: Timestamp is older than retention";
export const EXPIRED_BUCKET =
  "ERR TSDB: When a series has compactions, deleting samples or compaction buckets beyond the series retention period is not possible";
export const INEXACT_BUCKET =
  "ERR TSDB: a compaction rule cannot apply this change, because samples that its bucket needs may have expired: give the series a longer retention for its future buckets";
export const DUPLICATE =
  "ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode, or either current or new value is NaN and DUPLICATE_POLICY is MAX/MIN/SUM";
export const CROSS_SLOT_RULE =
  "ERR TSDB: a rule of this series has its destination in another slot: remove it with TS.DELETERULE, and use keys with one hash tag";

/** Returns the refusal of a missing key, or of a key of another type. */
export function refuseKey(entry: usize): i32 {
  return refuse(
    entry == 0
      ? "ERR TSDB: the key does not exist"
      : "ERR WRONGTYPE Operation against a key holding the wrong kind of value",
  );
}
