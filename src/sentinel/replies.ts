// Handles what a sentinel receives from masters, replicas and other sentinels. Each reply is matched with the
// oldest pending request on its connection. Hello messages, with which sentinels announce themselves, arrive
// on a separate Pub/Sub connection.
import type { ReplyValue } from "../resp/reply-reader.ts";
import { ReplyError } from "../resp/errors.ts";
import { sendCommand, closeHelloConnection, HELLO_CHANNEL } from "./connections.ts";
import { handleHello } from "./hello.ts";
import { handleInfo } from "./info.ts";
import type { Instance, InstanceLink, Peer, PendingReply } from "./instance.ts";
import { handleCheckReply } from "./replica-discovery.ts";
import type { StepContext } from "./step-context.ts";

/**
 * PING replies that count as valid. LOADING and MASTERDOWN mean that the instance is alive but cannot serve
 * data yet.
 */
const AVAILABLE = /^(PONG|LOADING|MASTERDOWN)/;

export function handleReply(step: StepContext, link: InstanceLink, value: ReplyValue): void {
  const pending = link.pendingReplies.shift();
  if (pending !== undefined) dispatchReply(step, pending, value);
}

function dispatchReply(step: StepContext, pending: PendingReply, value: ReplyValue): void {
  switch (pending.type) {
    case "ignored":
      return;
    case "ping":
      return handlePingReply(
        step,
        pending.instance,
        value instanceof ReplyError ? value.message : String(value),
      );
    case "info":
      if (typeof value === "string" && pending.instance.kind !== "sentinel")
        handleInfo(step, pending.instance, value);
      return;
    case "replicas":
      return handleCheckReply(step, pending, value);
    case "hello":
      // The hello was not published, so send the next one without waiting for the hello period.
      if (value instanceof ReplyError) pending.instance.helloSentAtMs = 0;
      return;
    case "state":
      return handleMasterStateReply(step, pending.peer, value);
    default:
      pending satisfies never;
  }
}

function handlePingReply(step: StepContext, instance: Instance, text: string): void {
  const { link } = instance;
  link.lastPingReplyAtMs = step.nowMs;
  if (AVAILABLE.test(text)) {
    link.availableAtMs = step.nowMs;
    link.pingPendingSinceMs = 0;
    if (instance.kind === "master" && text.startsWith("PONG")) instance.rebootSinceMs = undefined;
  } else if (
    text.startsWith("BUSY") &&
    instance.kind !== "sentinel" &&
    instance.isDown &&
    !instance.isScriptKilled
  ) {
    sendCommand(step, instance, ["SCRIPT", "KILL"]);
    instance.isScriptKilled = true;
  }
}

/** Handles a reply to IS-MASTER-DOWN-BY-ADDR: `[1 if the master is down, voted leader or *, vote epoch]`. */
function handleMasterStateReply(step: StepContext, peer: Peer, value: ReplyValue): void {
  peer.hasPendingQuery = false;
  if (!Array.isArray(value)) return;
  const [isDown, leader, epoch] = value as readonly ReplyValue[];
  if (value.length !== 3 || typeof leader !== "string" || typeof epoch !== "number") return;
  peer.lastReplyAtMs = step.nowMs;
  peer.reportsMasterDown = isDown === 1;
  if (leader === "*") return;
  if (peer.voteEpoch !== epoch) step.log("warning", `${peer.name} voted for ${leader} ${epoch}`);
  peer.votedFor = leader;
  peer.voteEpoch = epoch;
}

/** Handles a value from the Pub/Sub connection: a handshake reply, or `["message", channel, hello]`. */
export function handleMessage(step: StepContext, link: InstanceLink, value: ReplyValue): void {
  link.lastHelloAtMs = step.nowMs;
  // SUBSCRIBE was rejected, for example with NOAUTH. The instance is flagged `disconnected` until a later
  // attempt succeeds.
  if (link.helloRepliesDue > 0 && --link.helloRepliesDue === 0 && value instanceof ReplyError)
    return closeHelloConnection(step, link);
  if (!Array.isArray(value)) return;
  const [kind, channel, text] = value as readonly ReplyValue[];
  if (kind === "message" && channel === HELLO_CHANNEL && typeof text === "string") handleHello(step, text);
}
