// Reads the `compat-version` directive. src/resp/compatibility.ts lists the replies that depend on it.
import { STATE_COMPAT_8 } from "../abi";
import { MAX_DOUBLE_BYTES, renderDouble, renderShortDouble } from "../base/doubletext";

const TEXT: usize = memory.data(1 + MAX_DOUBLE_BYTES);

/** Returns true if replies follow Redis 8, and false if they follow Redis 7.0. */
export function isCompat8(): bool {
  return load<u32>(STATE_COMPAT_8) != 0;
}

/** Writes a double in the notation of `compat-version`, and returns the length. Needs MAX_DOUBLE_BYTES. */
export function renderScore(value: f64, at: usize): u32 {
  return isCompat8() ? renderShortDouble(value, at) : renderDouble(value, at);
}

/** `renderScore` for the host. Returns the address of a length byte and the text, valid until the next call. */
export function scoreText(value: f64): usize {
  store<u8>(TEXT, renderScore(value, TEXT + 1));
  return TEXT;
}
