// Distinguishes replayed commands from the requests of clients.
import { EXPIRED_ALIVE, STATE_KEEP_EXPIRED } from "../abi";

/**
 * Returns true for a command from the master, the AOF or a slot import. Such a command has already succeeded
 * once, and no key or field is expired for it.
 */
export function isReplayed(): bool {
  return load<u32>(STATE_KEEP_EXPIRED) == EXPIRED_ALIVE;
}
