// Reads the `compat-version` directive. src/resp/compatibility.ts lists the replies that depend on it.
import { STATE_COMPAT_8 } from "../abi";

/** Returns true if replies follow Redis 8, and false if they follow Redis 7.0. */
export function isCompat8(): bool {
  return load<u32>(STATE_COMPAT_8) != 0;
}
