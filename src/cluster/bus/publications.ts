// Publications go to nodes that have subscribers for them. A redis-server sends each to everybody, and so does a node of ours until it
// knows better; a redis-server among its peers never tells it.
//
//   publisher                        subscriber
//   interestAsked  ───────────────▶  once there have been some publications
//                  ◀───────────────  interestTold: what clients are subscribed to there. It holds for HOLDS_MS from the question on
//                  ◀───────────────  interestAdded: a client has subscribed to something else
//   interestHeard  ───────────────▶  now the client is told that it has
//
// Whoever was told that it is subscribed may have somebody else publish anywhere, and is to get that: with Redis it does. So the
// confirmation waits until all who go by an older answer have heard, which takes one way there and back. One that stands
// still cannot keep it waiting for long, since answers end by themselves; and what is known of a link ends with it.
import type { BusMessage, InterestBody } from "./message.ts";
import { covers, type Interest, type Mark, markOfChannel, withMark } from "./interest.ts";
import type { Link } from "../state.ts";
import type { Turn } from "../turn.ts";

/** How long an answer holds, from the moment it was asked for. */
const HOLDS_MS = 1000;
/** Where publications go on, the next answer is there before this one ends. */
const ASK_AGAIN_MS = HOLDS_MS / 2;
/** After so many ticks an answer of ours has ended: the first may follow it at once. */
const HOLDS_TICKS = 12;
/** A question and its answer must be worth it: bytes published since the last one, and what each publication counts beside its own. */
const ASK_BYTES = 4096;
const PUBLICATION_BYTES = 256;

/** What a link's other end wants, as far as it was asked. */
export interface Wanted {
  askedAtMs: number;
  /** Of what was published since. */
  bytes: number;
  answer: { readonly interest: Interest; readonly askedAtMs: number } | undefined;
}

/** What a link's other end goes by. */
export interface Told {
  readonly interest: Interest;
  ticksLeft: number;
  /** Of the subscriptions added since: the last it was told of, and the last it has heard of. */
  addedNumber: number;
  heardNumber: number;
}

export interface Publication {
  readonly shard: boolean;
  readonly channel: Uint8Array;
  readonly payload: Uint8Array;
}

// --- The publisher --------------------------------------------------------------------------------------------

/** To the nodes that may have subscribers; for a sharded channel, to those that hold its slot with us. */
export function publish(turn: Turn, { shard, channel, payload }: Publication): void {
  const { state } = turn;
  const seat = state.mastersSeat(state.myself);
  const hash = markOfChannel(channel, shard);
  const nowMs = turn.clock.outer(turn.nowMs); // which a process that stood still finds advanced
  let message: BusMessage | undefined;
  for (const node of state.peers()) {
    const link = node.linkUp ? state.links.get(node.link!) : undefined;
    if (link === undefined || (shard && state.mastersSeat(node) !== seat)) continue;
    const wanted = (link.wanted ??= { askedAtMs: 0, bytes: 0, answer: undefined });
    wanted.bytes += PUBLICATION_BYTES + payload.length;
    if (wanted.bytes >= ASK_BYTES && !isWithin(ASK_AGAIN_MS, wanted.askedAtMs, nowMs)) {
      wanted.askedAtMs = nowMs;
      wanted.bytes = 0;
      turn.send(link.id, { type: "interestAsked", askedAtMs: nowMs });
    }
    const { answer } = wanted;
    if (answer !== undefined && isWithin(HOLDS_MS, answer.askedAtMs, nowMs)) {
      const { interest } = answer;
      if (!covers(interest, hash) && (shard || !covers(interest, channel))) continue;
    }
    message ??= {
      header: turn.header(),
      body: { type: shard ? "publishShard" : "publish", channel, payload },
    };
    turn.sendMessage(link.id, message);
  }
}

/** Whether so little time has passed. A clock that was set back says nothing about that. */
const isWithin = (ms: number, fromMs: number, nowMs: number): boolean =>
  nowMs >= fromMs && nowMs < fromMs + ms;

// --- The subscriber -------------------------------------------------------------------------------------------

/** A client has subscribed to what nobody here was subscribed to. */
export function addSubscription(turn: Turn, mark: Mark): void {
  const { state } = turn;
  const number = ++state.lastSubscription;
  for (const { id, told } of state.links.values()) {
    if (told === undefined || covers(told.interest, mark)) continue;
    told.addedNumber = number;
    turn.send(id, { type: "interestAdded", number, mark });
  }
  noteKnown(turn);
}

/** Answers of ours end. */
export function endAnswers(turn: Turn): void {
  const { state } = turn;
  if (state.answerTicksLeft > 0) {
    state.answerTicksLeft--;
    for (const link of state.links.values())
      if (link.told !== undefined && --link.told.ticksLeft === 0) delete link.told;
  }
  noteKnown(turn);
}

/** Which subscriptions are known to all who go by what they were told. */
function noteKnown(turn: Turn): void {
  const { state } = turn;
  let known = state.lastSubscription;
  if (state.knownSubscription === known) return;
  for (const { told } of state.links.values())
    if (told !== undefined && told.heardNumber < told.addedNumber) known = Math.min(known, told.heardNumber);
  state.knownSubscription = known;
  turn.do({ type: "subscriptionsKnown" });
}

// --- Both -----------------------------------------------------------------------------------------------------

export function hearInterest(turn: Turn, link: Link, body: InterestBody): void {
  switch (body.type) {
    case "interestAsked":
      return tellInterest(turn, link, body.askedAtMs);
    case "interestTold":
      if (link.wanted !== undefined) link.wanted.answer = body;
      return;
    case "interestAdded": {
      const { wanted } = link;
      if (wanted?.answer !== undefined)
        wanted.answer = { ...wanted.answer, interest: withMark(wanted.answer.interest, body.mark) };
      return turn.send(link.id, { type: "interestHeard", number: body.number });
    }
    case "interestHeard":
      if (link.told !== undefined) link.told.heardNumber = body.number;
      return noteKnown(turn);
    default:
      body satisfies never;
  }
}

/** Whoever asks and does not hear gets no answer: it could keep our clients waiting for ever. */
function tellInterest(turn: Turn, link: Link, askedAtMs: number): void {
  const { lastSubscription } = turn.state;
  const { told } = link;
  const interest = turn.keyspace.interest?.();
  if (interest === undefined || (told !== undefined && told.heardNumber < told.addedNumber)) return;
  link.told = {
    interest,
    ticksLeft: HOLDS_TICKS,
    addedNumber: lastSubscription,
    heardNumber: lastSubscription,
  };
  turn.state.answerTicksLeft = HOLDS_TICKS;
  turn.send(link.id, { type: "interestTold", askedAtMs, interest });
}
