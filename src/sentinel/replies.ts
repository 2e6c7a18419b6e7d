// What instances answer, each reply matched with the request it is for.
import type { ReplyValue } from "../resp/reply-reader.ts";
import { ReplyError } from "../resp/errors.ts";
import { ask, dropHellos, HELLO_CHANNEL } from "./connections.ts";
import { hearHello } from "./hello.ts";
import { hearInfo } from "./info.ts";
import type { Instance, Peer } from "./instance.ts";
import type { Awaited, Link } from "./link.ts";
import type { Turn } from "./turn.ts";

/** An instance that answers PING so is available, if not at once. */
const AVAILABLE = /^(PONG|LOADING|MASTERDOWN)/;

export function hearReply(turn: Turn, link: Link, value: ReplyValue): void {
  const awaited = link.awaited.shift();
  if (awaited !== undefined) hear(turn, awaited, value);
}

function hear(turn: Turn, awaited: Awaited, value: ReplyValue): void {
  switch (awaited.type) {
    case "ignored":
      return;
    case "ping":
      return hearPong(turn, awaited.instance, value instanceof ReplyError ? value.message : String(value));
    case "info":
      if (typeof value === "string" && awaited.instance.kind !== "sentinel")
        hearInfo(turn, awaited.instance, value);
      return;
    case "hello":
      // Nobody has heard it: the next one does not wait its time.
      if (value instanceof ReplyError) awaited.instance.helloSentAtMs = 0;
      return;
    case "state":
      return hearState(turn, awaited.peer, value);
    default:
      awaited satisfies never;
  }
}

function hearPong(turn: Turn, instance: Instance, text: string): void {
  const { link } = instance;
  link.answeredAtMs = turn.nowMs;
  if (AVAILABLE.test(text)) {
    link.availableAtMs = turn.nowMs;
    link.waitsSinceMs = 0;
    if (instance.kind === "master" && text.startsWith("PONG")) instance.rebootSinceMs = undefined;
  } else if (
    text.startsWith("BUSY") &&
    instance.kind !== "sentinel" &&
    instance.isDown &&
    !instance.isScriptKilled
  ) {
    ask(turn, instance, ["SCRIPT", "KILL"]);
    instance.isScriptKilled = true;
  }
}

/** `[1 = the master is down for it, whom it voted for or *, in which epoch]` */
function hearState(turn: Turn, peer: Peer, value: ReplyValue): void {
  peer.isAsked = false;
  if (!Array.isArray(value)) return;
  const [isDown, leader, epoch] = value as readonly ReplyValue[];
  if (value.length !== 3 || typeof leader !== "string" || typeof epoch !== "number") return;
  peer.answeredAtMs = turn.nowMs;
  peer.saysDown = isDown === 1;
  if (leader === "*") return;
  if (peer.voteEpoch !== epoch) turn.log("warning", `${peer.name} voted for ${leader} ${epoch}`);
  peer.votedFor = leader;
  peer.voteEpoch = epoch;
}

/** What comes on a subscription: `message`, the channel, and a hello. */
export function hearMessage(turn: Turn, link: Link, value: ReplyValue): void {
  link.helloHeardAtMs = turn.nowMs;
  // SUBSCRIBE was refused, for example with NOAUTH: the instance is `disconnected` until the next attempt succeeds.
  if (link.helloRepliesDue > 0 && --link.helloRepliesDue === 0 && value instanceof ReplyError)
    return dropHellos(turn, link);
  if (!Array.isArray(value)) return;
  const [kind, channel, text] = value as readonly ReplyValue[];
  if (kind === "message" && channel === HELLO_CHANNEL && typeof text === "string") hearHello(turn, text);
}
