// Runs requests that the host has decoded ahead and admitted, until one of them needs more from the host than counting
// and propagating it verbatim. The host completes the last request like any other.
import {
  AHEAD_COMMAND,
  AHEAD_STATUS,
  AHEAD_WRITE_KIND,
  RECORDED,
  STATE_ARGC,
  STATE_ARGV,
  STATE_EVENT_COUNT,
  STATE_LACKED_RUN,
  STATE_LAST_REPLY_AT,
  STATE_MAX_REPLY_BYTES,
  STATE_MAX_USED_BYTES,
  STATE_SLOT,
  STATE_WRITE_KIND,
  WRITE_NONE,
} from "../abi";
import { runChecked } from "../env";
import { usedBytes } from "../heap/heap";
import { modificationCount } from "../keyspace/events";
import { setKnownHash } from "../keyspace/slottable";
import { Ahead } from "../wire/lookahead";
import { Reply } from "../wire/reply";
import { runCommand } from "../wire/run";

/**
 * Runs at least one of the requests in [from, to), and returns the index of the last one that has run.
 * @param isLogged true if the host needs the record of a rewritten request
 */
export function runRequests(from: u32, to: u32, isLogged: bool): u32 {
  const pages = memory.size();
  const argv = load<u32>(STATE_ARGV);
  let index = from;
  for (; ; index++) {
    const status = runRequest(index);
    if (index + 1 == to || status < 0 || (status >= RECORDED && isLogged)) break;
    if (load<u32>(STATE_EVENT_COUNT) != 0 || <f64>Reply.written() > load<f64>(STATE_MAX_REPLY_BYTES)) break;
    // Growth can take the node near its memory ceiling, where the host admits each request.
    if (memory.size() != pages || usedBytes() > load<f64>(STATE_MAX_USED_BYTES)) break;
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
  const command = load<u32>(record, AHEAD_COMMAND);
  const status = ASC_NO_ASSERT ? runCommand(command) : runWithChecks(command);
  store<i32>(record, status, AHEAD_STATUS);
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
