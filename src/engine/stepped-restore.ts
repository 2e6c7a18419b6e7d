// Incremental RESTORE: verifies the checksum of a DUMP payload and then decodes the payload. Both phases run
// in steps, so that a value with millions of elements does not block other clients. The value is invisible to
// clients until the caller stores it.
import {
  RDB_PAYLOAD_CHECKSUM,
  RDB_PAYLOAD_FOOTER,
  RDB_PAYLOAD_REJECTED,
  RDB_TYPE_STRING,
} from "../../assembly/rdb/format.ts";
import { OUT_OF_MEMORY, PAYLOAD_DAMAGED, PAYLOAD_REJECTED, ReplyError } from "../resp/errors.ts";
import type { Slice } from "../resp/reply.ts";
import { IncomingValue } from "./incoming.ts";
import type { Memory } from "./memory.ts";

/** Size of the type byte that precedes the value in a DUMP payload. */
const HEAD = 1;
/**
 * Budget multiplier for checksumming and for copying strings, which are at least this many times faster than
 * decoding elements.
 */
const FAST_BUDGET_FACTOR = 4;
/** A budget larger than any string. */
const UNLIMITED = 0xffffffff;

/** Decodes a value of a type that the engine does not know. `feed` throws a ReplyError. */
export interface Conversion {
  /** The RDB type in which the engine receives the value. */
  readonly type: number;
  open(incoming: IncomingValue): Pick<IncomingValue, "feed" | "needed">;
}

export class SteppedRestore {
  /** True once the payload has been decoded or rejected. Call `take` next. */
  isDone = false;
  /** Describes the value if it was rejected for exceeding a limit. */
  unsupported: string | undefined;
  /** Number of payload bytes checksummed so far, and their checksum. */
  #checksummedBytes = 0;
  #crc = 0n;
  /** The value, created once the checksum has been verified, and the read position in the payload. */
  #incoming: IncomingValue | undefined;
  #at = HEAD;
  /** True while the value may be a large string. */
  #isText = false;
  #converter: ReturnType<Conversion["open"]> | undefined;
  #refusal: ReplyError | undefined;

  /**
   * `key` and `payload` must stay valid until `isDone` is true.
   * @param expireAtMs 0 for no expiry
   */
  constructor(
    private readonly memory: Memory,
    private readonly key: Slice,
    private readonly payload: Slice,
    readonly expireAtMs: number,
    private readonly conversion?: Conversion,
  ) {}

  /**
   * Runs one step. If the payload is rejected, the error reply is saved for `take` to throw.
   * @param budgetBytes number of payload bytes to decode, unless a single element is larger. For the checksum
   * and for a large string, the budget is multiplied by FAST_BUDGET_FACTOR.
   */
  step(budgetBytes: number): void {
    try {
      if (this.#incoming === undefined) this.#check(budgetBytes);
      else this.#read(this.#incoming, budgetBytes);
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
      this.#incoming?.abandon();
      this.#refusal = error;
      this.isDone = true;
    }
  }

  /** True if the payload is invalid, or if its value is decoded and has not been taken. */
  get hasResult(): boolean {
    return this.#refusal === undefined ? this.#incoming !== undefined : this.#refusal !== OUT_OF_MEMORY;
  }

  /**
   * Returns the value, which the caller must store or abandon. Throws RESTORE's error reply if the payload
   * was rejected.
   */
  take(): IncomingValue {
    const incoming = this.#incoming;
    if (this.#refusal !== undefined) throw this.#refusal;
    if (!this.isDone || incoming === undefined)
      throw new Error("the RESTORE payload has not been decoded completely");
    this.#incoming = undefined;
    return incoming;
  }

  /** Discards the value unless it has been taken. */
  close(): void {
    this.#incoming?.abandon();
    this.#incoming = undefined;
  }

  #check(budgetBytes: number): void {
    const { payload, memory } = this;
    const length = Math.min(
      Math.max(payload.length - RDB_PAYLOAD_CHECKSUM, 0) - this.#checksummedBytes,
      budgetBytes * FAST_BUDGET_FACTOR,
    );
    this.#crc = memory.wasm.crc64(this.#crc, payload.ptr + this.#checksummedBytes, length);
    this.#checksummedBytes += length;
    if (this.#checksummedBytes < payload.length - RDB_PAYLOAD_CHECKSUM) return;
    const outcome = memory.wasm.rdbCheckPayload(payload.ptr, payload.length, this.#crc);
    if (outcome === RDB_PAYLOAD_REJECTED) throw PAYLOAD_REJECTED;
    if (outcome < 0) throw PAYLOAD_DAMAGED;
    const incoming = new IncomingValue(memory, (unsupported) => {
      this.unsupported = unsupported;
      throw PAYLOAD_DAMAGED;
    });
    incoming.open(this.key, this.conversion?.type ?? outcome, this.expireAtMs, true);
    this.#incoming = incoming;
    this.#converter = this.conversion?.open(incoming);
    this.#isText = outcome === RDB_TYPE_STRING;
  }

  #read(incoming: IncomingValue, budgetBytes: number): void {
    const { payload } = this;
    const left = payload.length - RDB_PAYLOAD_FOOTER - this.#at;
    const rest = { ptr: payload.ptr + this.#at, length: left };
    // A string can be decoded only from its complete encoding. Pass all remaining bytes of the payload, and
    // let the budget limit the work.
    if (this.#isText && incoming.readLong(rest, Math.min(budgetBytes * FAST_BUDGET_FACTOR, UNLIMITED))) {
      this.isDone = incoming.needed === 0;
      return;
    }
    this.#isText = false;
    const length = Math.min(left, Math.max(budgetBytes, (this.#converter ?? incoming).needed));
    const piece = { ptr: payload.ptr + this.#at, length };
    this.#at += this.#converter?.feed(this.memory.copy(piece)) ?? incoming.read(piece);
    this.isDone = incoming.needed === 0;
    // Reject an empty collection and a truncated payload. Trailing bytes after the value are ignored.
    if (incoming.isEmpty || (!this.isDone && length === left)) incoming.refuseAsDamaged();
  }
}
