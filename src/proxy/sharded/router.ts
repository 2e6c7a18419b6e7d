// Sends one client's requests to the shards of their keys, and follows a cluster's redirects.
import { formatScriptUser } from "../../acl/script-user.ts";
import { flagBit } from "../../commands/flags.ts";
import type { Row } from "../../commands/table.ts";
import { openSockets } from "../../io/sockets.ts";
import { ReplyError, TOO_MANY_CLIENTS } from "../../resp/errors.ts";
import type { ClientPool, ProxyClient } from "../connection/client.ts";
import { commonPartition } from "../routing/common-partition.ts";
import type { ShardLink } from "../upstream/link.ts";
import { type ConnectionProfile, keyOf } from "../upstream/profile.ts";
import type { PublishRequest, PubSubHub } from "../upstream/pubsub/hub.ts";
import type { Recipients } from "../upstream/pubsub/recipients.ts";
import { PINNED_DATABASE_ADVICE, RedirectingRequest } from "../upstream/redirecting-request.ts";
import type { ReplyReceiver } from "../upstream/reply-collector.ts";
import type { ReplyRewrite } from "../upstream/rewriting.ts";
import { NO_SCRIPTS, type ScriptCache } from "../upstream/script-cache.ts";
import type { Links, ShardSet } from "../upstream/shard-set.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import type { PartialAnswers } from "./partial-answers.ts";

/** The pool, as the sessions see it. */
export interface SessionPool extends ClientPool {
  readonly set: ShardSet;
  readonly hub: PubSubHub;
  /** Supplies the subscribers of a pinned database with the keyspace notifications of the other databases. */
  readonly notificationHub: PubSubHub;
  /** Those two hubs, and the hubs that subscribe as other users. */
  readonly hubs: ReadonlySet<PubSubHub>;
  readonly recipients: Recipients;
  readonly scripts: ScriptCache;
  readonly partialAnswers: PartialAnswers;
  /** The databases that all shards are known to have. */
  readonly databases: Set<number>;
  readonly port: number;
  readonly startedAtMs: number;
  readonly acceptedCount: number;
  /** Number of parts that multi-key requests were split into. */
  fragmentCount: number;
}

/** The shards that a client uses. The client adopts a new topology between transactions, while no reply is pending. */
export interface ShardView {
  readonly set: ShardSet;
  readonly revision: number;
}

/** What all sessions of a client share. */
interface ClientSessions {
  readonly view: ShardView;
  /** Resolves when other proxies can list the client in its pinned database. Undefined if there is no need to wait. */
  untilListed(): Promise<void> | undefined;
}

export class ShardRouter {
  /** The shard connections that this client shares with other clients. */
  links!: Links;
  /** The client's profile, plus its rules once it has sent a script. */
  profile!: ConnectionProfile;
  /** Shard connections of this client alone, for blocking commands, WATCH and searches in a cluster. */
  readonly #dedicatedLinks = new Map<ProxyShard, ShardLink>();
  /** What the links were chosen for. */
  #basis:
    | {
        readonly view: ShardView;
        readonly profile: ConnectionProfile;
        readonly scriptUser: string | undefined;
      }
    | undefined;

  constructor(
    readonly client: ProxyClient,
    readonly pool: SessionPool,
    readonly sessions: ClientSessions,
  ) {}

  get set(): ShardSet {
    return this.sessions.view.set;
  }

  /** Returns false if the request needs `updateLinks` first. */
  hasLinksFor({ command }: Row): boolean {
    const basis = this.#basis;
    if (basis?.view !== this.sessions.view || basis.profile !== this.client.profile) return false;
    const needsUser = this.#needsUser(command);
    if (!needsUser && command.duringMulti === undefined) return true;
    const scriptUser = formatScriptUser(this.client.user);
    return scriptUser === basis.scriptUser && (!needsUser || scriptUser === this.profile.scriptUser);
  }

  /** True if the node needs the client's rules: for a script, or to keep a search away from database 0's indexes. */
  #needsUser({ runs, coversCluster }: Row["command"]): boolean {
    return runs !== undefined || (coversCluster === true && this.client.user.rules.hasDatabaseRules);
  }

  /** No reply may be pending, because a request on a new link could overtake an earlier one. */
  updateLinks({ command }: Row): void {
    const { id, profile, transaction, user } = this.client;
    const { view } = this.sessions;
    const scriptUser = formatScriptUser(user);
    const before = this.#basis;
    if (before === undefined || keyOf(before.profile) !== keyOf(profile)) this.closeDedicatedLinks();
    // Blocking clients must not reconnect for each slot that moves. Other links may have a redirected WATCH.
    else if (before.view !== view)
      this.closeDedicatedLinks((link, shard) => link.isBlocking && view.set.shards.includes(shard));
    this.#basis = { view, profile, scriptUser };
    // The clients without scripts share their connections, whatever their users are.
    this.profile =
      !this.#needsUser(command) && transaction === undefined ? profile : { ...profile, scriptUser };
    this.links = view.set.linksOf(this.profile, id);
  }

  partitionOfArg(index: number): number {
    const { bytes, u32, argv } = this.pool.requests;
    const at = u32[argv + index * 2]!;
    return this.set.partitionOf(bytes, at, at + u32[argv + index * 2 + 1]!);
  }

  /** Returns the common partition of the request's keys, or 0 without keys. Throws a CROSSSLOT ReplyError. */
  partitionOfKeys(id: number): number {
    return commonPartition(this.pool.commands.table, id, this.pool.args, this);
  }

  crossSlotError(subject: string): ReplyError {
    const { redirects, settings } = this.set;
    if (redirects !== undefined)
      return new ReplyError(
        `CROSSSLOT ${subject} belong to different slots: give them the same {hash tag}, or ${PINNED_DATABASE_ADVICE}`,
      );
    const [open, close] = settings.spread.hashTag;
    const advice =
      open === undefined
        ? "set 'hash_tag' in the proxy configuration, and give them the same hash tag"
        : `give them the same ${open}hash tag${close}`;
    return new ReplyError(`CROSSSLOT ${subject} belong to different shards: ${advice}`);
  }

  /** Returns the correction of the reply for a message that is about to be published in the partition. */
  recountOf(request: PublishRequest, partition: number): ReplyRewrite | undefined {
    const { client, pool, set } = this;
    return pool.recipients.recountOf(request, set, set.shardAt(partition), client.profile.database);
  }

  /** Like `ScriptCache.observe`. A client with its own login sends single requests, and loads its own scripts. */
  observeScripts(row: Row, args = this.pool.args): readonly string[] {
    return this.client.profile.login === undefined ? this.pool.scripts.observe(row, args) : NO_SCRIPTS;
  }

  /**
   * Sends the current request on a shared connection.
   * @param scripts the SHA1 digests that the request names
   */
  forward(partition: number, receiver: ReplyReceiver, flags = 0, scripts = NO_SCRIPTS): void {
    const { client } = this;
    const { decoder } = client.loop;
    const links = this.linksFor(flags);
    if (client.isRequestInInput)
      return this.sendOn(
        links,
        partition,
        receiver,
        this.pool.requests.bytes,
        decoder.start,
        decoder.at,
        scripts,
      );
    const bytes = client.request();
    this.sendOn(links, partition, receiver, bytes, 0, bytes.length, scripts);
  }

  /**
   * Calls `send` with a link to every shard. No redirect corrects a request without keys, so a cluster's masters are
   * checked first, and input is suspended until the latest reply is complete.
   */
  withAllShards(send: (links: readonly ShardLink[]) => void): void {
    const { client, set } = this;
    if (set.redirects === undefined) return send(this.links.all);
    client.loop.awaitLatestReply();
    void set.redirects.syncMasters().then(() => {
      if (client.isDisconnected) return;
      this.links = set.linksOf(this.profile, client.id);
      send(this.links.all);
    });
  }

  /** @param flags the command's flags */
  linksFor(flags: number): readonly ShardLink[] {
    const { reads, writes } = this.links;
    // Scripts are loaded only on masters. Reads under WATCH decide what is written, so they must not be stale.
    const isRead = (flags & (flagBit.readonly | flagBit.noscript)) === flagBit.readonly;
    return reads === writes || !isRead || this.client.isInTransaction ? writes : reads;
  }

  sharedLinkTo(shard: ProxyShard): ShardLink {
    return shard.link(this.profile, this.client.id);
  }

  /** Sends the request in [from, to) and follows cluster redirects. The caller may reuse the bytes. */
  sendOn(
    links: readonly ShardLink[],
    index: number,
    receiver: ReplyReceiver,
    bytes: Uint8Array,
    from = 0,
    to = bytes.length,
    scripts = NO_SCRIPTS,
  ): void {
    const { redirects } = this.set;
    const link = links[index]!;
    if (scripts.length > 0) this.pool.scripts.loadOn(link, scripts);
    if (redirects === undefined) link.send(receiver, bytes, from, to);
    else {
      const linkTo = (shard: ProxyShard): ShardLink =>
        this.pool.scripts.loadOn(this.sharedLinkTo(shard), scripts);
      const { reads, writes } = this.links;
      const master = links === reads && reads !== writes ? writes[index] : undefined;
      const retryContext = { redirects, linkTo, claimRetry: this.createRetryGuard(), master };
      new RedirectingRequest(bytes.slice(from, to), receiver, retryContext, link).send();
    }
    this.client.loop.backpressure.onSent(link);
  }

  /**
   * Returns a function that permits a retry of the latest request only if no further request has been sent,
   * which preserves the order. Permitting the retry suspends input until the reply arrives.
   */
  createRetryGuard(): () => boolean {
    const { loop, replies } = this.client;
    const count = replies.reservedCount;
    return () => {
      if (replies.reservedCount !== count) return false;
      loop.awaitLatestReply();
      return true;
    };
  }

  /**
   * Sends the current request on a dedicated connection. To preserve the order, no reply may be pending, and
   * input is suspended until this request's reply arrives.
   * @param canRetry false to pass TRYAGAIN on to the client
   */
  forwardDedicated(partition: number, isBlocking: boolean, canRetry = true): void {
    const { client } = this;
    const bytes = client.request();
    const { redirects } = this.set;
    const prepare = (link: ShardLink): ShardLink => {
      link.isBlocking = isBlocking;
      return link;
    };
    const link = prepare(this.dedicatedLink(partition));
    const pendingReply = isBlocking ? client.loop.block(bytes) : client.reserveAwaitedReply();
    if (pendingReply === undefined) return;
    if (redirects === undefined) return link.send(pendingReply, bytes);
    const retryContext = {
      redirects,
      linkTo: (shard: ProxyShard): ShardLink => prepare(this.#dedicatedLinkTo(shard)),
      claimRetry: () => canRetry,
    };
    new RedirectingRequest(bytes, pendingReply, retryContext, link).send();
  }

  /** Throws a ReplyError if a new connection would exceed the socket limit. */
  dedicatedLink(partition: number): ShardLink {
    const shard = this.set.shardAt(partition);
    if (openSockets.isAtLimit && !this.#dedicatedLinks.has(shard)) throw TOO_MANY_CLIENTS;
    return this.#dedicatedLinkTo(shard);
  }

  #dedicatedLinkTo(shard: ProxyShard): ShardLink {
    // A script may follow WATCH on this connection.
    const { profile, scriptUser } = this.#basis!;
    const link = this.#dedicatedLinks.get(shard) ?? shard.openDedicatedLink({ ...profile, scriptUser });
    if (this.client.isDisconnected) shard.closeDedicatedLink(link);
    else this.#dedicatedLinks.set(shard, link);
    return link;
  }

  /** Closes the dedicated links on which a script would run with former rules. */
  closeLinksOfFormerUser(): void {
    this.closeDedicatedLinks(({ profile }) => profile.scriptUser === this.#basis!.scriptUser);
  }

  closeDedicatedLinks(isKept?: (link: ShardLink, shard: ProxyShard) => boolean): void {
    for (const [shard, link] of this.#dedicatedLinks) {
      if (isKept?.(link, shard) === true) continue;
      this.#dedicatedLinks.delete(shard);
      shard.closeDedicatedLink(link);
    }
  }
}
