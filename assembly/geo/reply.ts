// Writes distances to the reply in Redis's format.
import { render } from "../base/integers";
import { replyBulk } from "../wire/reply";

/** Bytes to reserve for each distance or coordinate. */
export const GEO_ROOM: u32 = 64;
const TEXT: usize = memory.data(32);
const DECIMALS: u32 = 4;
const SCALE: u32 = 10000;

/** Replies with a distance as a bulk string with four decimals. */
export function replyDistance(value: f64): void {
  const scaled = <u64>nearest(value * SCALE);
  let at = TEXT + render(scaled / SCALE, TEXT);
  store<u8>(at++, 0x2e);
  let rest = scaled % SCALE;
  for (let i = DECIMALS; i > 0; i--) {
    store<u8>(at + i - 1, <u8>(48 + (rest % 10)));
    rest /= 10;
  }
  replyBulk(TEXT, <u32>(at + DECIMALS - TEXT));
}
