// Runs the commands that a script calls directly: from the Lua interpreter (assembly/lua/calls.ts) to the engine, without
// the host. The host states the conditions (src/server/execution/scripting/direct-calls.ts), and later reads a call log
// to count and log the calls. If a call needs more than that, the host completes it at once.
import {
  CALL_CHANGES,
  CALL_ENTRY_BYTES,
  CALL_ID,
  CALL_RECORD_END,
  CALL_RECORD_START,
  CALL_SLOT,
  CALLS_CLOSED,
  CALLS_UNFINISHED,
  LEFT_TO_HOST,
  MAX_DIRECT_ARGUMENTS,
  NO_SLOT,
  STATE_CALL_COUNT,
  STATE_CALL_GATES,
  STATE_CALL_ID,
  STATE_CALL_LOGGED,
  STATE_CALL_MODE,
  STATE_CALL_PATTERNS,
  STATE_CALL_REPLY_BYTES,
  STATE_CALL_SLOT,
  STATE_CALL_STATUS,
  STATE_EVENT_COUNT,
  STATE_FOUND_LARGE,
  STATE_LACKED_RUN,
  STATE_LAST_REPLY_AT,
  STATE_RECORD_COUNT,
  STATE_RECORD_LENGTH,
  STATE_RECORD_PTR,
  STATE_SLOT,
  STATE_WRITE_KIND,
  CALLS_BY_PATTERN,
  TRIMS_AFTER_ADDING,
  TRIMS_NEVER,
  WRITE_NONE,
} from "../abi";
import { RECORDED } from "../status";
import { Bytes } from "../base/bytes";
import { slotOf } from "../base/crc16";
import { matchesGlob } from "../base/glob";
import { isLongTrim } from "../stream/trimlength";
import { Args } from "../wire/args";
import { Reply } from "../wire/reply";
import { runCheckedCommand } from "../pipeline/run";
import { DirectCommand, findCommand } from "./commands";
import { addDirectString, BUFFER, DirectRequest } from "./request";

const MAX_CALLS: u32 = 128;
const CALL_LOG: usize = memory.data(MAX_CALLS * CALL_ENTRY_BYTES);

/** The command of the current call. */
let current: usize = 0;
/** The end of the call log's records, where the current request starts. */
let recordsEnd: usize = 0;

export function directCallLog(): usize {
  return CALL_LOG;
}

/**
 * Starts a call with its first argument. Returns false if the host must run the command.
 * @param name the name, followed by any bytes
 */
export function beginDirectCall(argc: u32, nameLength: u32, name: v128): bool {
  const count = load<u32>(STATE_CALL_COUNT);
  if (load<u32>(STATE_CALL_MODE) == CALLS_CLOSED || count == MAX_CALLS) return false;
  const command = findCommand(name, nameLength);
  if (command.nameLength == 0 || (command.needs & load<u32>(STATE_CALL_GATES)) != 0) return false;
  const arity = <i32>command.arity;
  if (arity > 0 ? argc != <u32>arity : argc < <u32>-arity || argc > <u32>MAX_DIRECT_ARGUMENTS) return false;
  if (count == 0) recordsEnd = BUFFER;
  if (!DirectRequest.fits(recordsEnd, 0)) return false;
  current = changetype<usize>(command);
  DirectRequest.begin(recordsEnd, argc);
  return addDirectString(nameLength, name, name);
}

/**
 * Runs the call, whose arguments are complete. Returns the length of its reply, which `readDirectReply` then provides,
 * or LEFT_TO_HOST. The host either runs the command, or completes it if the mode is CALLS_UNFINISHED.
 */
export function runDirectCall(): i32 {
  const command = changetype<DirectCommand>(current);
  // The interpreter may have polled the host while it copied the arguments.
  if (load<u32>(STATE_CALL_MODE) == CALLS_CLOSED || !admitKeys(command)) return LEFT_TO_HOST;
  if (command.trims != TRIMS_NEVER && isLongTrim(command.trims == TRIMS_AFTER_ADDING)) return LEFT_TO_HOST;
  const replyAt = Reply.written();
  store<u32>(STATE_WRITE_KIND, command.writeKind);
  store<u32>(STATE_LACKED_RUN, 0);
  const status = runCheckedCommand(command.index);
  store<u32>(STATE_WRITE_KIND, WRITE_NONE);
  const replyBytes = Reply.written() - replyAt;
  const isUnusual = status < 0 || (load<u32>(STATE_EVENT_COUNT) | load<u32>(STATE_FOUND_LARGE)) != 0;
  // `readDirectReply` reads past the end of the reply.
  const isReadable = replyBytes <= load<u32>(STATE_CALL_REPLY_BYTES) && Reply.room() >= 16;
  if (!isUnusual && isReadable && addToCallLog(command.id, status)) {
    Reply.truncate(replyAt);
    return replyBytes;
  }
  store<u32>(STATE_CALL_MODE, CALLS_UNFINISHED);
  store<u32>(STATE_CALL_ID, command.id);
  store<i32>(STATE_CALL_STATUS, status);
  store<u32>(STATE_LAST_REPLY_AT, replyAt);
  return LEFT_TO_HOST;
}

/** Returns 16 bytes of the last reply, which is still behind the end of the reply arena's content. */
export function readDirectReply(offset: u32): v128 {
  return v128.load(Reply.end() + offset);
}

/** Checks the slots and the permissions of the keys, and stores the slot of the first key. */
function admitKeys(command: DirectCommand): bool {
  const first = <u32>command.firstKey;
  const lastKey = <i32>command.lastKey;
  const last = lastKey < 0 ? Args.count() + lastKey : min(<u32>lastKey, Args.count() - 1);
  const required = load<u32>(STATE_CALL_SLOT);
  for (let at = first; at <= last; at += command.keyStep) {
    const key = Args.ptr(at);
    const length = Args.length(at);
    if (load<u32>(STATE_CALL_MODE) == CALLS_BY_PATTERN && !isPermitted(key, length)) return false;
    if (at != first && required == NO_SLOT) continue;
    const slot = slotOf(key, length);
    if (slot != required && required != NO_SLOT) return false;
    store<u32>(STATE_SLOT, slot);
  }
  return true;
}

function isPermitted(key: usize, length: u32): bool {
  for (let at: usize = STATE_CALL_PATTERNS; load<u8>(at) != 0; at += 1 + load<u8>(at))
    if (matchesGlob(at + 1, load<u8>(at), key, length)) return true;
  return false;
}

/** Returns false if the host must take the command's record: several commands may need a unit. */
function addToCallLog(id: u32, status: i32): bool {
  const start = recordsEnd;
  if (status != 0 && load<u32>(STATE_CALL_LOGGED) != 0) {
    if (status >= RECORDED) {
      const length = load<u32>(STATE_RECORD_LENGTH);
      if (load<u32>(STATE_RECORD_COUNT) != 1 || !DirectRequest.fits(start, length)) return false;
      Bytes.copy(start, load<u32>(STATE_RECORD_PTR), length);
      recordsEnd += length;
    } else recordsEnd = DirectRequest.end();
  }
  const count = load<u32>(STATE_CALL_COUNT);
  const entry = CALL_LOG + count * CALL_ENTRY_BYTES;
  store<u32>(entry, id, CALL_ID);
  store<u32>(entry, load<u32>(STATE_SLOT), CALL_SLOT);
  store<u32>(entry, status & ~RECORDED, CALL_CHANGES);
  store<u32>(entry, <u32>start, CALL_RECORD_START);
  store<u32>(entry, <u32>recordsEnd, CALL_RECORD_END);
  store<u32>(STATE_CALL_COUNT, count + 1);
  return true;
}
