// Converts the RDB encoding of a large collection into commands that add its elements in batches: HSET, SADD,
// ZADD or RPUSH. A value of any size can then be applied in short steps: on this node, on its replicas, and
// when the AOF is loaded.
import {
  STATE_RECORD_LENGTH,
  STATE_RECORD_PTR,
  STATE_RESULT_LENGTH,
  STATE_RESULT_NUMBER,
  STATE_RESULT_PTR,
} from "../abi";
import { REFUSED_OUT_OF_MEMORY } from "../status";
import { renderDouble } from "../base/doubletext";
import { Listpack } from "../formats/listpack";
import { isListpack } from "../formats/listpackcheck";
import { elementLength, elementPtr, readText } from "../formats/listpackelement";
import { RECORD_HEAD, Record } from "../wire/record";
import {
  RDB_NODE_PACKED,
  RDB_NODE_PLAIN,
  RDB_PAYLOAD_DAMAGED,
  RDB_TYPE_HASH,
  RDB_TYPE_LIST_QUICKLIST_2,
  RDB_TYPE_SET,
  RDB_TYPE_ZSET_2,
} from "./format";
import {
  Input,
  doubleRead,
  lengthRead,
  readDouble,
  readLength,
  readString,
  stringReadLength,
  stringRead,
} from "./read";
import { hasFieldTimes, headCount, readHead } from "./hash/in";
import { appendFieldCommands } from "./hash/commands";

/** No further element is added to a command once it has reached this many bytes. */
const MAX_COMMAND_BYTES: u32 = 65536;
const DIGITS: usize = memory.data(24);

/** Number of arguments of the command being built. */
let count: u32 = 0;

/**
 * Decodes the element count at the start of a collection into STATE_RESULT_NUMBER, which is -1 if the input
 * is incomplete.
 * @returns the number of bytes consumed, or RDB_PAYLOAD_DAMAGED
 */
export function rdbCount(type: u32, ptr: usize, length: u32): i32 {
  Input.begin(ptr, length);
  store<f64>(STATE_RESULT_NUMBER, readHead(type) ? <f64>headCount : -1);
  return Input.isDamaged() ? RDB_PAYLOAD_DAMAGED : <i32>(Input.at() - ptr);
}

/**
 * Builds one command that adds the first elements in the given RDB bytes to a key. The command, in RESP, is
 * returned in STATE_RESULT_PTR and STATE_RESULT_LENGTH. The result is one of:
 * - The number of elements read. STATE_RESULT_NUMBER is the number of bytes consumed.
 * - 0 if the first element is incomplete. STATE_RESULT_NUMBER is the minimum number of missing bytes.
 * - RDB_PAYLOAD_DAMAGED or REFUSED_OUT_OF_MEMORY.
 * @param type RDB_TYPE_HASH, RDB_TYPE_SET, RDB_TYPE_ZSET_2 or RDB_TYPE_LIST_QUICKLIST_2; or a hash with
 * expiring fields, for which the result is several commands
 * @param limit the maximum number of elements (for a list: nodes) to read
 * @param earliestMs the time at the start of an RDB_TYPE_HASH_METADATA value
 */
export function rdbAdditions(
  type: u32,
  key: usize,
  keyLength: u32,
  ptr: usize,
  length: u32,
  limit: u32,
  earliestMs: f64,
): i32 {
  Record.begin();
  if (!Record.reserve(3 * RECORD_HEAD + keyLength)) return REFUSED_OUT_OF_MEMORY;
  const hasTimes = hasFieldTimes(type);
  if (!hasTimes) beginCommand(type, key, keyLength);
  Input.begin(ptr, length);
  let read: i32 = 0;
  let taken = ptr;
  while (<u32>read < limit && load<u32>(STATE_RECORD_LENGTH) < MAX_COMMAND_BYTES) {
    if (!(hasTimes ? appendFieldCommands(type, <u64>earliestMs, key, keyLength) : addElement(type))) break;
    taken = Input.at();
    read++;
  }
  if (Input.isOutOfMemory()) return REFUSED_OUT_OF_MEMORY;
  if (Input.isDamaged()) return RDB_PAYLOAD_DAMAGED;
  store<f64>(STATE_RESULT_NUMBER, read == 0 ? <f64>Input.wanted() : <f64>(taken - ptr));
  const start: u32 = hasTimes ? 0 : finishCommand();
  store<u32>(STATE_RESULT_PTR, load<u32>(STATE_RECORD_PTR) + start);
  store<u32>(STATE_RESULT_LENGTH, load<u32>(STATE_RECORD_LENGTH) - start);
  return read;
}

function beginCommand(type: u32, key: usize, keyLength: u32): void {
  // The argument count is known only at the end, so leave space for the array header.
  store<u32>(STATE_RECORD_LENGTH, RECORD_HEAD);
  Record.text(commandNameOf(type));
  Record.bytes(key, keyLength);
  count = 2;
}

function commandNameOf(type: u32): string {
  if (type == RDB_TYPE_HASH) return "HSET";
  if (type == RDB_TYPE_SET) return "SADD";
  if (type == RDB_TYPE_ZSET_2) return "ZADD";
  if (type == RDB_TYPE_LIST_QUICKLIST_2) return "RPUSH";
  return unreachable();
}

/** Writes the array header directly before the arguments, and returns its offset in the buffer. */
function finishCommand(): u32 {
  const end = load<u32>(STATE_RECORD_LENGTH);
  store<u32>(STATE_RECORD_LENGTH, 0);
  Record.request(count);
  const head = load<u32>(STATE_RECORD_LENGTH);
  const block = <usize>load<u32>(STATE_RECORD_PTR);
  memory.copy(block + RECORD_HEAD - head, block, head);
  store<u32>(STATE_RECORD_LENGTH, end);
  return RECORD_HEAD - head;
}

/**
 * Reads one complete element and appends it to the command. Returns false if the input is incomplete or
 * corrupt, or if out of memory.
 */
function addElement(type: u32): bool {
  if (type == RDB_TYPE_LIST_QUICKLIST_2) return addNode();
  if (!readString(0)) return false;
  const ptr = stringRead;
  const length = stringReadLength;
  if (type == RDB_TYPE_SET) return add(ptr, length);
  if (type == RDB_TYPE_HASH) return readString(1) && addPair(ptr, length, stringRead, stringReadLength);
  if (type != RDB_TYPE_ZSET_2) unreachable();
  return readDouble() && addPair(DIGITS, renderDouble(doubleRead, DIGITS), ptr, length);
}

function add(ptr: usize, length: u32): bool {
  if (!Record.reserve(RECORD_HEAD + length)) {
    Input.refuse(true);
    return false;
  }
  Record.bytes(ptr, length);
  count++;
  return true;
}

function addPair(first: usize, firstLength: u32, second: usize, secondLength: u32): bool {
  return add(first, firstLength) && add(second, secondLength);
}

/** Appends the elements of one quicklist node, which is a single plain element or a listpack. */
function addNode(): bool {
  if (!readLength()) return false;
  const form = lengthRead;
  if (!readString(0)) return false;
  if (form == RDB_NODE_PLAIN) return add(stringRead, stringReadLength);
  if (form != RDB_NODE_PACKED || !isListpack(stringRead, stringReadLength)) {
    Input.refuse(false);
    return false;
  }
  for (let at = Listpack.first(stringRead); !Listpack.isEnd(at); at = Listpack.next(at)) {
    readText(at);
    if (!add(elementPtr, elementLength)) return false;
  }
  return true;
}
