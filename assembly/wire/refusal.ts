// Error replies whose text the engine composes:
//
//   return refuse("ERR index out of bounds");
//   return Refusal.begin("expected value at line ").integer(line).status();
//
// The host sends the text unchanged, so the text includes the error code, if it has one.
import { STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { REFUSED_WITH_TEXT, UNSUPPORTED_SUFFIX } from "../status";
import { render } from "../base/integers";
import { isReplayed } from "../base/replay";

/** A longer text is truncated. */
const MAX_TEXT_BYTES: u32 = 256;
const MAX_INTEGER_BYTES: u32 = 20;
const CURRENT: usize = memory.data(8 + MAX_TEXT_BYTES + MAX_INTEGER_BYTES, 4);

/** With any cause but `Request`, Redis may accept the same input, so a replay must not skip the command. */
export const enum Cause {
  /** The request is wrong, or does not fit the data. */
  Request,
  Depth,
  Size,
  PathSyntax,
  /** Another limit, a missing feature, or syntax that another server may know. */
  Unsupported,
}

/** | length u32 | cause u32 | text | */
@unmanaged
export class Refusal {
  length: u32;
  cause: Cause;

  /** Starts a text, and discards the previous one. */
  static begin(text: string, cause: Cause = Cause.Request): Refusal {
    const refusal = changetype<Refusal>(CURRENT);
    refusal.length = 0;
    refusal.cause = cause;
    return refusal.text(text);
  }

  /** Returns true if `status`, the latest result, is a refusal with this cause. */
  static hasCause(status: i32, cause: Cause): bool {
    return status == REFUSED_WITH_TEXT && changetype<Refusal>(CURRENT).cause == cause;
  }

  /** Appends ASCII text. */
  text(text: string): Refusal {
    for (let i = 0; i < text.length && this.length < MAX_TEXT_BYTES; i++)
      store<u8>(this.start() + this.length++, text.charCodeAt(i));
    return this;
  }

  /** Appends a client's text up to its first zero byte, with spaces in place of line breaks. Drops final ones. */
  quote(ptr: usize, length: u32): Refusal {
    let end: u32 = 0;
    for (let i: u32 = 0; i < length && load<u8>(ptr + i) != 0; i++)
      if (load<u8>(ptr + i) != 10 && load<u8>(ptr + i) != 13) end = i + 1;
    for (let i: u32 = 0; i < end && this.length < MAX_TEXT_BYTES; i++) {
      const byte = load<u8>(ptr + i);
      store<u8>(this.start() + this.length++, byte == 10 || byte == 13 ? 32 : byte);
    }
    return this;
  }

  integer(value: i64): Refusal {
    this.length = min(this.length + render(value, this.start() + this.length), MAX_TEXT_BYTES);
    return this;
  }

  /** Returns the status for the command to return. */
  status(): i32 {
    if (this.cause != Cause.Request && isReplayed()) this.text(UNSUPPORTED_SUFFIX);
    store<usize>(STATE_RESULT_PTR, this.start());
    store<u32>(STATE_RESULT_LENGTH, this.length);
    return REFUSED_WITH_TEXT;
  }

  private start(): usize {
    return changetype<usize>(this) + offsetof<Refusal>();
  }
}

/** Returns the status of an error reply with a fixed text. */
export function refuse(text: string, cause: Cause = Cause.Request): i32 {
  return Refusal.begin(text, cause).status();
}
