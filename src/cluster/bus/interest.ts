// Builds and queries a small summary of a node's Pub/Sub subscriptions, called the node's *interest*. A peer
// forwards a published message to the node only if the message's channel matches the summary.
//
// The summary has two parts. Channel subscriptions are stored in a Bloom filter. Each pattern subscription is
// stored as its literal prefix, which is the text before the first wildcard: `news.*` is stored as `news.`.
//
// The summary may match a channel that has no subscriber, which only costs an unneeded message. It must match
// every channel that has a subscriber, because otherwise a message would be lost.
import { Buffer } from "node:buffer";

const [SMALLEST_TABLE, LARGEST_TABLE] = [64, 65_536];
const BITS_PER_CHANNEL = 16;
/** With more channels than this, no summary is built and the node receives every message. */
const MAX_CHANNELS = 16_384;
const MAX_PREFIXES = 64;
const PREFIX_BYTES = 64;
const EVERYTHING = new Uint8Array(0);
/** The glob characters that end a pattern's literal prefix. */
const WILDCARDS = new Set(Buffer.from("*?[\\"));

export interface Interest {
  /**
   * Bloom filter of the subscribed channels. Each channel sets two bits. The filter's length in bytes is a
   * power of two.
   */
  readonly table: Uint8Array;
  /**
   * The literal prefixes of the subscribed patterns. A channel can match a pattern only if its name starts
   * with one of these prefixes. With more than MAX_PREFIXES prefixes, the list is replaced by one empty
   * prefix, which matches every channel.
   */
  readonly prefixes: readonly Uint8Array[];
}

/**
 * A subscription as the summary stores it. A number is the hash of a channel name (`channelKey`). A byte
 * string is the literal prefix of a pattern (`patternKey`).
 */
export type SubscriptionKey = number | Uint8Array;

/**
 * Returns the hash of a channel name. The hash of a shard channel (SSUBSCRIBE) starts from a different seed,
 * so that it differs from the hash of a regular channel with the same name.
 */
export function channelKey(channel: Uint8Array, isSharded: boolean): number {
  let hash = isSharded ? 0x811c9dc5 : 0x01000193; // FNV-1a
  for (const byte of channel) hash = Math.imul(hash ^ byte, 0x01000193);
  return hash >>> 0;
}

export function patternKey(pattern: Uint8Array): Uint8Array {
  const end = pattern.findIndex((byte) => WILDCARDS.has(byte));
  return pattern.slice(0, Math.min(end < 0 ? pattern.length : end, PREFIX_BYTES));
}

/**
 * Builds the summary of a set of subscriptions.
 * @param channelCount the number of channel hashes in `keys`, which determines the size of the Bloom filter
 * @returns undefined if there are more than MAX_CHANNELS channels
 */
export function buildInterest(channelCount: number, keys: Iterable<SubscriptionKey>): Interest | undefined {
  if (channelCount > MAX_CHANNELS) return undefined;
  let length = SMALLEST_TABLE;
  while (length * 8 < channelCount * BITS_PER_CHANNEL) length *= 2;
  let interest: Interest = { table: new Uint8Array(length), prefixes: [] };
  for (const key of keys) {
    if (typeof key === "number") setBits(interest.table, key);
    else interest = withSubscription(interest, key);
  }
  return interest;
}

/** Returns true if the bytes have a valid length for a Bloom filter. */
export const isTable = ({ length }: Uint8Array): boolean =>
  length >= SMALLEST_TABLE && length <= LARGEST_TABLE && (length & (length - 1)) === 0;

/** Returns a summary that also covers this subscription. The original is not modified. */
export function withSubscription(interest: Interest, key: SubscriptionKey): Interest {
  if (covers(interest, key)) return interest;
  const { table, prefixes } = interest;
  if (typeof key !== "number")
    return { table, prefixes: prefixes.length < MAX_PREFIXES ? [...prefixes, key] : [EVERYTHING] };
  const copy = table.slice();
  setBits(copy, key);
  return { table: copy, prefixes };
}

function setBits(table: Uint8Array, hash: number): void {
  for (const bit of bitsOf(table, hash)) table[bit >> 3]! |= 1 << (bit & 7);
}

/**
 * Returns true if the summary matches `key`, which is one of the following:
 * - A number, the hash of a channel name. It matches if both of its bits are set in the Bloom filter.
 * - A byte string, either a channel name or a pattern's literal prefix. It matches if it starts with one of
 *   the summary's prefixes.
 */
export function covers({ table, prefixes }: Interest, key: SubscriptionKey): boolean {
  if (typeof key === "number")
    return bitsOf(table, key).every((bit) => (table[bit >> 3]! & (1 << (bit & 7))) !== 0);
  return prefixes.some((prefix) => prefix.every((byte, i) => byte === key[i]));
}

function bitsOf(table: Uint8Array, hash: number): readonly [number, number] {
  const last = table.length * 8 - 1;
  const other = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  return [(hash ^ (hash >>> 16)) & last, (other ^ (other >>> 13)) & last];
}
