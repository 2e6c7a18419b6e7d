// Builds the command that is propagated for a `Request` (request.ts). The command has an absolute time and
// only the fields that changed. It uses only the options, and the order, that Redis and Valkey both accept.
import { STATE_RECORD_COUNT, STATE_RECORD_LENGTH, STATE_RECORD_PTR } from "../abi";
import { KEEP_TIME } from "../base/fieldtime";
import { Args } from "../wire/args";
import { RECORD_HEAD, Record } from "../wire/record";
import { Request, GT, NX, XX } from "./request";

export const AS_HDEL: u32 = 0;
export const AS_HPERSIST: u32 = 1;
export const AS_HPEXPIREAT: u32 = 2;
export const AS_HSETEX: u32 = 3;

/** Upper bound on the bytes before the fields, without the key. */
const MAX_HEAD_BYTES: u32 = 8 * RECORD_HEAD;

let command: u32 = 0;
let headBytes: u32 = 0;
let added: u32 = 0;

export abstract class Propagation {
  /** Starts a command, given as an AS_ constant. Returns false if out of memory. */
  static begin(form: u32): bool {
    let bytes = <u64>MAX_HEAD_BYTES + Args.length(1);
    for (let i = Request.from; i < Request.to; i++) bytes += RECORD_HEAD + Args.length(i);
    Record.begin();
    if (bytes > <u64>i32.MAX_VALUE || !Record.reserve(<u32>bytes)) return false;
    command = form;
    added = 0;
    writeHead(Request.to - Request.from);
    headBytes = load<u32>(STATE_RECORD_LENGTH);
    return true;
  }

  /** Appends an argument of the request. */
  static add(index: u32): void {
    Record.bytes(Args.ptr(index), Args.length(index));
    added++;
  }

  /** Corrects the counts if arguments were left out. The new head is never longer than the old one. */
  static end(): void {
    if (added == Request.to - Request.from) return;
    const block = <usize>load<u32>(STATE_RECORD_PTR);
    const bodyBytes = load<u32>(STATE_RECORD_LENGTH) - headBytes;
    store<u32>(STATE_RECORD_LENGTH, 0);
    store<u32>(STATE_RECORD_COUNT, 0);
    writeHead(added);
    const bodyAt = load<u32>(STATE_RECORD_LENGTH);
    memory.copy(block + bodyAt, block + headBytes, bodyBytes);
    store<u32>(STATE_RECORD_LENGTH, bodyAt + bodyBytes);
  }
}

/** Writes everything that precedes the last `count` arguments. */
function writeHead(count: u32): void {
  if (command == AS_HDEL) return writeNameAndKey("HDEL", count);
  const keepsCondition = command == AS_HPEXPIREAT && popcnt(Request.conditions) == 1;
  if (command == AS_HPERSIST) {
    writeNameAndKey("HPERSIST", count + 2);
  } else if (command == AS_HPEXPIREAT) {
    writeNameAndKey("HPEXPIREAT", count + 3 + u32(keepsCondition));
  } else if (Request.hasTime()) {
    writeNameAndKey("HSETEX", count + 4);
    Record.text("PXAT");
  } else if (Request.atMs == KEEP_TIME) {
    writeNameAndKey("HSETEX", count + 3);
    Record.text("KEEPTTL");
  } else {
    writeNameAndKey("HSETEX", count + 2);
  }
  if (Request.hasTime()) Record.integer(Request.atMs);
  if (keepsCondition) Record.text(conditionName());
  Record.text("FIELDS");
  Record.integer(command == AS_HSETEX ? count >> 1 : count);
}

function writeNameAndKey(name: string, laterArguments: u32): void {
  Record.request(2 + laterArguments);
  Record.text(name);
  Record.bytes(Args.ptr(1), Args.length(1));
}

function conditionName(): string {
  if (Request.has(NX)) return "NX";
  if (Request.has(XX)) return "XX";
  return Request.has(GT) ? "GT" : "LT";
}
