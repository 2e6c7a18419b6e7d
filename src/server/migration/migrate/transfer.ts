// One MIGRATE on its way: a connection to the target, the requests that carry the keys, the target's answers.
//
//   connecting -> packing (SELECT only where need be) -> sending -> answered
//        ^                                                  '- the connection broke before any key was answered:
//        '-----------------------------------------------------  once more, over a fresh one
import type { MigrateRequest } from "../../../commands/generic/migrate.ts";
import { nowMs, soon } from "../../../io/clock.ts";
import { contained } from "../../../io/fault-domain.ts";
import { connect, isRefused, type Connection } from "../../../io/sockets.ts";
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

/** Bytes handed to the socket before everybody else has a turn: a target that reads as fast as we send takes all at once. */
export const BYTES_PER_ITERATION = 1 << 20;
/** Handed over at a time: what the socket does not take of it is copied. */
const CHUNK_BYTES = 131_072;

const targetError = (text: string): ReplyError =>
  new ReplyError(`ERR Target instance replied with error: ${text}`);

export interface TransferHost {
  readonly links: TargetLinks;
  readonly deadlines: Deadlines;
  /** Begins to write the requests that carry the keys. */
  createEncoder(isSelected: boolean): RestoreEncoder;
  /** Goes on with that, and returns what it returns. Throws OUT_OF_MEMORY. */
  encodeStep(encoder: RestoreEncoder): EncodedRequests | undefined;
  /** It is given up, or all of it is sent. */
  releaseEncoder(encoder: RestoreEncoder): void;
}

/** How it ended. */
export interface Outcome {
  /** For each key sent, in order, whether the target has it now; those behind the last one it has not. */
  readonly acknowledged: readonly boolean[];
  /** What the client is told; undefined = OK, all have arrived. */
  readonly error: ReplyError | undefined;
}

export class Transfer implements Deadline {
  readonly #target: string;
  #link: TargetLink | undefined;
  /** What is being written and sent over it. */
  #encoder: RestoreEncoder | undefined;
  /** What of the requests the socket has not been given yet. */
  #unsent: Uint8Array[] = [];
  /** Its bytes for this turn are used up: it goes on in the next. */
  #isYielding = false;
  #replies = new RestoreReplies();
  #mayRetry = true;
  /** When it has done nothing for too long, unless it does something before. */
  dueAtMs = Infinity;
  /** Whether the target has done anything since that was set, and what waited for it then. */
  #hasProgress = false;
  #queuedBytes = 0;
  #isFinished = false;

  /** @param ended told once, never while `begin` runs */
  constructor(
    private readonly host: TransferHost,
    private readonly request: MigrateRequest,
    private readonly ended: (outcome: Outcome) => void,
  ) {
    this.#target = `${request.host}:${request.port}`;
  }

  begin(): void {
    const cached = this.host.links.take(this.#target);
    if (cached === undefined) this.#connect();
    else this.#use(cached);
  }

  /** Gives up; nobody is told. */
  abort(): void {
    this.#isFinished = true;
    this.#dropLink();
  }

  #connect(): void {
    const { host, port, timeoutMs } = this.request;
    const failed = contained((reason: unknown) => {
      // redis-server goes on at once and notices when it writes.
      const error = isRefused(reason) ? CANNOT_WRITE_TO_TARGET : CANNOT_CONNECT_TO_TARGET;
      this.#end({ acknowledged: [], error });
    });
    const opened = contained((connection: Connection) => {
      if (this.#isFinished) connection.close();
      else if (connection.isClosed) this.#end({ acknowledged: [], error: CANNOT_CONNECT_TO_TARGET });
      else this.#use(this.host.links.add(this.#target, connection));
    });
    connect(host, port, timeoutMs).then(opened, failed);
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
    this.#encoder = this.host.createEncoder(link.database === this.request.database);
    this.#encode(this.#encoder, connection);
  }

  /** Goes on until all is packed, while others have their turns. */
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
    // Every key has expired meanwhile, or the target spoke before it was asked.
    else if (this.#replies.isComplete) this.#defer(connection, () => this.#onAllReplies());
  }

  /** In the next turn, if it is still this connection that is used. */
  #defer(connection: Connection, run: () => void): void {
    soon(() => {
      if (this.#link?.connection === connection) run();
    });
  }

  /** Sends as much as the socket takes and one turn allows. */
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
    this.#end({ acknowledged, error: error === undefined ? undefined : targetError(error) });
  }

  /** The connection is of no more use, before all was answered. */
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

  /** Lets the target do nothing for as long as was asked for, and not longer. */
  #resetDeadline(connection: Connection): void {
    this.#hasProgress = false;
    this.#queuedBytes = connection.queuedBytes;
    this.dueAtMs = nowMs() + this.request.timeoutMs;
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
    // Answered before it was all sent: what is left of a request would stand before the next one.
    const isReusable = this.#encoder === undefined && !this.#replies.hasSurplus;
    if (link !== undefined && !isReusable) this.host.links.close(link);
    else if (link !== undefined) this.host.links.release(link);
    this.#releaseEncoder();
    this.ended(outcome);
  }
}
