// Computes the hash slot of a key, and finds hash tags for given slots. Follows the Redis Cluster
// specification and is independent of the implementation under test.
import { SLOT_COUNT } from "../../../assembly/abi.ts";

const CRC16 = Uint16Array.from({ length: 256 }, (_, byte) => {
  let crc = byte << 8;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021;
  return crc;
});

/** Returns the slot of an ASCII key. If the key has a non-empty hash tag, only the tag is hashed. */
export function slotOf(key: string): number {
  const open = key.indexOf("{");
  const close = open < 0 ? -1 : key.indexOf("}", open + 1);
  const [from, to] = close > open + 1 ? [open + 1, close] : [0, key.length];
  let crc = 0;
  for (let i = from; i < to; i++)
    crc = ((crc << 8) & 0xffff) ^ (CRC16[((crc >> 8) ^ key.charCodeAt(i)) & 0xff] ?? 0);
  return crc % SLOT_COUNT;
}

/**
 * Returns a hash tag, without braces, for each slot. The default prefix identifies the keys
 * of the test workload (cluster-load.ts).
 */
export function tagsFor(slots: readonly number[], prefix = "load:"): readonly string[] {
  const wanted = new Set(slots);
  const tags = new Map<number, string>();
  for (let n = 0; tags.size < wanted.size; n++) {
    const tag = `${prefix}${n.toString(36)}`;
    const slot = slotOf(tag);
    if (wanted.has(slot) && !tags.has(slot)) tags.set(slot, tag);
  }
  return slots.map((slot) => tags.get(slot) ?? "");
}
