// TDIGEST.MIN, TDIGEST.MAX and TDIGEST.INFO, which never compress the digest.
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { recordOf } from "../../../kinds/extended";
import { MAX_LINE_BYTES, Reply, replyInteger, replyMap, replyDouble, replySimple } from "../../../wire/reply";
import { findForRead } from "../../request";
import { Digest } from "../digest";
import { isDigest, refuseKey } from "./key";

const INFO_FIELDS: u32 = 9;
/** TDIGEST.INFO reports RedisBloom's size. MEMORY USAGE has the real size. */
const REPORTED_HEAD_BYTES = 80;
const REPORTED_NODE_BYTES = 16;

/** TDIGEST.MIN key */
export function tdigestMin(): i32 {
  return replyExtreme(false);
}

/** TDIGEST.MAX key */
export function tdigestMax(): i32 {
  return replyExtreme(true);
}

function replyExtreme(isMaximum: bool): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (!isDigest(entry)) return refuseKey(entry);
  const digest = recordOf<Digest>(entry);
  const extreme = isMaximum ? digest.maximum : digest.minimum;
  replyDouble(digest.weight == 0 ? NaN : extreme);
  return 0;
}

/** TDIGEST.INFO key */
export function tdigestInfo(): i32 {
  if (!Reply.reserve((1 + 2 * INFO_FIELDS) * MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const entry = findForRead();
  if (!isDigest(entry)) return refuseKey(entry);
  const digest = recordOf<Digest>(entry);
  const bufferedWeight = <i64>digest.weightFrom(digest.centroidCount);
  replyMap(INFO_FIELDS);
  replyField("Compression", digest.compression);
  replyField("Capacity", digest.capacity());
  replyField("Merged nodes", digest.centroidCount);
  replyField("Unmerged nodes", digest.count - digest.centroidCount);
  replyField("Merged weight", <i64>digest.weight - bufferedWeight);
  replyField("Unmerged weight", bufferedWeight);
  replyField("Observations", <i64>digest.weight);
  replyField("Total compressions", digest.compressions);
  replyField("Memory usage", REPORTED_HEAD_BYTES + REPORTED_NODE_BYTES * digest.capacity());
  return 0;
}

function replyField(name: string, value: i64): void {
  replySimple(name);
  replyInteger(value);
}
