// One replica of ours: what it said of itself, how far it is, and the bytes on their way to it.
//
//   introduced -> waiting for a copy -> copying -> awaiting its first acknowledgement -> online
//        '---------------------- (goes on from an offset) -----------------------------^
import { soon } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { LogReader } from "../../log/shared-bytes.ts";
import type { ConnectedReplica, ReplicaIdentity } from "../../replication/in-sync-replicas.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { FullSyncReader } from "./full-sync.ts";
import type { Totals } from "../base/stats.ts";

/** A replica whose socket has taken nothing for so long is not waited for. */
const STUCK_MS = 1000;
/** One that takes less than this in a second is slow, bytes: no link that replicas can follow a master over is. */
const SLOW_BYTES = 1 << 20;
const RATE_INTERVAL_MS = 1000;
/** How often one that waits for its copy is shown that we live. */
const KEEPALIVE_INTERVAL_MS = 1000;

const LINE_BREAK = Uint8Array.of(10);

export class ReplicaLink implements ConnectedReplica {
  phase: "handshake" | "waiting" | "transferring" | "awaitingAck" | "online" = "handshake";
  port = 0;
  address = "";
  /** Capabilities it named. */
  supportsEof = false;
  supportsPsync2 = false;
  /** Who it is, where it is a node of ours. */
  member: ReplicaIdentity | undefined;
  /** Whom it takes us for, where it says so. */
  masterId: string | undefined;
  /** Wants a copy and no stream. */
  rdbOnly = false;
  withoutKeys = false;
  reader: LogReader | undefined;
  ackOffset = 0;
  /** What its append-only file has on disk. */
  syncedOffset = 0;
  ackAtMs = 0;
  /** Since when more waits for it than the soft limit allows; 0 = it does not. */
  overSoftSinceMs = 0;
  /** Its socket has taken nothing for a while. */
  isStuck = false;
  /** It takes something, and hardly anything. */
  isSlow = false;
  /** Its share of a copy. */
  #fullSync: FullSyncReader | undefined;
  /** The line that answers PSYNC has not gone out yet: what follows it is kept. */
  #buffered: Uint8Array[] | undefined;
  #isClosed = false;
  /** When its socket took something last, as far as looked at, and how much had been sent then. */
  #progressAtMs = 0;
  #sentBytes = 0;
  #seenBytes = 0;
  #keepaliveAtMs = 0;
  /** When it was last looked at how much it takes in a second, and what it had taken by then. */
  #rateSampledAtMs = 0;
  #rateSampleBytes = 0;

  constructor(
    readonly client: ClientConnection,
    private readonly totals: Totals,
  ) {}

  get ip(): string {
    return this.address === "" ? this.client.connection.remoteAddress : this.address;
  }

  /** Bytes kept for it: not yet read from the copy and the log, and queued for its socket. */
  lagBytes(backlog: Backlog): number {
    const unread = this.reader === undefined ? 0 : backlog.end - this.reader.position;
    return unread + (this.#fullSync?.lagBytes ?? 0) + this.client.connection.queuedBytes;
  }

  /** The reply at hand is about to be sent; `then` runs once it was. */
  afterReply(then: () => void): void {
    this.#buffered = [];
    soon(() => {
      const buffered = this.#buffered ?? [];
      this.#buffered = undefined;
      if (this.#isClosed) return;
      for (const bytes of buffered) this.send(bytes);
      then();
    });
  }

  /** @param bytes the caller's again when this returns */
  send(bytes: Uint8Array): void {
    this.#sentBytes += bytes.length;
    this.totals.replicationOutputBytes += bytes.length;
    if (this.#buffered !== undefined) this.#buffered.push(bytes.slice());
    else this.client.connection.send(bytes);
  }

  /** @param reader what follows the copy; undefined = nothing */
  beginFullSync(fullSync: FullSyncReader, reader: LogReader | undefined): void {
    this.phase = "transferring";
    this.#fullSync = fullSync;
    this.reader = reader;
  }

  /**
   * Sends what there is for it, its copy and then the log, as far as the socket takes it: only what it left of one
   * piece waits here, all else where it is kept for all replicas.
   * @param budgetBytes about how many bytes
   * @returns how many were sent
   */
  pump(backlog: Backlog, budgetBytes: number): number {
    let sent = 0;
    while (sent < budgetBytes && this.#buffered === undefined && this.client.connection.queuedBytes === 0) {
      const run = this.#next(backlog);
      if (run === undefined || run.length === 0) break;
      this.send(run);
      if (this.#fullSync !== undefined) this.#advanceFullSync(this.#fullSync, run.length);
      else if (this.reader !== undefined) backlog.advance(this.reader, run.length);
      sent += run.length;
    }
    return sent;
  }

  #next(backlog: Backlog): Uint8Array | undefined {
    if (this.#fullSync !== undefined) return this.#fullSync.peek();
    return this.phase === "online" && this.reader !== undefined ? backlog.peek(this.reader) : undefined;
  }

  /** A copy that ended by a mark is followed by nothing until the replica speaks. */
  #advanceFullSync(fullSync: FullSyncReader, length: number): void {
    fullSync.advance(length);
    if (!fullSync.isOver) return;
    this.#fullSync = undefined;
    this.phase = this.supportsEof || this.rdbOnly ? "awaitingAck" : "online";
  }

  /**
   * Looks at whether the socket takes what it is sent, and shows life to a replica that has to wait. To be called now and
   * then.
   * @returns since when it has taken nothing, unix milliseconds
   */
  checkProgress(nowMs: number): number {
    const hasQueuedOutput = this.client.connection.queuedBytes > 0;
    if (!hasQueuedOutput || this.#sentBytes !== this.#seenBytes || this.#progressAtMs === 0)
      this.#progressAtMs = nowMs;
    this.#seenBytes = this.#sentBytes;
    this.isStuck = nowMs - this.#progressAtMs > STUCK_MS;
    this.#sampleRate(nowMs, hasQueuedOutput);
    const waits = this.phase === "waiting" || this.#fullSync?.isWaiting === true;
    if (
      waits &&
      !hasQueuedOutput &&
      this.#buffered === undefined &&
      nowMs - this.#keepaliveAtMs >= KEEPALIVE_INTERVAL_MS
    ) {
      this.#keepaliveAtMs = nowMs;
      this.send(LINE_BREAK);
    }
    return this.#progressAtMs;
  }

  #sampleRate(nowMs: number, hasQueuedOutput: boolean): void {
    if (nowMs - this.#rateSampledAtMs < RATE_INTERVAL_MS) return;
    const taken = this.#sentBytes - this.client.connection.queuedBytes;
    this.isSlow = hasQueuedOutput && taken - this.#rateSampleBytes < SLOW_BYTES;
    this.#rateSampledAtMs = nowMs;
    this.#rateSampleBytes = taken;
  }

  onClosed(backlog: Backlog): void {
    this.#isClosed = true;
    this.#fullSync = undefined;
    if (this.reader !== undefined) backlog.close(this.reader);
    this.reader = undefined;
  }
}
