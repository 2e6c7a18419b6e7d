// Tracks a client's keys on the owner of a pinned database. With RESP3, the client's own link also carries the
// invalidations. With RESP2, the owner redirects them to a second link, the feed. If a link is lost or the owner
// changes, the proxy invalidates the whole cache and enables tracking again.
import { bytesOf, byteText } from "../../base/byte-text.ts";
import type { TrackingState } from "../../commands/client.ts";
import { encodeRequest, type Part } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ProxyClient } from "../connection/client.ts";
import type { ShardLink } from "../upstream/link.ts";
import { errorText, ignoreReply } from "../upstream/reply-collector.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import { runOn } from "./own-requests.ts";
import type { LinkState } from "./owner.ts";

const PUSH_HEAD = ">2\r\n$10\r\ninvalidate\r\n";
const MESSAGE_HEAD = "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n";
const ALL_KEYS = "_\r\n";
export const INVALIDATE_ALL = bytesOf(PUSH_HEAD + ALL_KEYS);
const SCOPE_OPTIONS = { read: [], optin: ["OPTIN"], optout: ["OPTOUT"], broadcast: ["BCAST"] } as const;
const TRACKING_LOST = new ReplyError("ERR a connection was lost while the proxy enabled tracking");

interface Feed {
  readonly node: ProxyShard;
  readonly link: ShardLink;
}

type Phase =
  | { readonly kind: "off" }
  /** The cache has been invalidated, and changes are being missed. */
  | { readonly kind: "lost" }
  /** `applied` is the state that the owner has. It is undefined until the owner has confirmed one. */
  | {
      readonly kind: "on";
      readonly link: ShardLink;
      readonly feed: Feed | undefined;
      applied?: TrackingState;
    };

export class OwnerTracking implements LinkState {
  #phase: Phase = { kind: "off" };

  /** @param onFeedLost must close the own link, because a reply there may already be outdated */
  constructor(
    private readonly client: ProxyClient,
    private readonly onFeedLost: (reason: string) => void,
  ) {}

  get isActive(): boolean {
    return this.client.tracking !== undefined;
  }

  /** True while the owner does not track as the client's state requires. */
  get needsSetup(): boolean {
    return this.isActive && (this.#phase.kind !== "on" || this.#phase.applied !== this.client.tracking);
  }

  /** Returns the CLIENT CACHING request for the current command. A transaction counts as one command. */
  takeCaching(): Uint8Array | undefined {
    const { tracking } = this.client;
    if (tracking?.hasCaching !== true) return undefined;
    tracking.hasCaching = false;
    return encodeRequest(["CLIENT", "CACHING", tracking.scope === "optin" ? "YES" : "NO"]);
  }

  /** Rejects with a ReplyError. */
  async setUp(node: ProxyShard, link: ShardLink, protocol: 2 | 3): Promise<void> {
    const state = this.client.tracking!;
    const before = this.#phase;
    const phase: Phase =
      before.kind === "on"
        ? before
        : { kind: "on", link, feed: protocol === 2 ? this.#openFeed(node) : undefined };
    this.#phase = phase;
    const words: Part[] = ["CLIENT", "TRACKING", "ON", ...SCOPE_OPTIONS[state.scope]];
    if (state.noLoop) words.push("NOLOOP");
    if (phase.feed !== undefined)
      words.push("REDIRECT", errorText(await runOn(phase.feed.link, ["CLIENT", "ID"])));
    const known = new Set(phase.applied?.prefixes);
    for (const prefix of state.prefixes) if (!known.has(prefix)) words.push("PREFIX", bytesOf(prefix));
    if (this.#phase === phase) await runOn(link, words);
    if (this.#phase !== phase) throw TRACKING_LOST;
    phase.applied = state;
    // In broadcast mode, other connections may have filled the cache since the loss.
    if (before.kind === "lost" && state.scope === "broadcast") this.#push(ALL_KEYS);
  }

  #openFeed(node: ProxyShard): Feed {
    const link = node.openDedicatedLink({ protocol: 3, database: 0 });
    link.pushes = {
      mayBePush: (type) => type === PUSH_HEAD.charCodeAt(0),
      takePush: (frame) => this.takePush("invalidate", frame),
    };
    link.onDisconnected = () => this.onFeedLost("the connection for its invalidations was lost");
    return { node, link };
  }

  takePush(word: string, frame: Uint8Array): boolean {
    if (word === "invalidate") this.#push(byteText(frame).slice(PUSH_HEAD.length));
    return true;
  }

  onLost(): void {
    const phase = this.#phase;
    if (phase.kind !== "on") return;
    this.stop();
    this.#phase = { kind: "lost" };
    if (phase.applied !== undefined) this.#push(ALL_KEYS);
  }

  /** @param keys a RESP3 array, or `ALL_KEYS` */
  #push(keys: string): void {
    const { profile, replies, tracking } = this.client;
    if (tracking === undefined) return;
    const { redirect, target } = tracking;
    if (target.isDisconnected) {
      tracking.isBroken = true;
      if (profile.protocol === 3 && target !== this.client)
        replies.push(bytesOf(`>2\r\n$21\r\ntracking-redir-broken\r\n:${redirect}\r\n`));
    } else if (target.profile.protocol === 3) target.replies.push(bytesOf(PUSH_HEAD + keys));
    else if (redirect !== 0 && target.subscriptions.count > 0)
      target.replies.push(bytesOf(MESSAGE_HEAD + (keys === ALL_KEYS ? "$-1\r\n" : keys)));
  }

  stop(): void {
    const phase = this.#phase;
    this.#phase = { kind: "off" };
    if (phase.kind !== "on") return;
    if (phase.link.isOpen) phase.link.send(ignoreReply, encodeRequest(["CLIENT", "TRACKING", "OFF"]));
    if (phase.feed === undefined) return;
    phase.feed.link.onDisconnected = undefined;
    phase.feed.node.closeDedicatedLink(phase.feed.link);
  }
}
