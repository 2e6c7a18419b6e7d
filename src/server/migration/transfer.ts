// One MIGRATE on its way: a connection to the target, the requests that carry the keys, the target's answers.
//
//   connecting -> packing (SELECT only where need be) -> sending -> answered
//        ^                                                  '- the connection broke before any key was answered:
//        '-----------------------------------------------------  once more, over a fresh one
import type { MigrateRequest } from "../../commands/generic/migrate.ts";
import { nowMs, soon } from "../../io/clock.ts";
import { contained } from "../../io/fault-domain.ts";
import { connect, isRefused, type Connection } from "../../io/sockets.ts";
import { RestoreReplies } from "../../migration/replies.ts";
import {
  CANNOT_CONNECT_TO_TARGET,
  CANNOT_READ_FROM_TARGET,
  CANNOT_WRITE_TO_TARGET,
  ReplyError,
} from "../../resp/errors.ts";
import type { Deadline, Deadlines } from "../../io/deadlines.ts";
import type { Packing, Shipment } from "./packing.ts";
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
  pack(isSelected: boolean): Packing;
  /** Goes on with that, and returns what it returns. Throws OUT_OF_MEMORY. */
  encodeStep(packing: Packing): Shipment | undefined;
  /** It is given up, or all of it is sent. */
  unpack(packing: Packing): void;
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
  #packing: Packing | undefined;
  /** What of the requests the socket has not been given yet. */
  #unsent: Uint8Array[] = [];
  /** Its bytes for this turn are used up: it goes on in the next. */
  #isResting = false;
  #replies = new RestoreReplies();
  #mayRetry = true;
  /** When it has done nothing for too long, unless it does something before. */
  dueAtMs = Infinity;
  /** Whether the target has done anything since that was set, and what waited for it then. */
  #hasProgress = false;
  #queuedBytes = 0;
  #isOver = false;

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
    this.#isOver = true;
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
      if (this.#isOver) connection.close();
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
      closed: () => this.#broke(connection.unsentBytes > 0 || this.#unsent.length > 0),
    };
    this.#replies = new RestoreReplies();
    this.#packing = this.host.pack(link.database === this.request.database);
    this.#pack(this.#packing, connection);
  }

  /** Goes on until all is packed, while others have their turns. */
  #pack(packing: Packing, connection: Connection): void {
    if (this.#packing !== packing) return;
    let shipment: Shipment | undefined;
    try {
      shipment = this.host.encodeStep(packing);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      return soon(() => this.#end({ acknowledged: [], error }));
    }
    if (shipment === undefined) return soon(() => this.#pack(packing, connection));
    this.#unsent = shipment.blocks;
    const areRepliesValid = this.#replies.expect(shipment.preludes, shipment.restores);
    this.#send(connection);
    this.#watch(connection);
    if (!areRepliesValid) this.#later(connection, () => this.#broke(false));
    // Every key has expired meanwhile, or the target spoke before it was asked.
    else if (this.#replies.isComplete) this.#later(connection, () => this.#onAllReplies());
  }

  /** In the next turn, if it is still this connection that is used. */
  #later(connection: Connection, run: () => void): void {
    soon(() => {
      if (this.#link?.connection === connection) run();
    });
  }

  /** Sends as much as the socket takes and one turn allows. */
  #send(connection: Connection): void {
    if (this.#isResting) return;
    this.#hasProgress = true;
    for (let remaining = BYTES_PER_ITERATION; connection.queuedBytes === 0 && !connection.isClosed;) {
      const block = this.#unsent[0];
      if (block === undefined) return this.#unpack();
      if (remaining <= 0) return this.#rest(connection);
      connection.send(block, 0, Math.min(block.length, CHUNK_BYTES));
      if (block.length > CHUNK_BYTES) this.#unsent[0] = block.subarray(CHUNK_BYTES);
      else this.#unsent.shift();
      remaining -= CHUNK_BYTES;
    }
  }

  #rest(connection: Connection): void {
    this.#isResting = true;
    this.#later(connection, () => {
      this.#isResting = false;
      this.#send(connection);
    });
  }

  #unpack(): void {
    if (this.#packing !== undefined) this.host.unpack(this.#packing);
    this.#packing = undefined;
    this.#unsent = [];
  }

  #received(chunk: Uint8Array): void {
    this.#hasProgress = true;
    if (!this.#replies.feed(chunk)) this.#broke(false);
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
  #broke(isWriting: boolean, isTimeout = false): void {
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
  #watch(connection: Connection): void {
    this.#hasProgress = false;
    this.#queuedBytes = connection.queuedBytes;
    this.dueAtMs = nowMs() + this.request.timeoutMs;
    this.host.deadlines.begin(this);
  }

  overdue(): void {
    const connection = this.#link?.connection;
    if (connection === undefined) return;
    if (this.#hasProgress || connection.queuedBytes !== this.#queuedBytes) this.#watch(connection);
    else this.#broke(connection.queuedBytes > 0, true);
  }

  #dropLink(): void {
    this.host.deadlines.end(this);
    this.#isResting = false;
    this.#unpack();
    if (this.#link !== undefined) this.host.links.close(this.#link);
    this.#link = undefined;
  }

  #end(outcome: Outcome): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.host.deadlines.end(this);
    const link = this.#link;
    this.#link = undefined;
    // Answered before it was all sent: what is left of a request would stand before the next one.
    const isInStep = this.#packing === undefined && !this.#replies.hasSurplus;
    if (link !== undefined && !isInStep) this.host.links.close(link);
    else if (link !== undefined) this.host.links.release(link);
    this.#unpack();
    this.ended(outcome);
  }
}
