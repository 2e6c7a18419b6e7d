// Runs the requests of a scanned series (scan.ts), until one of them needs more from the host than counting and
// propagating it verbatim. The host completes the last request like any other.
import {
  RECORDED,
  SERIES_REPLY_AT,
  SERIES_SLOT,
  SERIES_STATUS,
  STATE_ARGV,
  STATE_EVENT_COUNT,
  STATE_LACKED_RUN,
  STATE_SERIES_MAX_REPLY_BYTES,
  STATE_SERIES_MAX_USED_BYTES,
  STATE_SLOT,
  STATE_WRITE_KIND,
} from "../abi";
import { runChecked } from "../env";
import { usedBytes } from "../heap/heap";
import { modificationCount } from "../keyspace/events";
import { setKnownHash } from "../keyspace/slottable";
import { Args } from "../wire/args";
import { Reply } from "../wire/reply";
import { runCommand } from "../wire/run";
import { Series } from "./scan";

/**
 * Runs at least one and at most `count` requests, and returns their number. The last one stays the current request.
 * @param command index of the command in the function table
 * @param isLogged true if the host needs the record of a rewritten request
 */
export function runSeries(command: u32, count: u32, isLogged: bool): u32 {
  const pages = memory.size();
  const writeKind = load<u32>(STATE_WRITE_KIND);
  let done: u32 = 0;
  while (done < count) {
    store<u32>(STATE_WRITE_KIND, writeKind); // a command may have changed it
    const status = runRequest(command, done++);
    if (status < 0 || (status >= RECORDED && isLogged) || load<u32>(STATE_EVENT_COUNT) != 0) break;
    // Growth can take the node near its memory ceiling, where the host admits each request.
    if (memory.size() != pages || usedBytes() > load<f64>(STATE_SERIES_MAX_USED_BYTES)) break;
    if (<f64>Reply.written() > load<f64>(STATE_SERIES_MAX_REPLY_BYTES)) break;
  }
  setKnownHash(0, 0, 0);
  return done;
}

function runRequest(command: u32, index: u32): i32 {
  const record = Series.record(index);
  const from = Series.argv(index);
  const to: usize = load<u32>(STATE_ARGV);
  for (let at: u32 = 0, end = Args.count() << 3; at < end; at += 8) store<u64>(to + at, load<u64>(from + at));
  store<u32>(STATE_SLOT, load<u32>(record, SERIES_SLOT));
  store<u32>(STATE_LACKED_RUN, 0);
  setKnownHash(Args.ptr(1), Args.length(1), Series.hash(index));
  store<u32>(record, Reply.written(), SERIES_REPLY_AT);
  const status = ASC_NO_ASSERT ? runCommand(command) : runWithChecks(command);
  store<i32>(record, status, SERIES_STATUS);
  return status;
}

function runWithChecks(command: u32): i32 {
  const modifications = modificationCount();
  const status = runChecked(command);
  assert(
    status > 0 || modificationCount() == modifications,
    "a command modified a key without reporting a change",
  );
  return status;
}
