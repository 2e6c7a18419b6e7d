// Implements CLIENT TRACKING on a pinned database. All requests of the client use its dedicated connection. With
// RESP3, that connection also carries the invalidations. With RESP2, the owner redirects them to a second one, the
// feed. If a connection is lost or the owner changes, the proxy invalidates the whole cache and enables tracking again.
import { RespClient } from "../../client/resp-client.ts";
import { readTracking } from "../../commands/connection/tracking.ts";
import { stateAfter, type TrackingState } from "../../commands/tracking.ts";
import type { Args } from "../../engine/args.ts";
import { after, every, type Timer } from "../../io/clock.ts";
import { bytesOf, byteText } from "../../resp/byte-text.ts";
import { encodeRequest } from "../../resp/encode.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { ShardLink } from "../upstream/link.ts";
import {
  deliverReply,
  errorText,
  ignoreReply,
  isError,
  ReplyCollector,
  type ReplyReceiver,
} from "../upstream/reply-collector.ts";
import type { MasterWatcher } from "../upstream/shard-set.ts";
import { clientWithId } from "./blocking.ts";
import type { PinnedClient } from "./client.ts";
import { OwnLinkRequest, type PinnedRequest } from "./request.ts";
import type { PinnedSession } from "./session.ts";

/** How often the owner is compared with the slot map, for a client that sends no requests. */
const POLL_INTERVAL_MS = 100;
const PUSH_HEAD = ">2\r\n$10\r\ninvalidate\r\n";
const MESSAGE_HEAD = "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n";
const ALL_KEYS = "_\r\n";
const TRACKING_OFF = encodeRequest(["CLIENT", "TRACKING", "OFF"]);
const SCOPE_OPTIONS = { read: [], optin: ["OPTIN"], optout: ["OPTOUT"], broadcast: ["BCAST"] } as const;

class SetupRequest extends OwnLinkRequest {
  override transmit(link: ShardLink): void {
    this.session.tracking.enableOn(link, this);
  }
}

export class ClientTracking implements MasterWatcher {
  state: TrackingState | undefined;
  /** True while the owner does not track as `state` requires. The client's requests then wait. */
  needsSetup = false;
  /** The CLIENT CACHING request that applies to the current command. */
  caching: Uint8Array | undefined;
  #target: PinnedClient | undefined;
  #feed: RespClient<Uint8Array> | undefined;
  #feedId = "";
  /** The connection that tracks, and the prefixes that it has. */
  #enabled: { readonly link: ShardLink; readonly prefixes: readonly string[] } | undefined;
  /** The pending reply to CLIENT TRACKING ON. */
  #caller: ReplyReceiver | undefined;
  #hasMissedChanges = false;
  #poll: Timer | undefined;

  constructor(private readonly session: PinnedSession) {}

  get isOn(): boolean {
    return this.state !== undefined;
  }

  /** Handles CLIENT TRACKING. No reply may be pending. */
  configure(args: Args): void {
    const { session } = this;
    const { client } = session;
    const request = readTracking(args, this.state, (id) => clientWithId(client, id) !== undefined);
    if (request === undefined) {
      this.stop();
      return client.reply((reply) => reply.ok());
    }
    session.checkSocketLimit();
    this.#target = request.redirect === 0 ? client : clientWithId(client, request.redirect);
    this.state = stateAfter(request, this.state);
    this.needsSetup = true;
    this.#caller = client.reserveDedicatedReply();
    client.shardSet.redirects!.watchers.add(this);
    this.#poll ??= every(POLL_INTERVAL_MS, () => session.advance());
    session.advance();
  }

  /** Being a watcher only makes the proxy refresh its slot map more often. */
  untilSubscribed(): Promise<void> {
    return Promise.resolve();
  }

  /** Call before each command that CLIENT CACHING applies to. A transaction counts as one command. */
  consumeCaching(): void {
    const { state } = this;
    if (state === undefined) return;
    this.caching = state.hasCaching
      ? encodeRequest(["CLIENT", "CACHING", state.scope === "optin" ? "YES" : "NO"])
      : undefined;
    state.hasCaching = false;
  }

  /** Returns a request for one attempt to enable tracking, if that is needed. */
  takeSetup(): PinnedRequest | undefined {
    if (!this.needsSetup) return undefined;
    const receiver = new ReplyCollector((reply) => this.#onSetupReply(reply));
    return new SetupRequest(this.session, receiver, "keyless", TRACKING_OFF);
  }

  isSetup(request: PinnedRequest | undefined): boolean {
    return request instanceof SetupRequest;
  }

  enableOn(link: ShardLink, request: PinnedRequest): void {
    const needsFeed = this.session.client.profile.protocol === 2;
    const enable = (): void => {
      const { scope, noLoop, prefixes } = this.state!;
      const added = prefixes.filter((prefix) => this.#enabled?.prefixes.includes(prefix) !== true);
      if (this.#enabled === undefined) link.send(ignoreReply, TRACKING_OFF);
      const options = [...SCOPE_OPTIONS[scope], ...(noLoop ? ["NOLOOP"] : [])];
      const words = [
        "CLIENT",
        "TRACKING",
        "ON",
        ...(needsFeed ? ["REDIRECT", this.#feedId] : []),
        ...options,
      ];
      link.send(
        request,
        encodeRequest([...words, ...added.flatMap((prefix) => ["PREFIX", bytesOf(prefix)])]),
      );
    };
    if (needsFeed && this.#enabled === undefined) this.#openFeed(enable, request);
    else enable();
  }

  #openFeed(onReady: () => void, request: PinnedRequest): void {
    const { address, connectOptions, connectTimeoutMs } = this.session.owner;
    this.#feed?.close();
    const fail = (reason: string): void => {
      this.#feed?.close();
      request.fail(new ReplyError(reason), true);
    };
    if (address === undefined) return fail("the owner is unknown");
    let isReady = false;
    const timeout = after(
      connectTimeoutMs,
      () => this.#feed === feed && fail("the owner does not reply"),
      false,
    );
    const feed: RespClient<Uint8Array> = new RespClient(
      { ...address, ...connectOptions },
      {
        read: (reader) => reader.nextEncoded(),
        connectTimeoutMs,
        isAuthOptional: true,
        connected: () => feed.request("HELLO", 3),
        onReply: (reply) => {
          if (isReady) return this.onPush(reply);
          timeout.stop();
          if (isError(reply)) return deliverReply(request, reply);
          isReady = true;
          this.#feedId = /\r\nid\r\n:(\d+)/.exec(byteText(reply))?.[1] ?? "";
          onReady();
        },
        closed: ({ reason }) => {
          timeout.stop();
          if (!isReady) fail(reason);
          else if (this.session.lastSent === undefined) this.onLost();
          else this.session.disconnect(`the connection for its invalidations was lost: ${reason}`);
        },
      },
    );
    this.#feed = feed;
  }

  #onSetupReply(reply: Uint8Array): void {
    const caller = this.#caller;
    this.#caller = undefined;
    if (this.state === undefined) return;
    if (!isError(reply)) {
      this.needsSetup = false;
      this.#enabled = { link: this.session.stamp().link, prefixes: this.state.prefixes };
      // In broadcast mode, other connections may have filled the cache since the loss.
      if (this.#hasMissedChanges && this.state.scope === "broadcast") this.#push(ALL_KEYS);
      this.#hasMissedChanges = false;
    } else if (this.#enabled === undefined && !this.#hasMissedChanges) this.stop();
    else return this.session.disconnect(`the owner refuses CLIENT TRACKING: ${errorText(reply)}`);
    if (caller !== undefined) deliverReply(caller, reply);
  }

  /** Called when the dedicated connection or the feed closes. */
  onLost(): void {
    if (this.#enabled === undefined) return;
    this.#enabled = undefined;
    this.#feed?.close();
    this.needsSetup = this.#hasMissedChanges = true;
    this.#push(ALL_KEYS);
  }

  onPush(message: Uint8Array): void {
    this.#push(byteText(message).slice(PUSH_HEAD.length));
  }

  /** @param keys a RESP3 array, or `ALL_KEYS` */
  #push(keys: string): void {
    const { state, session } = this;
    const target = this.#target!;
    if (state === undefined) return;
    if (target.isDisconnected) {
      state.isBroken = true;
      if (session.client.profile.protocol === 3)
        session.client.push(bytesOf(`>2\r\n$21\r\ntracking-redir-broken\r\n:${state.redirect}\r\n`));
    } else if (target.profile.protocol === 3) target.push(bytesOf(PUSH_HEAD + keys));
    else if (state.redirect !== 0 && target.subscriptionCount > 0)
      target.push(bytesOf(MESSAGE_HEAD + (keys === ALL_KEYS ? "$-1\r\n" : keys)));
  }

  stop(): void {
    if (this.state === undefined) return;
    const { session } = this;
    // The proxy may have closed the client, while the target of REDIRECT keeps its cache.
    if (session.client.isDisconnected && this.#target !== session.client) this.#push(ALL_KEYS);
    this.#enabled?.link.send(ignoreReply, TRACKING_OFF);
    this.#feed?.close();
    this.#poll?.stop();
    session.client.shardSet.redirects?.watchers.delete(this);
    this.state = this.caching = this.#enabled = this.#feed = this.#poll = this.#target = undefined;
    this.needsSetup = this.#hasMissedChanges = false;
    if (this.isSetup(session.lastSent))
      session.disconnect("tracking has ended while the proxy was restoring it");
  }
}
