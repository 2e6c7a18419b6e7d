// The Pub/Sub subscribers of a simulated node. Tracks their subscriptions and records the messages that reach
// them.
import { bytesOf, byteText } from "../../src/base/byte-text.ts";
import {
  type Interest,
  buildInterest,
  type SubscriptionKey,
  channelKey,
  patternKey,
} from "../../src/cluster/bus/interest.ts";

/**
 * Returns the form in which a node advertises a subscription to its peers, so that the peers forward only
 * matching messages. The form is a hash for a channel, and the literal prefix for a pattern. A name that ends
 * in `*` is a pattern, and any other name is a channel.
 */
export const subscriptionKeyOf = (name: string): SubscriptionKey =>
  name.endsWith("*") ? patternKey(bytesOf(name)) : channelKey(bytesOf(name), false);

export class Subscribers {
  readonly #names = new Set<string>();
  #interest: Interest | undefined;
  /** Payloads of the messages that matched a subscription. */
  readonly received = new Set<string>();
  /** Number of messages that matched no subscription. */
  unmatchedCount = 0;

  /** Subscribes to a channel or pattern. Returns true if the subscription is new. */
  add(name: string): boolean {
    if (this.#names.has(name)) return false;
    this.#names.add(name);
    this.#interest = undefined;
    return true;
  }

  remove(name: string): void {
    if (this.#names.delete(name)) this.#interest = undefined;
  }

  get interest(): Interest | undefined {
    this.#interest ??= buildInterest(this.#names.size, Array.from(this.#names, subscriptionKeyOf));
    return this.#interest;
  }

  deliver(channel: Uint8Array, payload: Uint8Array): void {
    const text = byteText(channel);
    const isWanted = [...this.#names].some((name) =>
      name.endsWith("*") ? text.startsWith(name.slice(0, -1)) : text === name,
    );
    if (isWanted) this.received.add(byteText(payload));
    else this.unmatchedCount++;
  }
}
