// Caches idle connections to MIGRATE targets, because moving a slot takes many MIGRATE commands.
import { RDB_VERSION_NEWEST } from "../../../../assembly/rdb/format.ts";
import { every, steadyMs, type Timer } from "../../../io/clock.ts";
import type { Connection } from "../../../io/sockets.ts";

/** For all targets together. */
const MAX_IDLE_LINKS = 64;
const IDLE_TIMEOUT_MS = 10_000;
const IDLE_CHECK_INTERVAL_MS = 1000;

/** No known database is selected. As in Redis, a MIGRATE to database -1 sends no SELECT. */
export const NO_DATABASE = -1n;

export interface TargetLink {
  readonly target: string;
  readonly connection: Connection;
  /** The database selected on the target, or NO_DATABASE. */
  database: bigint;
  /** The newest RDB version that the target is assumed to read. */
  rdbVersion: number;
  idleSinceMs: number;
}

const ignoreEvents = { received: (): void => {}, closed: (): void => {} };

export class TargetLinks {
  /** The most recently used link is last. */
  readonly #idle: TargetLink[] = [];
  readonly #busy = new Set<TargetLink>();
  #timer: Timer | undefined;

  get count(): number {
    return this.#idle.length + this.#busy.size;
  }

  take(target: string): TargetLink | undefined {
    const at = this.#idle.findLastIndex((link) => link.target === target);
    if (at < 0) return undefined;
    const [link] = this.#idle.splice(at, 1) as [TargetLink];
    this.#busy.add(link);
    return link;
  }

  /** Registers a new connection as busy. */
  add(target: string, connection: Connection): TargetLink {
    const link = {
      target,
      connection,
      database: NO_DATABASE,
      rdbVersion: RDB_VERSION_NEWEST,
      idleSinceMs: 0,
    };
    this.#busy.add(link);
    return link;
  }

  /** Returns a link to the cache after its last reply. */
  release(link: TargetLink): void {
    this.#busy.delete(link);
    if (link.connection.isClosed) return;
    link.idleSinceMs = steadyMs();
    // Data on an idle link answers no request, so the peer cannot be trusted.
    const discard = (): void => this.#discard(link);
    link.connection.handler = { received: discard, closed: discard };
    this.#idle.push(link);
    if (this.#idle.length > MAX_IDLE_LINKS) this.#discard(this.#idle[0]!);
    this.#timer ??= every(IDLE_CHECK_INTERVAL_MS, () => this.#closeExpired());
  }

  close(link: TargetLink): void {
    this.#busy.delete(link);
    link.connection.handler = ignoreEvents;
    link.connection.close();
  }

  stop(): void {
    for (const link of [...this.#idle, ...this.#busy]) this.close(link);
    this.#idle.length = 0;
    this.#timer?.stop();
    this.#timer = undefined;
  }

  #discard(link: TargetLink): void {
    const at = this.#idle.indexOf(link);
    if (at >= 0) this.#idle.splice(at, 1);
    this.close(link);
  }

  #closeExpired(): void {
    const limitMs = steadyMs() - IDLE_TIMEOUT_MS;
    for (const link of this.#idle.filter(({ idleSinceMs }) => idleSinceMs < limitMs)) this.#discard(link);
    if (this.#idle.length > 0) return;
    this.#timer?.stop();
    this.#timer = undefined;
  }
}
