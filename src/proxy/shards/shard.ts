// A master that has a share of the keys, and the connections to it.
import { after } from "../../io/clock.ts";
import type { StatsTree } from "../stats-tree.ts";
import type { Address, PoolSettings, ShardSettings } from "../../config/proxy-settings.ts";
import type { Counts, Destination, ConnectionProfile } from "./link.ts";
import { Link } from "./link.ts";

/** Without a `timeout` of the pool. */
const CONNECT_TIMEOUT_MS = 2000;
const NO_LONGER_MASTER = "this node is no longer the master; the command may have been executed";
const MASTER_CHANGED = "the master changed; the previous master may have executed the command";
/** A master that was replaced, and lives, tells those who wait within this time that it is none any more. */
const DEMOTION_GRACE_MS = 1000;

export class Shard implements Destination {
  readonly name: string;
  address: Address | undefined;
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
  /** How often its keys went to others for a while, and when they did last: unix milliseconds. */
  ejectionCount = 0;
  ejectedAtMs = 0;
  /** Since it answered last. */
  #failures = 0;
  /** Told when another server is the master. */
  readonly masterChangeListeners = new Set<() => void>();
  /** Shared by clients. */
  readonly #sharedLinks = new Map<string, readonly Link[]>();
  readonly #dedicatedLinks = new Set<Link>();

  /** @param onFailureLimit told when it has failed as often as the pool bears */
  constructor(
    settings: ShardSettings,
    readonly pool: PoolSettings,
    private readonly nowMs: () => number,
    private readonly onFailureLimit: () => void,
  ) {
    this.name = settings.name;
    this.address = settings.address;
  }

  get password(): string {
    return this.pool.password;
  }

  get connectTimeoutMs(): number {
    return this.pool.timeoutMs || CONNECT_TIMEOUT_MS;
  }

  /** @param n which of the connections that clients of the lane share; any number will do */
  link(profile: ConnectionProfile, n: number): Link {
    const key = `${profile.protocol} ${profile.database} ${profile.readsReplicas}`;
    let links = this.#sharedLinks.get(key);
    if (links === undefined) {
      links = Array.from({ length: this.pool.connectionCount }, () => new Link(this, profile, this.nowMs));
      this.#sharedLinks.set(key, links);
    }
    return links[n % links.length]!;
  }

  /** A connection for one client alone, which is to end it by `closeDedicatedLink`. */
  openDedicatedLink(profile: ConnectionProfile): Link {
    const link = new Link(this, profile, this.nowMs);
    this.#dedicatedLinks.add(link);
    return link;
  }

  closeDedicatedLink(link: Link): void {
    this.#dedicatedLinks.delete(link);
    link.end();
  }

  /** Another server is the master now. */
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

  /** A cluster has given all its slots to others. Should it hang, those who wait for it would wait in vain. */
  onDemoted(): void {
    const atMs = this.nowMs();
    after(DEMOTION_GRACE_MS, () => {
      for (const link of this.#all()) link.closeIfStalled(atMs, NO_LONGER_MASTER);
    });
  }

  /** Whether somebody has waited for a reply for so long. */
  isUnresponsive(forMs: number): boolean {
    return [...this.#all()].some((link) => link.isUnresponsive(forMs));
  }

  checkTimeout(): void {
    if (this.pool.timeoutMs > 0) for (const link of this.#all()) link.checkTimeout(this.pool.timeoutMs);
  }

  onSuccess(): void {
    this.#failures = 0;
  }

  onFailure(): void {
    if (++this.#failures === this.pool.failureLimit) this.onFailureLimit();
    if (this.#failures >= this.pool.failureLimit) this.#failures = 0;
  }

  /** It is no shard of the pool any more: what was asked of it is still answered. */
  retire(): void {
    for (const link of this.#shared()) link.retire();
  }

  close(): void {
    for (const link of this.#all()) link.close();
  }

  /** As Twemproxy names them. */
  counters(): StatsTree {
    const { counts } = this;
    const links = [...this.#all()];
    const sum = (count: (link: Link) => number): number => links.reduce((all, link) => all + count(link), 0);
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

  *#shared(): Generator<Link> {
    for (const links of this.#sharedLinks.values()) yield* links;
  }

  *#all(): Generator<Link> {
    yield* this.#shared();
    yield* this.#dedicatedLinks;
  }
}
