// A wrapper around a node's cluster state machine that exposes received and sent messages to the invariant
// checks (invariants.ts).
import type { BusMessage, LinkId } from "../../src/cluster/bus/message.ts";
import { decodeOwnMessage } from "../../src/cluster/bus/own-messages.ts";
import { mayBeReplaced } from "../../src/cluster/claims.ts";
import type { ClusterEffect, ClusterEvent } from "../../src/cluster/events.ts";
import type { ClusterMachine } from "../../src/cluster/machine.ts";
import { isInHandshake } from "../../src/cluster/node.ts";
import type { Answer, ClusterRequest } from "../../src/cluster/requests/request.ts";

function isInSyncMessage({ body }: BusMessage): boolean {
  const message = body.type === "module" ? decodeOwnMessage(body) : undefined;
  return typeof message === "object" && /^(record|promise|status|takeOver|nomination)/.test(message.type);
}

export class WatchedMachine implements ClusterMachine {
  readonly state: ClusterMachine["state"];
  readonly serveHere: Uint8Array;

  /**
   * @param outgoing receives the messages that the state machine's latest step sends
   * @param onMessage called after the state machine has processed a message. Normally a master resolves a
   * config epoch collision by taking a new epoch. It postpones that after being offline, because one of its
   * replicas may have been promoted meanwhile. `deferredCollisions` is true in that case.
   * @param isForeign true to drop the messages of the in-sync protocol, in both directions
   */
  constructor(
    private readonly machine: ClusterMachine,
    private readonly outgoing: BusMessage[],
    private readonly onMessage: (message: BusMessage, deferredCollisions: boolean) => void,
    private readonly isForeign: boolean,
  ) {
    this.state = machine.state;
    this.serveHere = machine.serveHere;
  }

  start(nowMs: number): readonly ClusterEffect[] {
    return this.#watch(this.machine.start(nowMs));
  }

  step(event: ClusterEvent, nowMs: number): readonly ClusterEffect[] {
    if (this.isForeign && event.type === "received" && isInSyncMessage(event.message)) return this.#watch([]);
    const isProcessed = event.type === "received" && !this.#endsRedundantHandshake(event.link, event.message);
    const deferredCollisions = isProcessed && mayBeReplaced(this.state); // read before the step, which may change it
    const effects = this.#watch(this.machine.step(event, nowMs));
    if (isProcessed) this.onMessage(event.message, deferredCollisions);
    return effects;
  }

  /**
   * Returns true if the message is the reply to a MEET that was sent to an already known node. As in Redis,
   * such a reply only ends the handshake. The sender's slots are processed with its next heartbeat.
   */
  #endsRedundantHandshake(link: LinkId, { header }: BusMessage): boolean {
    const node = this.state.links.get(link)?.node;
    return node !== undefined && isInHandshake(node) && this.state.nodes.has(header.sender);
  }

  ask(request: ClusterRequest, nowMs: number): { answer: Answer; effects: readonly ClusterEffect[] } {
    const { answer, effects } = this.machine.ask(request, nowMs);
    return { answer, effects: this.#watch(effects) };
  }

  #watch(all: readonly ClusterEffect[]): readonly ClusterEffect[] {
    const effects = this.isForeign
      ? all.filter((effect) => effect.type !== "send" || !isInSyncMessage(effect.message))
      : all;
    this.outgoing.length = 0;
    for (const effect of effects) if (effect.type === "send") this.outgoing.push(effect.message);
    return effects;
  }
}
