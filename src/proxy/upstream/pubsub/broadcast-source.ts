// Judges whether a cluster node can supply broadcasts. A node that is cut off from the bus still answers the proxy.
// A test message would reach applications' patterns, so the check reads the node's own record of bus PINGs.
import { byteText } from "../../../base/byte-text.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { encodeRequest } from "../../../resp/encode.ts";
import { DEFAULT_PROFILE } from "../profile.ts";
import { isError, replyWithin } from "../reply-collector.ts";
import type { ProxyShard } from "../shard.ts";

const CLUSTER_NODES = encodeRequest(["CLUSTER", "NODES"]);
const CHECK_INTERVAL_MS = 700;
const REPLY_TIMEOUT_MS = 500;
/** A node adds each denied request to its ACL log. */
const DENIED_INTERVAL_MS = 600_000;
const NODE_LINE = /^(\w{40}) \S+ \S+ \S+ (\d+) (\d+) /gm;

/** The peers that owe the node a PONG, with the time of their last one. Also those that the node does not know. */
type AwaitedPeers = ReadonlyMap<ProxyShard, string>;

const sources = new WeakMap<ProxyShard, BroadcastSource>();

const nodesOn = (node: ProxyShard): Promise<Uint8Array | undefined> =>
  replyWithin(REPLY_TIMEOUT_MS, node.link(DEFAULT_PROFILE, 0), CLUSTER_NODES);

/** All hubs of a pool share one instance per node. */
export class BroadcastSource {
  #avoidedUntilMs = 0;
  #cutOffUntilMs = 0;
  #checkAtMs = 0;
  #awaited: AwaitedPeers = new Map();
  /** The awaited peers that answered the proxy in the last check. */
  #alive: readonly ProxyShard[] = [];

  private constructor(private readonly node: ProxyShard) {}

  static of(node: ProxyShard): BroadcastSource {
    if (!sources.has(node)) sources.set(node, new BroadcastSource(node));
    return sources.get(node)!;
  }

  get isAvoided(): boolean {
    return monotonicMs() < this.#avoidedUntilMs;
  }

  /** True if most other masters answer the proxy, but not this node. */
  get isCutOff(): boolean {
    return monotonicMs() < this.#cutOffUntilMs;
  }

  avoid(forMs: number): void {
    this.#avoidedUntilMs = Math.max(this.#avoidedUntilMs, monotonicMs() + forMs);
  }

  /** Updates `isCutOff`, at a limited rate. */
  async check(masters: readonly ProxyShard[]): Promise<void> {
    if (monotonicMs() < this.#checkAtMs) return;
    const peers = masters.filter((master) => master !== this.node && master.nodeId !== undefined);
    if (peers.length === 0) return;
    this.#checkAtMs = Infinity;
    const reply = await nodesOn(this.node);
    const text = reply === undefined ? "-" : byteText(reply);
    const awaited: AwaitedPeers = text.startsWith("-") ? new Map() : awaitedIn(text, peers);
    const unheard = this.#alive.filter((peer) => awaited.get(peer) === this.#awaited.get(peer));
    if (unheard.length * 2 > peers.length) this.#cutOffUntilMs = monotonicMs() + CHECK_INTERVAL_MS;
    const suspects = awaited.size * 2 > peers.length && !this.node.isClosed ? [...awaited.keys()] : [];
    const replies = await Promise.all(suspects.map(nodesOn));
    this.#awaited = awaited;
    this.#alive = suspects.filter((_, i) => replies[i] !== undefined && !isError(replies[i]));
    this.#checkAtMs = monotonicMs() + (text.startsWith("-NOPERM") ? DENIED_INTERVAL_MS : CHECK_INTERVAL_MS);
  }
}

function awaitedIn(nodes: string, peers: readonly ProxyShard[]): AwaitedPeers {
  const lines = new Map([...nodes.matchAll(NODE_LINE)].map(([, id, ...times]) => [id, times]));
  return new Map(
    peers.flatMap((peer) => {
      const [pingSent, pongReceived = ""] = lines.get(peer.nodeId) ?? [];
      return pingSent === "0" ? [] : [[peer, pongReceived] as const];
    }),
  );
}
