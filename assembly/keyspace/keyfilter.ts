// Limits the reports of modified keys (CLASS_MODIFIED) to the keys with certain prefixes, so that a search index
// costs nothing for the keys that it does not cover. STATE_KEY_FILTER has the layout.
import { KEY_PREFIX_BYTES, STATE_KEY_FILTER, STATE_KEY_FILTER_COUNT } from "../abi";
import { equal } from "../base/bytes";

export function passesKeyFilter(key: usize, length: u32): bool {
  const count = load<u32>(STATE_KEY_FILTER_COUNT);
  for (let i: u32 = 0; i < count; i++) {
    const prefix = <usize>STATE_KEY_FILTER + i * KEY_PREFIX_BYTES;
    const prefixLength = <u32>load<u8>(prefix);
    if (prefixLength <= length && equal(key, prefix + 1, prefixLength)) return true;
  }
  return count == 0;
}
