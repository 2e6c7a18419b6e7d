// Forwards Pub/Sub messages over the cluster bus, skipping nodes that are known to have no subscribers.
//
// By default, a node sends every message to every peer, like redis-server. A node that publishes heavily asks
// each peer for a summary of the peer's subscriptions (interest.ts), and then sends only the messages that
// match the summary. The summary is a lease: the publisher may use it for LEASE_MS after the request, or
// until the link closes. A redis-server peer never provides a summary, so it gets every message.
//
//   publisher                          subscriber
//   interestRequest ───────────────▶   sent after enough Pub/Sub traffic
//                   ◀───────────────   interestReply: the summary
//                   ◀───────────────   interestAdded: a client has made a new subscription
//   interestAck     ───────────────▶   the subscription is now confirmed to the client
//
// As in Redis, a client whose subscription is confirmed must receive every later message published on any
// node. So the confirmation waits until all peers with a lease have acknowledged the subscription, which
// takes one round trip. A stalled peer cannot delay the confirmation for long, because its lease expires.
import type { BusMessage, InterestBody } from "./message.ts";
import { covers, type SubscriptionKey, channelKey, withSubscription } from "./interest.ts";
import type { Link } from "../state/link.ts";
import type { StepContext } from "../step-context.ts";
import { PINNED_SLOTS } from "../../engine/pinned-slots.ts";
import { expireNumbering } from "../handover.ts";

/** How long the publisher may use a summary, counted from its request. */
const LEASE_MS = 1000;
/** While publishing continues, the lease is renewed at this interval, before it expires. */
const RENEW_MS = LEASE_MS / 2;
/**
 * Lease duration on the subscriber's side, in ticks of 100 ms. The subscriber must not consider a lease
 * expired while the publisher still uses it. The first tick may come immediately, so one tick less than this
 * must still exceed LEASE_MS.
 */
const LEASE_TICKS = 12;
/**
 * A summary is requested only after this many bytes were published since the last request. Each message
 * counts as its payload plus PUBSUB_MESSAGE_BYTES.
 */
const ASK_BYTES = 4096;
const PUBSUB_MESSAGE_BYTES = 256;

export interface PubSubMessage {
  readonly shard: boolean;
  /** The slot of a shard channel. Set only if databases are pinned. */
  readonly slot?: number | undefined;
  readonly channel: Uint8Array;
  readonly payload: Uint8Array;
}

// --- The publisher ---

/**
 * Sends a Pub/Sub message to the nodes that may have subscribers. A shard channel's message goes only to
 * the channel's shard and to the owners of pinned databases, whose bound connections may use any channel.
 */
export function publish(step: StepContext, { shard, slot, channel, payload }: PubSubMessage): void {
  const { state } = step;
  state.handovers.publishedCount++;
  const shardMaster = slot === undefined ? state.shardMasterOf(state.myself) : state.slots.owner(slot);
  const pinnedOwners = slot === undefined ? undefined : PINNED_SLOTS.map((each) => state.slots.owner(each));
  const hash = channelKey(channel, shard);
  const nowMs = state.clock.leaseMs;
  let message: BusMessage | undefined;
  for (const node of state.peers()) {
    const link = node.linkUp ? state.links.get(node.link!) : undefined;
    if (link === undefined) continue;
    expireNumbering(step, node, link);
    const maySkip = link.forwardsAllUntilMs === undefined;
    if (maySkip && shard && state.shardMasterOf(node) !== shardMaster && !pinnedOwners?.includes(node))
      continue;
    const peerInterest = (link.peerInterest ??= { askedAtMs: 0, bytes: 0, answer: undefined });
    peerInterest.bytes += PUBSUB_MESSAGE_BYTES + payload.length;
    if (peerInterest.bytes >= ASK_BYTES && !isWithin(RENEW_MS, peerInterest.askedAtMs, nowMs)) {
      peerInterest.askedAtMs = nowMs;
      peerInterest.bytes = 0;
      step.send(link.id, { type: "interestRequest", askedAtMs: nowMs });
    }
    const { answer } = peerInterest;
    if (maySkip && answer !== undefined && isWithin(LEASE_MS, answer.askedAtMs, nowMs)) {
      const { interest } = answer;
      if (!covers(interest, hash) && (shard || !covers(interest, channel))) continue;
    }
    message ??= {
      header: step.header(),
      body: { type: shard ? "publishShard" : "publish", channel, payload },
    };
    step.sendMessage(link.id, message);
  }
}

/**
 * Returns true if less than `ms` has passed since `fromMs`. Returns false if the clock was set back before
 * `fromMs`.
 */
const isWithin = (ms: number, fromMs: number, nowMs: number): boolean =>
  nowMs >= fromMs && nowMs < fromMs + ms;

// --- The subscriber ---

/**
 * Called when a channel or pattern gets its first local subscriber. Notifies each peer that is filtering by a
 * summary that does not cover the new subscription.
 */
export function addSubscription(step: StepContext, key: SubscriptionKey): void {
  const { state } = step;
  const number = ++state.lastSubscription;
  for (const { id, advertised } of state.links.values()) {
    if (advertised === undefined || covers(advertised.interest, key)) continue;
    advertised.addedNumber = number;
    step.send(id, { type: "interestAdded", number, key });
  }
  updateKnownSubscription(step);
}

/** Called at every tick. Expires the leases that this node has granted. */
export function expireLeases(step: StepContext): void {
  const { state } = step;
  if (state.advertisedTicksLeft > 0) {
    state.advertisedTicksLeft--;
    for (const link of state.links.values())
      if (link.advertised !== undefined && --link.advertised.ticksLeft === 0) delete link.advertised;
  }
  updateKnownSubscription(step);
}

/** Advances `knownSubscription` to the latest subscription that all peers with a lease have acknowledged. */
function updateKnownSubscription(step: StepContext): void {
  const { state } = step;
  let known = state.lastSubscription;
  if (state.knownSubscription === known) return;
  for (const { advertised } of state.links.values())
    if (advertised !== undefined && advertised.ackedNumber < advertised.addedNumber)
      known = Math.min(known, advertised.ackedNumber);
  state.knownSubscription = known;
  step.do({ type: "subscriptionsKnown" });
}

// --- Both ---

export function handleInterest(step: StepContext, link: Link, body: InterestBody): void {
  switch (body.type) {
    case "interestRequest":
      return advertiseInterest(step, link, body.askedAtMs);
    case "interestReply":
      if (link.peerInterest !== undefined) link.peerInterest.answer = body;
      return;
    case "interestAdded": {
      const { peerInterest } = link;
      if (peerInterest?.answer !== undefined)
        peerInterest.answer = {
          ...peerInterest.answer,
          interest: withSubscription(peerInterest.answer.interest, body.key),
        };
      return step.send(link.id, { type: "interestAck", number: body.number });
    }
    case "interestAck":
      if (link.advertised !== undefined) link.advertised.ackedNumber = body.number;
      return updateKnownSubscription(step);
    default:
      body satisfies never;
  }
}

/**
 * Replies with the subscription summary, which starts a new lease. A peer that has not acknowledged all new
 * subscriptions gets no reply. Otherwise that peer could keep renewing its lease and delay the confirmation
 * of those subscriptions forever.
 */
function advertiseInterest(step: StepContext, link: Link, askedAtMs: number): void {
  const { lastSubscription } = step.state;
  const { advertised } = link;
  const interest = step.keyspace.interest?.();
  if (interest === undefined || (advertised !== undefined && advertised.ackedNumber < advertised.addedNumber))
    return;
  link.advertised = {
    interest,
    ticksLeft: LEASE_TICKS,
    addedNumber: lastSubscription,
    ackedNumber: lastSubscription,
  };
  step.state.advertisedTicksLeft = LEASE_TICKS;
  step.send(link.id, { type: "interestReply", askedAtMs, interest });
}
