// Watches over the own link of a client that may be waiting for pushes. A node that has stalled or is cut off hands
// nothing over, and its connection stays open.
import type { ShardLink } from "../upstream/link.ts";
import { ignoreReply, ReplyCollector } from "../upstream/reply-collector.ts";
import { CHECK_INTERVAL_MS } from "./database.ts";
import { PING } from "./own-requests.ts";
import type { Owner } from "./owner.ts";

/** A slot map is seldom outdated for longer. */
const MAX_UNLISTED_MS = 2000;
const PING_INTERVAL_MS = 2000;
/** Used if the pool has no `timeout`: the default `cluster-node-timeout`. */
const PING_TIMEOUT_MS = 15_000;

/** The durations count checks, so that a stall of this process does not count. */
export class OwnerCheck {
  #link: ShardLink | undefined;
  #unlistedMs = 0;
  /** Time without an open link, during a handover or a handshake. */
  #preparingMs = 0;
  #sincePingMs = 0;
  #awaitsPong = false;
  #sinceProbeMs = 0;

  constructor(private readonly owner: Owner) {}

  /** Call every `CHECK_INTERVAL_MS`. */
  run(): void {
    const { owner } = this;
    const { database, node, ownLink: link } = owner;
    if (link !== this.#link || node === database.listedOwner) this.#unlistedMs = 0;
    else this.#unlistedMs += CHECK_INTERVAL_MS;
    this.#link = link;
    this.#probeIfWaiting(owner.linkInAnyPhase);
    const timeoutMs = database.set.settings.timeoutMs || PING_TIMEOUT_MS;
    this.#preparingMs = link === undefined && owner.hasOwnLink ? this.#preparingMs + CHECK_INTERVAL_MS : 0;
    // One check may fall into a quick handover.
    if (this.#preparingMs > CHECK_INTERVAL_MS + timeoutMs) owner.closeOwnLink(`${node.name} does not reply`);
    if (link === undefined) return;
    if (this.#unlistedMs > MAX_UNLISTED_MS) return owner.closeOwnLink(`${node.name} is no longer the owner`);
    this.#sincePingMs += CHECK_INTERVAL_MS;
    if (this.#awaitsPong && this.#sincePingMs > timeoutMs)
      return owner.closeOwnLink(`${node.name} has not replied for ${this.#sincePingMs} ms`);
    if (link.pendingCount > 0 || this.#sincePingMs < PING_INTERVAL_MS) return;
    this.#sincePingMs = 0;
    this.#awaitsPong = true;
    link.isBlocking = false;
    link.send(new ReplyCollector(() => (this.#awaitsPong = false)), PING);
  }

  /** A machine that has rebooted with an unanswered request resets the connection only when more data arrives. */
  #probeIfWaiting(link: ShardLink | undefined): void {
    this.#sinceProbeMs += CHECK_INTERVAL_MS;
    if (link?.isOpen !== true || link.pendingCount === 0 || link.isBlocking) return;
    if (Math.min(this.#sinceProbeMs, link.quietMs) < PING_INTERVAL_MS) return;
    this.#sinceProbeMs = 0;
    link.send(ignoreReply, PING);
  }
}
