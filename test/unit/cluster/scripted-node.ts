// Test fixture: one cluster state machine whose peers are scripted by the test, so that a test can trigger
// any single decision.
import type { Body, GossipEntry, Header } from "../../../src/cluster/bus/message.ts";
import {
  decodeOwnMessage,
  encodeOwnMessage,
  type OwnMessage,
} from "../../../src/cluster/bus/own-messages.ts";
import type { ClusterEffect } from "../../../src/cluster/events.ts";
import { hasFailed, isSuspected } from "../../../src/cluster/node.ts";
import type { ClusterOptions, KeyspaceView } from "../../../src/cluster/options.ts";
import { OneNode } from "./one-node.ts";

const TIMEOUT_MS = 1000;

/**
 * A node with an inbound and an outbound link to every known peer. Tests deliver messages on behalf of the
 * peers.
 */
export class ScriptedNode extends OneNode {
  readonly #inbound = new Map<string, number>();

  constructor(text: string, options: Partial<ClusterOptions> = {}, view: Partial<KeyspaceView> = {}) {
    super(text, { nodeTimeoutMs: TIMEOUT_MS, ...options }, view);
    const outbound = this.effects.filter((effect) => effect.type === "connect");
    this.linkAll();
    for (const [i, { node, link }] of outbound.entries()) {
      this.feed({ type: "accepted", link: -1 - i, localIp: "10.0.0.1", remoteIp: "10.0.0.9" });
      this.#inbound.set(node, -1 - i);
      this.feed({ type: "received", link, message: { header: this.header(node), body: pong([]) } });
    }
  }

  feed(event: Parameters<OneNode["machine"]["step"]>[0]): readonly ClusterEffect[] {
    const effects = this.machine.step(event, this.nowMs);
    this.effects.push(...effects);
    return effects;
  }

  header(id: string, change: Partial<Header> = {}): Header {
    const node = this.state.nodes.get(id)!;
    const shardMaster = this.state.shardMasterOf(node) ?? node;
    return {
      sender: id,
      master: node.masterId,
      slots: shardMaster.slots.slice(),
      currentEpoch: this.state.currentEpoch,
      configEpoch: shardMaster.configEpoch,
      offset: 0,
      ip: node.ip,
      port: node.port,
      otherPort: 0,
      busPort: node.busPort,
      flags: node.flags,
      clusterOk: true,
      paused: false,
      forceAck: false,
      ...change,
    };
  }

  receive(id: string, body: Body, change: Partial<Header> = {}): readonly ClusterEffect[] {
    const message = { header: this.header(id, change), body };
    return this.feed({ type: "received", link: this.#inbound.get(id)!, message });
  }

  /** Delivers one of slotmesh's own messages from a peer. */
  receiveOwn(from: string, message: OwnMessage, change: Partial<Header> = {}): void {
    this.receive(from, encodeOwnMessage(message), change);
  }

  /**
   * Returns the fields and the receiver of each own message of this type that the node has sent since the last call.
   * Also discards all other pending `send` effects.
   */
  takeOwn(type: OwnMessage["type"]): object[] {
    return this.take("send").flatMap(({ link, message: { body } }) => {
      const message = body.type === "module" ? decodeOwnMessage(body) : undefined;
      if (typeof message !== "object" || message.type !== type) return [];
      const { type: _, ...fields } = message;
      return [{ to: this.state.links.get(link)?.node?.id, ...fields }];
    });
  }

  /** Advances time by `forMs`. After each tick, every connected peer that is not in `silent` sends a PONG. */
  runWithPongs(forMs: number, silent: readonly string[]): void {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs;) {
      this.wait(100);
      for (const node of this.state.peers()) {
        if (silent.includes(node.id) || node.link === undefined || !node.linkUp) continue;
        const message = { header: this.header(node.id), body: pong([]) };
        this.feed({ type: "received", link: node.link, message });
      }
    }
  }

  healthOf(id: string): "fail" | "pfail" | "healthy" {
    const node = this.state.nodes.get(id)!;
    return hasFailed(node) ? "fail" : isSuspected(node) ? "pfail" : "healthy";
  }
}

export function pong(gossip: readonly GossipEntry[]): Body {
  return { type: "pong", gossip, extensions: {} };
}

/** Returns a PONG with one gossip entry, which reports that the node `id` has these flags. */
export function report(id: string, flags: number, pongReceivedAtSec = 0): Body {
  const entry = {
    id,
    pingSentAtSec: 0,
    pongReceivedAtSec,
    ip: "10.0.0.3",
    port: 7003,
    otherPort: 0,
    busPort: 17_003,
  };
  return pong([{ ...entry, flags }]);
}
