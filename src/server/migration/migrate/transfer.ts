// The network exchange of one MIGRATE: connect, encode, send, read the replies. If the connection breaks
// before any key is acknowledged, it retries once on a new connection. If the target rejects the format of a
// payload, the rejected keys are sent again in another RDB version, which the connection then remembers.
import { RDB_VERSION, RDB_VERSION_NEWEST, RDB_VERSION_VALKEY } from "../../../../assembly/rdb/format.ts";
import type { MigrateRequest } from "../../../commands/migration.ts";
import { soon, steadyMs } from "../../../io/clock.ts";
import { contained } from "../../../io/fault-domain.ts";
import { isRefused, type Connection } from "../../../io/sockets.ts";
import { RestoreReplies } from "../../../migration/replies.ts";
import {
  CANNOT_CONNECT_TO_TARGET,
  CANNOT_READ_FROM_TARGET,
  CANNOT_WRITE_TO_TARGET,
  ReplyError,
} from "../../../resp/errors.ts";
import type { Deadline, Deadlines } from "../../../io/deadlines.ts";
import type { RestoreEncoder, EncodedRequests } from "./restore-encoder.ts";
import { NO_DATABASE, type TargetLink, type TargetLinks } from "./target-links.ts";

/** Without this limit, a fast target would let one transfer occupy the event loop. */
export const BYTES_PER_ITERATION = 1 << 20;
/** Bytes per socket write. The part that the socket does not accept is copied. */
const CHUNK_BYTES = 131_072;
/** The versions to try, in a cycle. The last one simplifies streams, but keeps the expiry times of fields. */
const RDB_VERSIONS = [RDB_VERSION_NEWEST, RDB_VERSION_VALKEY, RDB_VERSION];

export const targetError = (text: string): ReplyError =>
  new ReplyError(`ERR Target instance replied with error: ${text}`);

export interface TransferHost {
  readonly links: TargetLinks;
  readonly deadlines: Deadlines;
  connect(host: string, port: number, timeoutMs: number): Promise<Connection>;
  /** Returns true if some value is serialized differently depending on the target's RDB version. */
  dependsOnVersion(): boolean;
  createEncoder(isSelected: boolean, rdbVersion: number): RestoreEncoder;
  /** Runs `encoder.step()`. Throws OUT_OF_MEMORY. */
  encodeStep(encoder: RestoreEncoder): EncodedRequests | undefined;
  releaseEncoder(encoder: RestoreEncoder): void;
}

export interface Outcome {
  /** Whether the target stored each key of the last round, in order. Keys beyond the array were not stored. */
  readonly acknowledged: readonly boolean[];
  /** The client's reply; undefined for OK. */
  readonly error: ReplyError | undefined;
}

export class Transfer implements Deadline {
  readonly #target: string;
  #link: TargetLink | undefined;
  #encoder: RestoreEncoder | undefined;
  #unsent: Uint8Array[] = [];
  /** True while sending waits for the next event-loop iteration. */
  #isYielding = false;
  #replies = new RestoreReplies();
  #mayRetry = true;
  #untriedVersionCount: number;
  dueAtMs = Infinity;
  /** Whether any I/O happened since the deadline was set. */
  #hasProgress = false;
  #queuedBytes = 0;
  #isFinished = false;

  /** @param ended called once, never from within `begin` */
  constructor(
    private readonly host: TransferHost,
    private readonly request: MigrateRequest,
    private readonly ended: (outcome: Outcome) => void,
  ) {
    this.#target = `${request.host}:${request.port}`;
    this.#untriedVersionCount = host.dependsOnVersion() ? RDB_VERSIONS.length - 1 : 0;
  }

  begin(): void {
    const cached = this.host.links.take(this.#target);
    if (cached === undefined) this.#connect();
    else this.#use(cached);
  }

  /** Stops without calling `ended`. */
  abort(): void {
    this.#isFinished = true;
    this.#dropLink();
  }

  #connect(): void {
    const { host, port, timeoutMs } = this.request;
    const failed = contained((reason: unknown) => {
      if (reason instanceof ReplyError) return this.#end({ acknowledged: [], error: reason });
      // Redis connects asynchronously, so it reports a refused connection as a write error.
      const error = isRefused(reason) ? CANNOT_WRITE_TO_TARGET : CANNOT_CONNECT_TO_TARGET;
      this.#end({ acknowledged: [], error });
    });
    const opened = contained((connection: Connection) => {
      if (this.#isFinished) connection.close();
      else if (connection.isClosed) this.#end({ acknowledged: [], error: CANNOT_CONNECT_TO_TARGET });
      else this.#use(this.host.links.add(this.#target, connection));
    });
    this.host.connect(host, port, timeoutMs).then(opened, failed);
  }

  #use(link: TargetLink): void {
    this.#link = link;
    const { connection } = link;
    connection.handler = {
      received: (chunk) => this.#received(chunk),
      drained: () => this.#send(connection),
      closed: () => this.#onConnectionFailed(connection.unsentBytes > 0 || this.#unsent.length > 0),
    };
    this.#replies = new RestoreReplies();
    this.#encoder = this.host.createEncoder(link.database === this.request.database, link.rdbVersion);
    this.#encode(this.#encoder, connection);
  }

  /** Encodes one step per event-loop iteration, then starts sending. */
  #encode(encoder: RestoreEncoder, connection: Connection): void {
    if (this.#encoder !== encoder) return;
    let encoded: EncodedRequests | undefined;
    try {
      encoded = this.host.encodeStep(encoder);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      return soon(() => this.#end({ acknowledged: [], error }));
    }
    if (encoded === undefined) return soon(() => this.#encode(encoder, connection));
    this.#unsent = encoded.blocks;
    const areRepliesValid = this.#replies.expect(encoded.setupCount, encoded.restoreCount);
    this.#send(connection);
    this.#resetDeadline(connection);
    if (!areRepliesValid) this.#defer(connection, () => this.#onConnectionFailed(false));
    // All keys have expired, or the target replied before it was asked.
    else if (this.#replies.isComplete) this.#defer(connection, () => this.#onAllReplies());
  }

  /** Runs in the next event-loop iteration, unless the connection was replaced. */
  #defer(connection: Connection, run: () => void): void {
    soon(() => {
      if (this.#link?.connection === connection) run();
    });
  }

  #send(connection: Connection): void {
    if (this.#isYielding) return;
    this.#hasProgress = true;
    for (let remaining = BYTES_PER_ITERATION; connection.queuedBytes === 0 && !connection.isClosed;) {
      const block = this.#unsent[0];
      if (block === undefined) return this.#releaseEncoder();
      if (remaining <= 0) return this.#yield(connection);
      connection.send(block, 0, Math.min(block.length, CHUNK_BYTES));
      if (block.length > CHUNK_BYTES) this.#unsent[0] = block.subarray(CHUNK_BYTES);
      else this.#unsent.shift();
      remaining -= CHUNK_BYTES;
    }
  }

  #yield(connection: Connection): void {
    this.#isYielding = true;
    this.#defer(connection, () => {
      this.#isYielding = false;
      this.#send(connection);
    });
  }

  #releaseEncoder(): void {
    if (this.#encoder !== undefined) this.host.releaseEncoder(this.#encoder);
    this.#encoder = undefined;
    this.#unsent = [];
  }

  #received(chunk: Uint8Array): void {
    this.#hasProgress = true;
    if (!this.#replies.feed(chunk)) this.#onConnectionFailed(false);
    else if (this.#replies.isComplete) this.#onAllReplies();
  }

  #onAllReplies(): void {
    const link = this.#link;
    if (link === undefined) return;
    const { acknowledged, error } = this.#replies;
    link.database = error === undefined ? this.request.database : NO_DATABASE;
    if (this.#replies.hasRejectedFormat && this.#untriedVersionCount > 0 && this.#isLinkReusable)
      return this.#tryNextVersion(link);
    this.#end({ acknowledged, error: error === undefined ? undefined : targetError(error) });
  }

  #tryNextVersion(link: TargetLink): void {
    this.#untriedVersionCount--;
    this.#mayRetry = false;
    this.host.deadlines.end(this);
    this.request.keys.settle(this.#replies.acknowledged);
    link.rdbVersion = RDB_VERSIONS[(RDB_VERSIONS.indexOf(link.rdbVersion) + 1) % RDB_VERSIONS.length]!;
    this.#use(link);
  }

  /** If the replies came before everything was sent, a partial command would precede the next one. */
  get #isLinkReusable(): boolean {
    return this.#encoder === undefined && !this.#replies.hasSurplus;
  }

  #onConnectionFailed(isWriting: boolean, isTimeout = false): void {
    this.#dropLink();
    const { acknowledged, error } = this.#replies;
    if (acknowledged.length === 0 && this.#mayRetry && !isTimeout) {
      this.#mayRetry = false;
      return this.#connect();
    }
    const ioError = isWriting ? CANNOT_WRITE_TO_TARGET : CANNOT_READ_FROM_TARGET;
    this.#end({ acknowledged, error: error === undefined ? ioError : targetError(error) });
  }

  /** MIGRATE's timeout limits idle time, not the total duration. */
  #resetDeadline(connection: Connection): void {
    this.#hasProgress = false;
    this.#queuedBytes = connection.queuedBytes;
    this.dueAtMs = steadyMs() + this.request.timeoutMs;
    this.host.deadlines.begin(this);
  }

  overdue(): void {
    const connection = this.#link?.connection;
    if (connection === undefined) return;
    if (this.#hasProgress || connection.queuedBytes !== this.#queuedBytes) this.#resetDeadline(connection);
    else this.#onConnectionFailed(connection.queuedBytes > 0, true);
  }

  #dropLink(): void {
    this.host.deadlines.end(this);
    this.#isYielding = false;
    this.#releaseEncoder();
    if (this.#link !== undefined) this.host.links.close(this.#link);
    this.#link = undefined;
  }

  #end(outcome: Outcome): void {
    if (this.#isFinished) return;
    this.#isFinished = true;
    this.host.deadlines.end(this);
    const link = this.#link;
    this.#link = undefined;
    if (link !== undefined && !this.#isLinkReusable) this.host.links.close(link);
    else if (link !== undefined) this.host.links.release(link);
    this.#releaseEncoder();
    this.ended(outcome);
  }
}
