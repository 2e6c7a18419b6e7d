// Runs requests that the host has decoded ahead and admitted, until one of them needs more from the host than counting
// and logging it. The host completes the last request like any other.
import {
  AHEAD_COMMAND,
  AHEAD_LOG_RECORD,
  AHEAD_STATUS,
  AHEAD_WRITE_KIND,
  STATE_ARGC,
  STATE_ARGV,
  STATE_EVENT_COUNT,
  STATE_FOUND_LARGE,
  STATE_LACKED_RUN,
  STATE_LAST_REPLY_AT,
  STATE_MAX_REPLY_BYTES,
  STATE_MAX_USED_BYTES,
  STATE_RECORD_COUNT,
  STATE_RECORD_LENGTH,
  STATE_RECORD_PTR,
  STATE_SLOT,
  STATE_WRITE_KIND,
  WRITE_NONE,
} from "../abi";
import { RECORDED } from "../status";
import { Bytes } from "../base/bytes";
import { runChecked } from "../env";
import { usedBytes } from "../heap/heap";
import { modificationCount } from "../keyspace/events";
import { setKnownHash } from "../keyspace/slottable";
import { Ahead } from "../wire/lookahead";
import { Reply } from "../wire/reply";
import { runCommand } from "../wire/run";

/** Copies of the records of rewritten requests, because the next command reuses the record buffer. */
const RECORDS_BYTES: u32 = 8192;
const RECORDS: usize = memory.data(RECORDS_BYTES);

/**
 * Runs at least one of the requests in [from, to), and returns the index of the last one that has run.
 * @param isLogged true if the host needs the record of a rewritten request
 */
export function runRequests(from: u32, to: u32, isLogged: bool): u32 {
  const pages = memory.size();
  const argv = load<u32>(STATE_ARGV);
  store<u32>(STATE_FOUND_LARGE, 0);
  let index = from;
  let recordAt = RECORDS;
  for (; ; index++) {
    const status = runRequest(index);
    if (index + 1 == to || status < 0 || load<u32>(STATE_FOUND_LARGE) != 0) break;
    if (load<u32>(STATE_EVENT_COUNT) != 0 || <f64>Reply.written() > load<f64>(STATE_MAX_REPLY_BYTES)) break;
    // Growth can take the node near its memory ceiling, where the host admits each request.
    if (memory.size() != pages || usedBytes() > load<f64>(STATE_MAX_USED_BYTES)) break;
    if (status >= RECORDED && isLogged) recordAt = copyRecord(index, recordAt);
    if (recordAt == 0) break;
  }
  store<u32>(STATE_ARGV, argv);
  store<u32>(STATE_WRITE_KIND, WRITE_NONE);
  setKnownHash(0, 0, 0);
  return index;
}

function runRequest(index: u32): i32 {
  const record = Ahead.record(index);
  const key = Ahead.key(index);
  store<u32>(STATE_ARGV, Ahead.argv(index));
  store<u32>(STATE_ARGC, Ahead.argc(index));
  store<u32>(STATE_SLOT, Ahead.slot(index));
  store<u32>(STATE_WRITE_KIND, load<u32>(record, AHEAD_WRITE_KIND));
  store<u32>(STATE_LACKED_RUN, 0);
  store<u32>(STATE_LAST_REPLY_AT, Reply.written());
  setKnownHash(load<u32>(key), load<u32>(key, 4), Ahead.hash(index));
  const status = runCheckedCommand(load<u32>(record, AHEAD_COMMAND));
  store<i32>(record, status, AHEAD_STATUS);
  return status;
}

/** Returns the address after the copy, or 0 if the host must take the record: several commands may need a unit. */
function copyRecord(index: u32, at: usize): usize {
  const length = load<u32>(STATE_RECORD_LENGTH);
  if (load<u32>(STATE_RECORD_COUNT) != 1 || length + 4 > RECORDS_BYTES - <u32>(at - RECORDS)) return 0;
  store<u32>(Ahead.record(index), <u32>at + 4, AHEAD_LOG_RECORD);
  store<u32>(at, length);
  Bytes.copy(at + 4, load<u32>(STATE_RECORD_PTR), length);
  return at + 4 + length;
}

/** Like `runCommand`. The debug engine adds the checks that surround a call from the host. */
export function runCheckedCommand(command: u32): i32 {
  if (ASC_NO_ASSERT) return runCommand(command);
  const modifications = modificationCount();
  const status = runChecked(command);
  assert(
    status > 0 || modificationCount() == modifications,
    "a command modified a key without reporting a change",
  );
  return status;
}
