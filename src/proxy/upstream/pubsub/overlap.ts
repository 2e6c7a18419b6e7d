// Moves a topic to other feeds without a gap, after a planned failover, resharding or a reload. The former feeds stay
// subscribed until the current ones have confirmed and the messages in transit have arrived. Meanwhile, a message
// arrives on both sides, and only its first copy is delivered.
import { byteText } from "../../../base/byte-text.ts";
import { steadyMs } from "../../../io/clock.ts";
import type { SubscriberLink, TopicKind } from "./subscriber-link.ts";

/** Time for a message that a current feed's node had already received to reach a former feed. */
const TRANSIT_MS = 500;

interface MovingTopic {
  readonly kind: TopicKind;
  readonly name: string;
  /** The current feeds. */
  readonly feeds: readonly SubscriberLink[];
}

export class Overlap {
  /** The former feeds. The value is true for a feed that has supplied a cluster's broadcasts. */
  readonly feeds = new Map<SubscriberLink, boolean>();
  readonly startedAtMs = steadyMs();
  ageMs = 0;
  /** By message: the copies from the former feeds, less those from the current feeds. */
  readonly #surplus = new Map<string, number>();
  /** The messages of which the current feeds may have missed a copy, because they had not subscribed yet. */
  readonly #early = new Set<string>();
  #confirmedMs = 0;
  /** When the former feeds were probed, after the confirmation. A message before the probe's reply is early. */
  #probedAtMs = Infinity;
  /** Defined once the former feeds have unsubscribed. Their replies prove that they have not stalled. */
  #catchUpChecks: readonly (() => boolean)[] | undefined;

  constructor(private readonly topic: MovingTopic) {}

  add(feed: SubscriberLink, isSource: boolean): void {
    this.feeds.set(feed, isSource);
    this.ageMs = this.#confirmedMs = 0;
    this.#catchUpChecks = undefined;
  }

  /** Returns true if the feed is a former one that should still be subscribed. */
  needs(feed: SubscriberLink): boolean {
    return this.feeds.has(feed) && this.#catchUpChecks === undefined;
  }

  /** Records a message. Returns false if the other side has already supplied it. */
  admit(feed: SubscriberLink, message: Uint8Array, isBroadcast: boolean): boolean {
    const text = byteText(message);
    // A feed that has returned is a former one only for broadcasts, because no other feed has its own messages.
    const side = this.feeds.has(feed) && (isBroadcast || !this.topic.feeds.includes(feed)) ? 1 : -1;
    if (side === 1 && (this.#confirmedMs === 0 || feed.readUpToMs <= this.#probedAtMs)) this.#early.add(text);
    // The former feeds no longer supply every message, so a match may be another, identical one. A duplicate is safer.
    if (this.#catchUpChecks !== undefined && this.#early.has(text)) return true;
    const surplus = this.#surplus.get(text) ?? 0;
    this.#surplus.set(text, surplus + side);
    return surplus * side >= 0;
  }

  /** Returns true once the former feeds have delivered their last message. */
  advance(elapsedMs: number, isConfirmed: boolean): boolean {
    this.ageMs += elapsedMs;
    if (isConfirmed && this.#confirmedMs === 0) this.#probe();
    this.#confirmedMs = isConfirmed ? this.#confirmedMs + elapsedMs : 0;
    if (this.#confirmedMs >= TRANSIT_MS && this.#catchUpChecks === undefined) this.unsubscribe();
    return this.#catchUpChecks?.every((hasCaughtUp) => hasCaughtUp()) === true;
  }

  #probe(): void {
    for (const feed of this.feeds.keys()) feed.probe();
    this.#probedAtMs = steadyMs();
  }

  /** A former feed that is also a current one repeats its subscription instead, which only causes a reply. */
  unsubscribe(): void {
    const { feeds, kind, name } = this.topic;
    for (const feed of this.feeds.keys())
      if (feeds.includes(feed)) feed.subscribe(kind, name);
      else feed.unsubscribe(kind, name);
    this.#catchUpChecks = Array.from(this.feeds.keys(), (feed) => feed.createCatchUpCheck());
  }
}
