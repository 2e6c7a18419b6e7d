// Encodes the RESTORE commands of a MIGRATE in steps, so that a large value does not block other clients.
// Keys in flight cannot be written, but a key that expires or is evicted before it is sent is skipped. The
// engine encodes many small values per call.
import type { MigrateRequest } from "../../../commands/migration.ts";
import type { SteppedDump } from "../../../engine/stepped-dump.ts";
import type { RequestWriter } from "../../../resp/request-writer.ts";
import type { KeyspaceParts } from "../../../rdb/keyspace-sink.ts";

/** Bytes of a large value encoded per step. */
const STEP_BYTES = 131_072;

export interface EncodedRequests {
  /** The caller may consume the array. */
  readonly blocks: Uint8Array[];
  /** Commands before the first RESTORE. */
  readonly setupCount: number;
  readonly restoreCount: number;
}

export class RestoreEncoder {
  readonly #setupCount: number;
  /** Cluster mode sends RESTORE-ASKING instead of RESTORE. */
  readonly #isAsking: boolean;
  /** The large value that is being dumped. */
  #dump: SteppedDump | undefined;
  #pieces: Uint8Array[] = [];

  /**
   * @param writer empty; reserved for this encoder until its output is sent
   * @param database the source database
   * @param isSelected true if the connection has already selected the target database
   * @param rdbVersion the newest RDB version that the target reads
   */
  constructor(
    private readonly keyspace: KeyspaceParts,
    readonly writer: RequestWriter,
    private readonly database: number,
    private readonly request: MigrateRequest,
    isSelected: boolean,
    private readonly rdbVersion: number,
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

  /** Returns the commands once all are encoded. Throws OUT_OF_MEMORY; call `close` then. */
  step(): EncodedRequests | undefined {
    const { keys, replace } = this.request;
    this.keyspace.memory.database = this.database;
    if (this.#dump !== undefined && !this.#continueDump(this.#dump)) return undefined;
    const packed = keys.pack(this.#isAsking, replace, this.rdbVersion);
    this.writer.raw(keys.packed);
    if (packed === "all")
      return { blocks: this.writer.take(), setupCount: this.#setupCount, restoreCount: keys.sentCount };
    if (packed === "long") this.#dump = this.keyspace.rdb.beginDump(keys.next, this.rdbVersion);
    return undefined;
  }

  close(): void {
    this.#dump?.close();
    this.#dump = undefined;
  }

  /** Returns true when the value is finished. */
  #continueDump(dump: SteppedDump): boolean {
    for (let remaining = STEP_BYTES; remaining > 0 && dump.state === "open";) {
      const piece = dump.step(remaining);
      if (piece.length > 0) this.#pieces.push(piece);
      remaining -= Math.max(piece.length, STEP_BYTES >> 2); // compression takes time without output
    }
    if (dump.state === "open") return false;
    if (dump.state === "complete") this.#writeLargeRestore(dump.length);
    this.request.keys.skipNext();
    this.#pieces = [];
    this.close();
    return true;
  }

  /** Writes nothing if the key no longer exists. */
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
