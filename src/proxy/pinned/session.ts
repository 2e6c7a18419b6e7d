// Sends one client's requests to the owner of its pinned database, in order. All requests in flight use one link.
// A request that has certainly not run is repeated until the slot map names a node that accepts it. If an outcome is
// unknown, the client is disconnected, as by the crash of a single server: libraries recover from that, but often
// not from an error reply.
import { formatScriptUser } from "../../acl/script-user.ts";
import { pinnedSlotOf } from "../../engine/pinned-slots.ts";
import { after, monotonicMs, steadyMs, type Timer } from "../../io/clock.ts";
import { openSockets } from "../../io/sockets.ts";
import {
  DATABASE_OUT_OF_RANGE,
  LOADING,
  NO_REPLICAS,
  READ_ONLY_REPLICA,
  type ReplyError,
  ROLE_CHANGED,
  SELECT_IN_CLUSTER,
  TOO_MANY_CLIENTS,
} from "../../resp/errors.ts";
import type { ShardLink } from "../upstream/link.ts";
import type { ConnectionProfile } from "../upstream/profile.ts";
import { deliverReply, errorBytes, ignoreReply } from "../upstream/reply-collector.ts";
import type { ProxyShard } from "../upstream/shard.ts";
import type { PinnedClient } from "./client.ts";
import { type DataAccess, PinnedRequest } from "./request.ts";
import { ClientTracking } from "./tracking.ts";
import { DBSIZE, WriteOrigins } from "./wait.ts";

/** How long requests wait for an owner if the pool has no `timeout`: twice the default `cluster-node-timeout`. */
const OWNER_WAIT_MS = 30_000;
const MIN_RETRY_MS = 5;
const MAX_RETRY_MS = 100;
/** For this long after a failover, NOREPLICAS means that the replicas are still attaching. */
const REPLICA_WAIT_MS = 10_000;
/** The texts are specific, because a script that has run may return its own error with one of these codes. */
const NOT_SERVING =
  /^(CLUSTERDOWN (The cluster is down|Hash slot not served|this node cannot)|TRYAGAIN The slot of this pinned|MASTERDOWN Link with|ERR WAIT(AOF)? cannot be used with replica)/;
const ACCESS_DENIED = /\b(WRONGPASS|NOAUTH|NOPERM) /;
const NO_DATABASE = new Set([SELECT_IN_CLUSTER.message, DATABASE_OUT_OF_RANGE.message]);

/** Identifies a connection to an owner. State that a request has left there is lost with either. */
export interface LinkStamp {
  readonly link: ShardLink;
  readonly connection: number;
  readonly term?: number;
}

export class PinnedSession<Client extends PinnedClient = PinnedClient> {
  slot = 0;
  owner!: ProxyShard;
  sharedLink!: ShardLink;
  readonly tracking: ClientTracking = new ClientTracking(this);
  readonly writes: WriteOrigins = new WriteOrigins(this);
  /** The latest request, while any is in flight. */
  lastSent: PinnedRequest | undefined;
  /** Incremented when the owner, the database, the protocol or the user changes. */
  #term = 0;
  #movedAtMs = 0;
  #profile: ConnectionProfile | undefined;
  /** The client's rules, as the links pass them to the owner. */
  #scriptUser: string | undefined;
  #ownLink: ShardLink | undefined;
  /** The link of the latest request. */
  #link!: ShardLink;
  #inFlightCount = 0;
  /** The requests that are repeated once none is in flight, oldest first. */
  #rejected: PinnedRequest[] = [];
  /** The unsent requests, oldest last. */
  #waiting: PinnedRequest[] = [];
  /** Defined from a rejection until the next reply. Meanwhile, one request at a time is sent. */
  #outage: { readonly sinceMs: number; cause: string } | undefined;
  #retry: Timer | undefined;

  constructor(readonly client: Client) {}

  get hasRejected(): boolean {
    return this.#rejected.length > 0;
  }

  /** Call with the client's latest request. */
  submit(request: PinnedRequest): void {
    request.caching = this.tracking.caching;
    if (this.#waiting.length === 0 && this.#prepare(request)) return this.#send(request);
    this.#waiting.unshift(request);
    this.client.waitForLatestReply();
    this.advance();
  }

  /** Makes the next keyless request run on the real owner, even if the slot map is outdated. */
  confirmOwner(): void {
    this.submit(new PinnedRequest(this, ignoreReply, "read", DBSIZE));
  }

  /** Sends the waiting requests as far as their order permits, and first restores tracking if it was lost. */
  advance(): void {
    if (this.tracking.isOn && this.#inFlightCount === 0 && this.#retry === undefined) {
      this.locate();
      const setup = this.tracking.takeSetup();
      if (setup !== undefined) return this.#send(setup);
    }
    while (this.#waiting.length > 0 && this.#prepare(this.#waiting.at(-1)!)) this.#send(this.#waiting.pop()!);
  }

  /** Returns true if the request can be sent now. */
  #prepare(request: PinnedRequest): boolean {
    if (this.#retry !== undefined || this.client.isDisconnected) return false;
    this.locate();
    if (this.tracking.needsSetup) return false;
    if (this.lastSent === undefined) return true;
    if (formatScriptUser(this.client.user) !== this.#scriptUser) return false;
    // A former owner would run a keyless request although it redirects the requests before it.
    if (request.access === "keyless" && this.lastSent.access !== "keyless") return false;
    return this.#outage === undefined && this.#linkOf(request) === this.#link;
  }

  #send(request: PinnedRequest): void {
    const link = (this.#link = this.#linkOf(request));
    this.#inFlightCount++;
    this.lastSent = request;
    link.isBlocking = false;
    request.transmit(link);
    this.client.checkBacklog(link);
  }

  /** Adopts the owner in the slot map, unless a request is in flight. The address in a redirect is never used. */
  locate(): void {
    if (this.#inFlightCount > 0) return;
    const { shardSet, profile, id } = this.client;
    const slot = pinnedSlotOf(profile.database)!;
    const owner = shardSet.shardAt(slot);
    const movedAtMs = shardSet.slots!.movedAtSteadyMs[slot]!;
    const scriptUser = formatScriptUser(this.client.user);
    const isSameClient = profile === this.#profile && scriptUser === this.#scriptUser;
    if (owner === this.owner && movedAtMs === this.#movedAtMs && isSameClient) return;
    this.#closeOwnLink();
    this.#term++;
    this.slot = slot;
    this.owner = owner;
    this.#movedAtMs = movedAtMs;
    this.#profile = profile;
    this.#scriptUser = scriptUser;
    this.sharedLink = owner.link({ ...profile, scriptUser }, id);
  }

  #linkOf(request: PinnedRequest): ShardLink {
    if (!request.needsOwnLink && !this.tracking.isOn) return this.sharedLink;
    if (this.#ownLink === undefined) {
      this.#ownLink = this.owner.openDedicatedLink({ ...this.client.profile, scriptUser: this.#scriptUser });
      this.#ownLink.onDisconnected = () => this.tracking.onLost();
      this.#ownLink.pushes = {
        mayBePush: (type) => type === 62,
        takePush: (message) => {
          this.tracking.onPush(message);
          return true;
        },
      };
    }
    return this.#ownLink;
  }

  /** Throws a ReplyError if a dedicated connection would exceed the socket limit. */
  checkSocketLimit(): void {
    if (this.#ownLink === undefined && openSockets.isAtLimit) throw TOO_MANY_CLIENTS;
  }

  #closeOwnLink(): void {
    const link = this.#ownLink;
    this.#ownLink = undefined;
    if (link !== undefined) this.owner.closeDedicatedLink(link);
  }

  /** Returns the stamp of the connection that is delivering a reply. */
  stamp(): LinkStamp {
    return { link: this.#link, connection: this.#link.connectionCount, term: this.#term };
  }

  isCurrent({ link, connection, term }: LinkStamp): boolean {
    return term === this.#term && connection === link.nextConnection;
  }

  isRejection(error: string, access: DataAccess): boolean {
    // A script may pass on these two errors of its first write, after it has published a message.
    if (error === READ_ONLY_REPLICA.message) return access !== "script";
    if (error === NO_REPLICAS.message && access !== "script")
      return this.hasRejected || steadyMs() - this.#movedAtMs < REPLICA_WAIT_MS;
    return error.startsWith(`MOVED ${this.slot} `) || error === LOADING.message || NOT_SERVING.test(error);
  }

  /** Called before the end of a reply reaches the client, which may then submit its next request. */
  onReplied(request: PinnedRequest): void {
    if (--this.#inFlightCount === 0) this.lastSent = undefined;
    if (request.access === "write" || request.access === "script") this.writes.record(this.#link);
    this.endOutage();
  }

  endOutage(): void {
    this.#outage = undefined;
  }

  onDelivered(): void {
    if (this.#waiting.length > 0) this.advance();
  }

  onRejected(request: PinnedRequest, cause: string): void {
    if (this.client.isDisconnected) return;
    const outage = (this.#outage ??= { sinceMs: monotonicMs(), cause });
    outage.cause = cause;
    if (!this.tracking.isSetup(request)) this.#rejected.push(request);
    if (--this.#inFlightCount > 0) return;
    this.lastSent = undefined;
    this.#waiting = this.#waiting.concat(this.#rejected.splice(0).toReversed());
    const waitedMs = monotonicMs() - outage.sinceMs;
    if (waitedMs > (this.client.pool.settings.timeoutMs || OWNER_WAIT_MS))
      return this.disconnect(`no node has accepted its request for ${Math.round(waitedMs)} ms: ${cause}`);
    this.#scheduleRetry(Math.min(MAX_RETRY_MS, MIN_RETRY_MS + waitedMs / 4));
    if (cause === ROLE_CHANGED.message) this.#closeOwnLink(); // the node is about to close it
    this.client.shardSet.redirects!.refreshTopology();
  }

  #scheduleRetry(delayMs: number): void {
    this.#retry = after(delayMs, () => {
      const { client } = this;
      // A client that has given up may have repeated the request on another connection.
      if (client.connection.probeEof()) return client.close();
      if (client.shardSet.redirects!.subscribed !== undefined) return this.#scheduleRetry(MIN_RETRY_MS);
      this.#retry = undefined;
      this.advance();
    });
  }

  /** Called if a node has run a request after it has rejected an earlier one. */
  onOvertaking(request: PinnedRequest): void {
    const { cause } = this.#outage!;
    if (request.access === "read") this.onRejected(request, cause);
    else this.disconnect(`a node has run only the later part of its pipeline: ${cause}`);
  }

  onFailed(request: PinnedRequest, error: ReplyError, isUnsent: boolean): void {
    if (!isUnsent) return this.disconnect(error.message);
    if (NO_DATABASE.has(error.message)) void this.client.shardSet.redirects!.pinning.check();
    else if (!ACCESS_DENIED.test(error.message)) return this.onRejected(request, error.message);
    deliverReply(request, errorBytes(error));
  }

  disconnect(reason: string): void {
    this.client.flush();
    this.client.pool.closeClient(this.client, `database ${this.client.profile.database}: ${reason}`);
  }

  /** Called when the client disconnects or leaves the pinned databases. */
  release(): void {
    this.#retry?.stop();
    this.#retry = this.#outage = undefined;
    this.#waiting = [];
    this.#rejected = [];
    this.tracking.stop();
    this.#closeOwnLink();
  }
}
