// A master that has a share of the keys, and the connections to it.
import { after } from "../../../io/clock.ts";
import type { StatsTree } from "../../../proxy/numbers.ts";
import type { Address, PoolSettings, ShardSettings } from "../../config/proxy-settings.ts";
import type { Counts, Destination, Lane } from "./link.ts";
import { Link } from "./link.ts";

/** Without a `timeout` of the pool. */
const CONNECT_TIMEOUT_MS = 2000;
const REPLACED = "this node is no longer the master; the command may have been executed";
const REPLACES = "the master changed; the previous master may have executed the command";
/** A master that was replaced, and lives, tells those who wait within this time that it is none any more. */
const REPLACED_MS = 1000;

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
  readonly movers = new Set<() => void>();
  /** Shared by clients. */
  readonly #lanes = new Map<string, readonly Link[]>();
  readonly #dedicatedLinks = new Set<Link>();

  /** @param failed told when it has failed as often as the pool bears */
  constructor(
    settings: ShardSettings,
    readonly pool: PoolSettings,
    private readonly nowMs: () => number,
    private readonly failed: () => void,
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
  link(lane: Lane, n: number): Link {
    const key = `${lane.protocol} ${lane.database} ${lane.readsReplicas}`;
    let links = this.#lanes.get(key);
    if (links === undefined) {
      links = Array.from({ length: this.pool.connectionCount }, () => new Link(this, lane, this.nowMs));
      this.#lanes.set(key, links);
    }
    return links[n % links.length]!;
  }

  /** A connection for one client alone, which is to end it by `endOwn`. */
  openDedicatedLink(lane: Lane): Link {
    const link = new Link(this, lane, this.nowMs);
    this.#dedicatedLinks.add(link);
    return link;
  }

  closeDedicatedLink(link: Link): void {
    this.#dedicatedLinks.delete(link);
    link.end();
  }

  /** Another server is the master now. */
  moveTo(address: Address): void {
    this.address = address;
    this.#failures = 0;
    for (const link of this.#dedicatedLinks) link.close(REPLACES);
    for (const link of this.#shared()) {
      link.close(REPLACES);
      link.open();
    }
    for (const listener of this.movers) listener();
  }

  /** A cluster has given all its slots to others. Should it hang, those who wait for it would wait in vain. */
  wasReplaced(): void {
    const atMs = this.nowMs();
    after(REPLACED_MS, () => {
      for (const link of this.#all()) link.closeIfStalled(atMs, REPLACED);
    });
  }

  /** Whether somebody has waited for a reply for so long. */
  isSilent(forMs: number): boolean {
    return [...this.#all()].some((link) => link.isSilent(forMs));
  }

  checkTime(): void {
    if (this.pool.timeoutMs > 0) for (const link of this.#all()) link.checkTime(this.pool.timeoutMs);
  }

  reached(): void {
    this.#failures = 0;
  }

  missed(): void {
    if (++this.#failures === this.pool.failureLimit) this.failed();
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
  numbers(): StatsTree {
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
      in_queue: sum((link) => link.earlyCount),
      in_queue_bytes: sum((link) => link.earlyBytes),
      out_queue: sum((link) => link.sent.count),
      out_queue_bytes: sum((link) => link.sent.size),
    };
  }

  *#shared(): Generator<Link> {
    for (const links of this.#lanes.values()) yield* links;
  }

  *#all(): Generator<Link> {
    yield* this.#shared();
    yield* this.#dedicatedLinks;
  }
}
