// The master's connection to one replica: its REPLCONF settings, its offsets and its output.
//
//   handshake -> waiting -> transferring -> awaitingAck -> online
//       '----------------- (partial resync) ----------------^
import type { User } from "../../acl/users.ts";
import { PROTOCOL_LEVEL } from "../../base/protocol-level.ts";
import { type Member, NO_SESSION, type Stamp } from "../../cluster/state/in-sync.ts";
import { soon } from "../../io/clock.ts";
import type { Backlog } from "../../replication/backlog.ts";
import type { LogReader } from "../../log/shared-bytes.ts";
import { LinkSilence } from "../../replication/link-silence.ts";
import { ReplicaPace } from "../../replication/replica-pace.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Totals } from "../base/stats.ts";
import type { Challenge } from "./replica-proofs.ts";

/** A replica whose socket accepts nothing for this long is stuck, and no longer throttles a full sync. */
const STUCK_MS = 1000;
/** A replica that reads less than this per second is slow. Any usable replication link is faster. */
const SLOW_BYTES = 1 << 20;
const RATE_INTERVAL_MS = 1000;
const KEEPALIVE_INTERVAL_MS = 1000;

const LINE_BREAK = Uint8Array.of(10);

/** A replica chooses its own address, so the number of remembered addresses needs a limit. */
export const MAX_ADDRESSES = 1024;

export const addressOf = ({ ip, port }: ReplicaLink): string => `${ip}:${port}`;

/** One replica's position in an RDB transfer. */
export interface FullSyncReader {
  /** Returns the next available bytes. They are valid until the next operation on the transfer. */
  peek(): Uint8Array;
  advance(length: number): void;
  readonly isOver: boolean;
  /** Bytes kept in memory until this replica has read them. */
  readonly lagBytes: number;
  /** True while nothing can be sent because the size of the RDB is not known yet. */
  readonly isWaiting: boolean;
}

export class ReplicaLink {
  phase: "handshake" | "waiting" | "transferring" | "awaitingAck" | "online" = "handshake";
  port = 0;
  address = "";
  supportsEof = false;
  supportsPsync2 = false;
  /** Undefined unless the replica is slotmesh. */
  protocolLevel: number | undefined;
  /** The highest pinned database that the replica can store. */
  pinnedDatabases = 0;
  /** For each module type: the engine's count of created values at the last check of `ReplicaTypes`. */
  createdValues: readonly number[] | undefined;
  /** True if the replica has announced a capability that only Redis 8 and later have. */
  isRedis8 = false;
  /** The RDB version of this connection's full sync. 0 after a partial resync. */
  syncedRdbVersion = 0;
  /** The major release in REPLCONF VERSION. */
  valkeyRelease: number | undefined;
  /** What the full sync has required of the replica, until the first acknowledgement. */
  unacknowledged: { readonly rdbVersion: number; readonly mayLackTypes: boolean } | undefined;
  /** Set if the replica is a slotmesh cluster node. */
  member: Member | undefined;
  /** The node ID that the replica expects its master to have, if it sent one. */
  masterId: string | undefined;
  /** The latest record of the shard that the replica knew of in its handshake. */
  stamp: Stamp | undefined;
  /** Set if the replica has sent REPLCONF CHALLENGE. */
  challenge: Challenge | undefined;
  rdbOnly = false;
  withoutKeys = false;
  /** True if the link takes the snapshot at the end of a write hold. It shares no sync. */
  isBackup = false;
  reader: LogReader | undefined;
  /** The end of the backlog at a partial resync. Earlier bytes take no memory beyond `repl-backlog-size`. */
  resyncedAtOffset = 0;
  ackOffset = 0;
  /** Foreign replica: the acknowledged offset up to which it is known to have skipped no write. */
  checkedOffset = 0;
  /** True if the replica may have skipped a write that it has acknowledged. */
  lacksWrite = false;
  /** True if the replica is shutting down, and keeps acknowledging until it has left the in-sync list. */
  isStopping = false;
  readonly pace = new ReplicaPace();
  /** The replication offset that the replica has fsynced to its AOF. */
  syncedOffset = 0;
  ackAtMs = 0;
  /** From the last acknowledgement. See `IndexMaintenance.countImportWork`. */
  importWork: number | undefined;
  readonly silence = new LinkSilence();
  /** When the output exceeded the soft limit; 0 while it is below the limit. */
  overSoftSinceMs = 0;
  isStuck = false;
  isSlow = false;
  #fullSync: FullSyncReader | undefined;
  /** Output that must wait until the reply to PSYNC has been sent. */
  #buffered: Uint8Array[] | undefined;
  #isClosed = false;
  #progressAtMs = 0;
  #sentBytes = 0;
  #seenBytes = 0;
  #keepaliveAtMs = 0;
  #rateSampledAtMs = 0;
  #rateSampleBytes = 0;

  constructor(
    readonly client: ClientConnection,
    private readonly totals: Totals,
  ) {}

  get ip(): string {
    return this.address === "" ? this.client.connection.remoteAddress : this.address;
  }

  /** A slotmesh replica reads every RDB version and every type that this node writes. */
  get isSlotmesh(): boolean {
    return this.protocolLevel !== undefined;
  }

  /** True for Redis, Valkey and the previous release, which acknowledge writes only on request. */
  get isForeign(): boolean {
    return (this.protocolLevel ?? 0) < PROTOCOL_LEVEL;
  }

  get session(): string {
    return this.member?.session ?? NO_SESSION;
  }

  /** The offset up to which the replica counts as having the writes. */
  get countedOffset(): number {
    return this.isForeign ? this.checkedOffset : this.ackOffset;
  }

  get user(): User {
    return this.client.user;
  }

  becomeBackup(): void {
    this.isBackup = true;
    this.rdbOnly = true;
    this.withoutKeys = false;
  }

  /** Bytes of the RDB, the backlog and the socket's queue that the replica has not read yet. */
  lagBytes(backlog: Backlog): number {
    const unread =
      this.reader === undefined ? 0 : backlog.end - Math.max(this.reader.position, this.resyncedAtOffset);
    return unread + (this.#fullSync?.lagBytes ?? 0) + this.client.connection.queuedBytes;
  }

  /** Buffers all output until the current reply has been sent, then calls `then`. */
  afterReply(then: () => void): void {
    this.#buffered = [];
    soon(() => {
      const buffered = this.#buffered ?? [];
      this.#buffered = undefined;
      if (this.#isClosed) return;
      for (const bytes of buffered) this.client.connection.send(bytes); // `send` has counted them
      then();
    });
  }

  /** Sends the bytes in [from, to). The caller may reuse them after the call. */
  send(bytes: Uint8Array, from = 0, to = bytes.length): void {
    const length = to - from;
    this.#sentBytes += length;
    this.client.traffic.outputBytes += length;
    this.totals.replicationOutputBytes += length;
    if (this.#buffered !== undefined) this.#buffered.push(bytes.slice(from, to));
    else this.client.connection.send(bytes, from, to);
  }

  /** @param reader the start of the stream that follows the RDB; undefined for REPLCONF RDB-ONLY */
  beginFullSync(fullSync: FullSyncReader, reader: LogReader | undefined): void {
    this.phase = "transferring";
    this.#fullSync = fullSync;
    this.reader = reader;
  }

  /**
   * Sends the RDB and then the backlog, until the socket is full or about `budgetBytes` are sent. Only the
   * rest of one chunk is queued per replica: all other data stays in shared buffers. Returns the bytes sent.
   */
  pump(backlog: Backlog, budgetBytes: number): number {
    let sent = 0;
    while (sent < budgetBytes && this.#buffered === undefined && this.client.connection.queuedBytes === 0) {
      const length =
        this.#fullSync === undefined ? this.#sendBacklog(backlog) : this.#sendRdb(this.#fullSync);
      if (length === 0) break;
      sent += length;
    }
    return sent;
  }

  /** Sends the unread bytes of one block, and returns their number. */
  #sendBacklog(backlog: Backlog): number {
    const { reader } = this;
    if (this.phase !== "online" || reader === undefined || reader.position === backlog.end) return 0;
    const { position } = reader;
    const { bytes, start, end } = backlog.blockAt(position);
    const length = Math.min(end, backlog.end) - position;
    this.send(bytes, position - start, position - start + length);
    if (!this.#isClosed) backlog.advance(reader, length);
    return length;
  }

  /**
   * Sends the next part of the RDB, and returns its length. After an RDB that ends with an EOF mark, the stream
   * starts only when the replica sends an ACK.
   */
  #sendRdb(fullSync: FullSyncReader): number {
    const run = fullSync.peek();
    if (run.length === 0) return 0;
    this.send(run);
    if (this.#isClosed) return run.length;
    fullSync.advance(run.length);
    if (fullSync.isOver) {
      this.#fullSync = undefined;
      this.phase = this.supportsEof || this.rdbOnly ? "awaitingAck" : "online";
    }
    return run.length;
  }

  /**
   * Called periodically. Updates `isStuck` and `isSlow`, and sends a keepalive to a replica that waits for
   * its RDB. Returns the time at which the socket last accepted data.
   */
  checkProgress(nowMs: number): number {
    const hasQueuedOutput = this.client.connection.queuedBytes > 0;
    if (!hasQueuedOutput || this.#sentBytes !== this.#seenBytes || this.#progressAtMs === 0)
      this.#progressAtMs = nowMs;
    this.#seenBytes = this.#sentBytes;
    this.isStuck = nowMs - this.#progressAtMs > STUCK_MS;
    this.#sampleRate(nowMs, hasQueuedOutput);
    const waits = this.phase === "waiting" || this.#fullSync?.isWaiting === true;
    const isDue = waits && nowMs - this.#keepaliveAtMs >= KEEPALIVE_INTERVAL_MS;
    if (isDue && !hasQueuedOutput && this.#buffered === undefined) {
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
