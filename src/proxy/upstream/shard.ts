// One backend server of a pool: its address, connections and statistics.
import type { Address } from "../../client/address.ts";
import { after } from "../../io/clock.ts";
import { contained, FaultDomain } from "../../io/fault-domain.ts";
import type { Log } from "../../io/serving/log.ts";
import type { Sharding } from "../../resp/sharded-connection.ts";
import type { PoolSettings, ShardSettings } from "../config/settings.ts";
import { CLUSTER_SLOTS, type ClusterIdentity, NOT_A_MEMBER } from "./cluster-identity.ts";
import { type ConnectOptions, connectOptionsOf } from "./connect-options.ts";
import type { Counts, Destination } from "./destination.ts";
import { ShardLink } from "./link.ts";
import { type ConnectionProfile, DEFAULT_PROFILE, keyOf } from "./profile.ts";
import { isError, replyWithin } from "./reply-collector.ts";
import type { StatsTree } from "./stats-tree.ts";

/** The values that change when a master receives a slot or a key. */
export interface Imports {
  readonly configEpoch: number;
  readonly migratedKeyCount: number;
}

/** Used if the pool has no `timeout`. */
const CONNECT_TIMEOUT_MS = 2000;
const NO_LONGER_MASTER = "this node is no longer the master; the command may have been executed";
const MASTER_CHANGED = "the master changed; the previous master may have executed the command";
/** A demoted master that is still alive redirects its pending requests within this time. */
const DEMOTION_GRACE_MS = 1000;
const UNUSED_MS = 60_000;
/** Any request can cause a handshake, so failures are logged at a limited rate. */
const HANDSHAKE_LOG_INTERVAL_MS = 10_000;
/** In a rotation, the shards and the proxy get the new password up to this far apart. */
const ROTATION_MS = 5000;

export class ProxyShard implements Destination {
  readonly name: string;
  readonly domain = FaultDomain.current;
  address: Address | undefined;
  /** The first shard at the same address. A configuration may list one server under several names. */
  server: ProxyShard = this;
  /** The ID that the slot map last had for this address. */
  nodeId: string | undefined;
  /** Identifies the server's process. Undefined until SCAN has needed it (process-check.ts). */
  runId: string | undefined;
  /** The values that SCAN has last read (process-check.ts). */
  imports: Imports | undefined;
  confirmation: Promise<void> | undefined;
  readonly counts: Counts = {
    connections: 0,
    lost: 0,
    failed: 0,
    timedOut: 0,
    refused: 0,
    requests: 0,
    requestBytes: 0,
    responses: 0,
    responseBytes: 0,
  };
  /** Number of ejections, and the Unix time of the last one. */
  ejectionCount = 0;
  ejectedAtMs = 0;
  /** Number of failures since the last reply. */
  #failures = 0;
  /** A request after `close` would open a connection that nothing closes. */
  isClosed = false;
  #hasLoggedIn = false;
  /** Time of the first refusal since the last login with the pool's credentials. */
  #loginRefusedAtMs: number | undefined;
  #handshakeLoggedAtMs = -Infinity;
  readonly masterChangeListeners = new Set<() => void>();
  /** By connection profile. */
  readonly #sharedLinks = new Map<string, ShardLink[]>();
  readonly #dedicatedLinks = new Set<ShardLink>();

  /** @param onFailureLimit called when the consecutive failures reach the pool's limit */
  constructor(
    settings: ShardSettings,
    public pool: PoolSettings,
    private readonly log: Log,
    private readonly nowMs: () => number,
    private readonly onFailureLimit: () => void,
    readonly identity: ClusterIdentity<Destination> | undefined = undefined,
  ) {
    this.name = settings.name;
    this.address = settings.address;
  }

  get connectOptions(): ConnectOptions {
    return connectOptionsOf(this.pool.user, this.pool.password, this.pool.shardTls);
  }

  get sharding(): Sharding {
    const { cluster, shards, spread } = this.pool;
    if (shards.length === 1) return "unchecked";
    if (cluster.length > 0) return "slot";
    return spread.hashTag === "{}" ? "tag" : "key";
  }

  get connectTimeoutMs(): number {
    return this.pool.timeoutMs || CONNECT_TIMEOUT_MS;
  }

  /**
   * Returns a shared link.
   * @param n selects one of the links; any non-negative integer
   */
  link(profile: ConnectionProfile, n: number): ShardLink {
    const key = keyOf(profile);
    let links = this.#sharedLinks.get(key);
    if (links === undefined) {
      links = [];
      if (profile.login?.isReleased !== true) this.#sharedLinks.set(key, links);
    }
    const { connectionCount } = this.pool;
    while (links.length < connectionCount) links.push(new ShardLink(this, profile, this.nowMs));
    return links[n % connectionCount]!;
  }

  /** Closes the shared links of a profile's login, which no client will use again. */
  release(profile: ConnectionProfile): void {
    for (const [key, links] of this.#sharedLinks) {
      if (links[0]!.profile.login?.id !== profile.login?.id) continue;
      for (const link of links) link.retire();
      this.#sharedLinks.delete(key);
    }
  }

  /** Returns a link for a single client, which must release it with `closeDedicatedLink`. */
  openDedicatedLink(profile: ConnectionProfile): ShardLink {
    const link = new ShardLink(this, profile, this.nowMs);
    this.#dedicatedLinks.add(link);
    return link;
  }

  closeDedicatedLink(link: ShardLink): void {
    this.#dedicatedLinks.delete(link);
    link.end();
  }

  switchMaster(address: Address): void {
    this.address = address;
    this.#failures = 0;
    for (const link of this.#dedicatedLinks) link.close(MASTER_CHANGED);
    for (const link of this.#shared()) {
      link.close(MASTER_CHANGED);
      link.open();
    }
    for (const listener of this.masterChangeListeners) listener();
  }

  /** Called when a cluster node has lost its slots. If the node is stalled, fails its pending requests. */
  onDemoted(): void {
    const atMs = this.nowMs();
    after(DEMOTION_GRACE_MS, () => {
      for (const link of this.#all()) link.closeIfStalled(atMs, NO_LONGER_MASTER);
    });
  }

  identify(done: () => void): void {
    const { identity } = this;
    if (identity?.isKnown !== true) return done();
    const ask = (): Promise<Uint8Array | undefined> =>
      replyWithin(CONNECT_TIMEOUT_MS, this.link(DEFAULT_PROFILE, 0), CLUSTER_SLOTS);
    const onReply = contained((reply: Uint8Array | undefined) => {
      if (reply !== undefined) identity.observe(this, reply);
      done();
    });
    // The first request may only reveal that the connection to the previous server is broken.
    void ask()
      .then((reply) => (reply && isError(reply) && !this.isClosed ? ask() : reply))
      .then(onReply);
  }

  /** Called when the server turns out not to be a member. A node that is reset keeps its connections. */
  onForeign(): void {
    this.logHandshakeFailure(NOT_A_MEMBER);
    for (const link of this.#all()) if (link.isOpen) link.close(NOT_A_MEMBER);
    for (const listener of this.masterChangeListeners) listener();
  }

  isUnresponsive(forMs: number): boolean {
    return [...this.#all()].some((link) => link.isUnresponsive(forMs));
  }

  /** @param isExempt returns true for a link whose replies may be late */
  checkTimeout(isExempt?: (link: ShardLink) => boolean): void {
    if (this.pool.timeoutMs > 0)
      for (const link of this.#all()) if (isExempt?.(link) !== true) link.checkTimeout(this.pool.timeoutMs);
    // Each change of a user's rules starts new links, and leaves the former ones unused.
    for (const link of this.#shared())
      if (
        link.profile.scriptUser !== undefined &&
        link.isOpen &&
        link.pendingCount === 0 &&
        link.quietMs > UNUSED_MS
      )
        link.close();
  }

  onSuccess(): void {
    this.#failures = 0;
  }

  onFailure(): void {
    if (++this.#failures === this.pool.failureLimit) this.onFailureLimit();
    if (this.#failures >= this.pool.failureLimit) this.#failures = 0;
  }

  onLogin(): void {
    this.#hasLoggedIn = true;
    this.#loginRefusedAtMs = undefined;
  }

  claimLoginRetry(): boolean {
    if (!this.#hasLoggedIn && this.nodeId === undefined) return false;
    this.#loginRefusedAtMs ??= this.nowMs();
    return this.nowMs() - this.#loginRefusedAtMs < Math.min(ROTATION_MS, this.pool.timeoutMs || Infinity);
  }

  logLostFeed(): void {
    this.log.warn(`Pool ${this.pool.name}: the Pub/Sub connection to shard ${this.name} was lost`);
  }

  logHandshakeFailure(reason: string): void {
    if (this.nowMs() - this.#handshakeLoggedAtMs < HANDSHAKE_LOG_INTERVAL_MS) return;
    this.#handshakeLoggedAtMs = this.nowMs();
    this.log.warn(`Pool ${this.pool.name}: cannot use shard ${this.name}: ${reason}`);
  }

  /** Called when the shard leaves the pool. Pending requests still complete. */
  retire(): void {
    for (const link of this.#shared()) link.retire();
  }

  close(reason?: string): void {
    this.isClosed = true;
    for (const link of this.#all()) link.close(reason);
  }

  /** Returns the counters with Twemproxy's names. */
  counters(): StatsTree {
    const { counts } = this;
    const links = [...this.#all()];
    const sum = (count: (link: ShardLink) => number): number =>
      links.reduce((all, link) => all + count(link), 0);
    return {
      server_eof: counts.lost,
      server_err: counts.failed,
      server_timedout: counts.timedOut,
      server_connections: counts.connections,
      server_ejected_at: this.ejectedAtMs * 1000,
      requests: counts.requests,
      request_bytes: counts.requestBytes,
      responses: counts.responses,
      response_bytes: counts.responseBytes,
      in_queue: sum((link) => link.unsentCount),
      in_queue_bytes: sum((link) => link.unsentBytes),
      out_queue: sum((link) => link.sent.count),
      out_queue_bytes: sum((link) => link.sent.size),
    };
  }

  *#shared(): Generator<ShardLink> {
    for (const links of this.#sharedLinks.values()) yield* links;
  }

  *#all(): Generator<ShardLink> {
    yield* this.#shared();
    yield* this.#dedicatedLinks;
  }
}
