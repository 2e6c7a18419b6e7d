// Error replies whose text the engine composes:
//
//   return refuse("ERR index out of bounds");
//   return Refusal.begin("expected value at line ").integer(line).status();
//
// The host sends the text unchanged, so the text includes the error code, if it has one.
import { REFUSED_WITH_TEXT, STATE_RESULT_LENGTH, STATE_RESULT_PTR } from "../abi";
import { render } from "../base/integers";

/** A longer text is truncated. */
const MAX_TEXT_BYTES: u32 = 256;
const MAX_INTEGER_BYTES: u32 = 20;
const CURRENT: usize = memory.data(4 + MAX_TEXT_BYTES + MAX_INTEGER_BYTES, 4);

/** | length u32 | text | */
@unmanaged
export class Refusal {
  length: u32;

  /** Starts a text, and discards the previous one. */
  static begin(text: string): Refusal {
    const refusal = changetype<Refusal>(CURRENT);
    refusal.length = 0;
    return refusal.text(text);
  }

  /** Returns true if the latest text contains the ASCII `part`. */
  static includes(part: string): bool {
    const refusal = changetype<Refusal>(CURRENT);
    for (let from: u32 = 0; from + part.length <= refusal.length; from++) {
      let i = 0;
      while (i < part.length && <i32>load<u8>(refusal.start() + from + i) == part.charCodeAt(i)) i++;
      if (i == part.length) return true;
    }
    return false;
  }

  /** Returns true if `status` is the latest refusal with a text, and the text starts with the ASCII `prefix`. */
  static startsWith(status: i32, prefix: string): bool {
    const refusal = changetype<Refusal>(CURRENT);
    if (status != REFUSED_WITH_TEXT || refusal.length < <u32>prefix.length) return false;
    for (let i = 0; i < prefix.length; i++)
      if (load<u8>(refusal.start() + i) != prefix.charCodeAt(i)) return false;
    return true;
  }

  /** Appends ASCII text. */
  text(text: string): Refusal {
    for (let i = 0; i < text.length && this.length < MAX_TEXT_BYTES; i++)
      store<u8>(this.start() + this.length++, text.charCodeAt(i));
    return this;
  }

  integer(value: i64): Refusal {
    this.length = min(this.length + render(value, this.start() + this.length), MAX_TEXT_BYTES);
    return this;
  }

  /** Returns the status for the command to return. */
  status(): i32 {
    store<usize>(STATE_RESULT_PTR, this.start());
    store<u32>(STATE_RESULT_LENGTH, this.length);
    return REFUSED_WITH_TEXT;
  }

  private start(): usize {
    return changetype<usize>(this) + offsetof<Refusal>();
  }
}

/** Returns the status of an error reply with a fixed text. */
export function refuse(text: string): i32 {
  return Refusal.begin(text).status();
}
