// The requests that carry keys to their target, written in steps: a value of a million elements takes many, between which
// others are served. Nothing changes the keys meanwhile (keys-in-flight.ts), but they may expire or be evicted: those are
// left out. Short values are written by the engine, many in one call.
import type { MigrateRequest } from "../../../commands/generic/migrate.ts";
import type { SteppedDump } from "../../../engine/stepped-dump.ts";
import type { RequestWriter } from "../../../resp/request-writer.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";

/** Bytes of long values written in one step. */
const STEP_BYTES = 131_072;

/** What is sent over a connection, and what has to be answered. */
export interface EncodedRequests {
  /** The receiver's to use up. */
  readonly blocks: Uint8Array[];
  /** Requests before the first RESTORE. */
  readonly setupCount: number;
  /** RESTOREs: one for each key sent. */
  readonly restoreCount: number;
}

export class RestoreEncoder {
  readonly #setupCount: number;
  /** Cluster mode sends RESTORE-ASKING instead of RESTORE. */
  readonly #isAsking: boolean;
  /** The long value at hand, and what is written of it. */
  #dump: SteppedDump | undefined;
  #pieces: Uint8Array[] = [];

  /**
   * @param writer has nothing to write, and is the packing's until the shipment has been sent
   * @param database of the keys, here
   * @param isSelected the database they go to is the one the connection has selected
   */
  constructor(
    private readonly keyspace: KeyspaceParts,
    readonly writer: RequestWriter,
    private readonly database: number,
    private readonly request: MigrateRequest,
    isSelected: boolean,
  ) {
    const { auth, keys } = request;
    keys.rewind();
    this.#isAsking = keyspace.clusterEnabled === true;
    this.#setupCount = (auth === undefined ? 0 : 1) + (isSelected ? 0 : 1);
    if (auth !== undefined) {
      this.writer.begin(1 + auth.length);
      this.writer.text("AUTH");
      for (const word of auth) this.writer.bytes(word);
    }
    if (isSelected) return;
    this.writer.begin(2);
    this.writer.text("SELECT");
    this.writer.text(String(request.database));
  }

  /** Writes on for a while. @returns all of it, once it is written. Throws OUT_OF_MEMORY: `close` it then. */
  step(): EncodedRequests | undefined {
    const { keys, replace } = this.request;
    this.keyspace.memory.database = this.database;
    if (this.#dump !== undefined && !this.#continueDump(this.#dump)) return undefined;
    const packed = keys.pack(this.#isAsking, replace);
    this.writer.raw(keys.packed);
    if (packed === "all")
      return { blocks: this.writer.take(), setupCount: this.#setupCount, restoreCount: keys.sentCount };
    if (packed === "long") this.#dump = this.keyspace.rdb.beginDump(keys.next);
    return undefined;
  }

  /** Gives up what is not whole. */
  close(): void {
    this.#dump?.close();
    this.#dump = undefined;
  }

  /** Writes on at a long value; false = it goes on still. */
  #continueDump(dump: SteppedDump): boolean {
    for (let remaining = STEP_BYTES; remaining > 0 && dump.state === "open";) {
      const piece = dump.step(remaining);
      if (piece.length > 0) this.#pieces.push(piece);
      remaining -= Math.max(piece.length, STEP_BYTES >> 2); // compressing takes its time and writes nothing
    }
    if (dump.state === "open") return false;
    if (dump.state === "complete") this.#writeLargeRestore(dump.length);
    this.request.keys.skipNext();
    this.#pieces = [];
    this.close();
    return true;
  }

  /** Writes the request that carries a long value, unless its key has gone in the end. */
  #writeLargeRestore(payloadBytes: number): void {
    const { keys, replace } = this.request;
    const payloadOffset = keys.packWithoutPayload(payloadBytes, this.#isAsking, replace);
    if (payloadOffset === undefined) return;
    const { packed } = keys;
    this.writer.raw(packed.subarray(0, payloadOffset));
    this.writer.pieces(this.#pieces);
    this.writer.raw(packed.subarray(payloadOffset));
  }
}
