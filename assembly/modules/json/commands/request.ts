// The state of the running JSON command, and the frame that every command runs in. The frame makes the command
// atomic: it undoes the edits and the reply of a command that fails, and reports the change of one that succeeds.
import { STATE_PROTOCOL } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { slotOf } from "../../../base/crc16";
import { parse } from "../../../base/integers";
import { Events } from "../../../keyspace/events";
import { lookupRead, lookupWrite } from "../../../keyspace/expiry";
import { noteChange, recordOf } from "../../../kinds/extended";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { MAX_LINE_BYTES, Reply } from "../../../wire/reply";
import { UndoLog } from "../edit/undolog";
import { compilePath, isLegacyPath, isRootPath } from "../path/compile";
import { releasePaths } from "../path/evaluate";
import { LEGACY_ROOT_PATH, PathId } from "../path/program";
import { parseDocument } from "../text/parse";
import { Cell, Cells, TAG_SMALL_INTEGER } from "../tree/cell";
import { Document } from "../tree/document";
import { JSON_KIND } from "../value";
import { Targets } from "./targets";

/** The `pathIndex` of a request without a path, which means the legacy root. */
export const NO_PATH: u32 = 0;

const REQUEST = changetype<Request>(memory.data(offsetof<Request>(), 8));
const OPERAND = changetype<Document>(memory.data(offsetof<Document>(), 4));

/** Unless stated otherwise, a method returns 0 or a refusal. */
@unmanaged
export class Request {
  /** The command's integer arguments. */
  start: i64;
  stop: i64;
  /** A constant that the command passes to its callbacks: an operator or a reply format. */
  option: u32;
  pathIndex: u32;
  /** The key's value. Valid only if `hasKey` is true. */
  document: Document;
  /** The result of the latest edit. */
  result: Cell;
  /** The number of values that the command has changed. */
  changes: u32;
  hasKey: bool;

  /** A temporary document for the values in the arguments. */
  @inline get operand(): Document {
    return OPERAND;
  }

  openForRead(keyIndex: u32): i32 {
    return this.open(lookupRead(slotOfArgument(keyIndex), Args.ptr(keyIndex), Args.length(keyIndex)));
  }

  /** Looks up a key that the command may change later. */
  openForCheck(keyIndex: u32): i32 {
    return this.open(lookupWrite(slotOfArgument(keyIndex), Args.ptr(keyIndex), Args.length(keyIndex)));
  }

  openForWrite(keyIndex: u32): i32 {
    const status = this.openForCheck(keyIndex);
    if (!this.hasKey) return status;
    noteChange(this.document);
    return UndoLog.track(this.document);
  }

  /** Takes the path from an argument, if the request has that argument. */
  @inline setPath(index: u32): void {
    this.pathIndex = index < Args.count() ? index : NO_PATH;
  }

  isLegacy(): bool {
    return this.pathIndex == NO_PATH || isLegacyPath(Args.ptr(this.pathIndex), Args.length(this.pathIndex));
  }

  isRoot(): bool {
    return this.pathIndex == NO_PATH || isRootPath(Args.ptr(this.pathIndex), Args.length(this.pathIndex));
  }

  /** Returns the compiled path, or a refusal. */
  compile(): PathId {
    const index = this.pathIndex;
    return index == NO_PATH ? LEGACY_ROOT_PATH : compilePath(Args.ptr(index), Args.length(index));
  }

  parseOperand(index: u32, errorPrefix: string = ""): i32 {
    return parseDocument(OPERAND, Args.ptr(index), Args.length(index), errorPrefix);
  }

  /** Sets the result to a length. */
  setCount(count: u32): void {
    this.result = Cells.make(TAG_SMALL_INTEGER, count);
  }

  private open(entry: usize): i32 {
    this.hasKey = entry != 0 && JSON_KIND.isKindOf(entry);
    if (this.hasKey) this.document = recordOf<Document>(entry);
    return entry == 0 || this.hasKey ? 0 : refuse("Existing key has wrong Redis type");
  }
}

/** Returns 0 or a refusal. Room for a reply of one line is reserved. */
export type Body = (request: Request) => i32;

/**
 * Runs a command whose path is argument 2, unless the body sets another. Returns the number of changes or a refusal.
 * @param event the EVENT_ constant for the first key, if the body counts a change
 */
export function run(body: Body, event: u32 = 0, option: u32 = 0): i32 {
  if (!Reply.reserve(MAX_LINE_BYTES)) return REFUSED_OUT_OF_MEMORY;
  const replyStart = Reply.written();
  REQUEST.start = REQUEST.stop = 0;
  REQUEST.changes = 0;
  REQUEST.option = option;
  REQUEST.setPath(2);
  const status = UndoLog.finish(body(REQUEST));
  OPERAND.close();
  Targets.clear();
  releasePaths();
  if (status < 0) Reply.truncate(replyStart);
  if (status < 0 || REQUEST.changes == 0) return status;
  // A client that is notified of its own write gets the notification before the reply.
  const replyEnd = Reply.written();
  Reply.truncate(replyStart);
  Events.changed(event, Args.ptr(1), Args.length(1));
  Reply.truncate(replyEnd);
  return 1;
}

export function isResp3(): bool {
  return load<u32>(STATE_PROTOCOL) == 3;
}

/** Returns true if the argument is an integer, which is then in `parsedInteger`. */
export function parseInteger(index: u32): bool {
  return parse(Args.ptr(index), Args.length(index));
}

/** A node without cluster mode accepts keys of several slots, and the host passes only the slot of the first. */
function slotOfArgument(index: u32): u32 {
  return index == 1 ? Args.slot() : slotOf(Args.ptr(index), Args.length(index));
}
