// Splits the byte stream of a cluster bus connection into frames, one per message, and decodes them. Memory
// is allocated only for bytes that have arrived, never for a frame's declared length. The maximum frame size
// depends on whether the peer is a known node.
import { decodeFrame, type Malformed } from "./codec.ts";
import { COMPACT_FRAME_LIMIT, COMPACT_HEAD_BYTES, COMPACT_MARK, readUint } from "./compact/frame.ts";
import type { CompactReader } from "./compact/reader.ts";
import { FAIL, GOSSIP, LAYOUT, SIGNATURE, TYPES, UPDATE } from "./layout.ts";
import type { BusMessage } from "./message.ts";
import { PendingBytes } from "./pending-bytes.ts";
import { foreignBusOf } from "./transport.ts";

/** Maximum frame size from a known node: enough for a 512 MB Pub/Sub message with its channel and header. */
export const FRAME_LIMIT = 1 << 30;
/**
 * Maximum frame size from an unknown peer, which only needs to send heartbeats: enough for gossip about
 * thousands of nodes.
 */
export const UNKNOWN_PEER_FRAME_LIMIT = 1 << 20;

/** Size limit for all extensions of a heartbeat together, and for the body of a frame of an unknown type. */
const SPARE_BYTES = 1 << 20;
/** Incremental frame decoder. Call `add` for each chunk, then `next` until it returns undefined. */
export class FrameDecoder {
  /** Maximum frame size in bytes. A longer frame is malformed. */
  frameLimit = FRAME_LIMIT;
  /**
   * The decoder for compact frames, the smaller format that only slotmesh nodes use (see compact/frame.ts).
   * Set once the peer is allowed to send that format.
   */
  compact: CompactReader | undefined;
  /** True if the last message came from a compact frame. */
  wasCompact = false;
  readonly #pending = new PendingBytes();
  #broken: Malformed | undefined;

  /** Buffered bytes of an incomplete frame. */
  get pendingBytes(): number {
    return this.#pending.length;
  }

  add(chunk: Uint8Array): void {
    if (this.#broken === undefined) this.#pending.add(chunk);
  }

  /**
   * Returns the next message, or undefined if it has not fully arrived. Never throws. After one `malformed`
   * result, every call returns that result, and the link must be closed.
   */
  next(): BusMessage | Malformed | undefined {
    const next = this.#next();
    if (next === undefined) this.#pending.keep();
    return next;
  }

  #next(): BusMessage | Malformed | undefined {
    if (this.#broken !== undefined) return this.#broken;
    const { bytes, start, end } = this.#pending;
    if (start === end) return undefined;
    this.wasCompact = bytes[start] === COMPACT_MARK;
    if (this.compact !== undefined && this.wasCompact) return this.#nextCompact(this.compact);
    const length = frameLength(bytes.subarray(start, end), this.frameLimit);
    if (typeof length === "object") return this.#break(length);
    if (length === undefined || end - start < length) return undefined;
    return this.#take(length, decodeFrame(bytes.slice(start, start + length)));
  }

  #nextCompact(reader: CompactReader): BusMessage | Malformed | undefined {
    const { bytes, start, end } = this.#pending;
    const from = start + COMPACT_HEAD_BYTES;
    if (end < from) return undefined;
    const length = readUint(bytes, start + 1, 4);
    if (length > COMPACT_FRAME_LIMIT)
      return this.#break({ malformed: `compact frame of ${length} bytes exceeds the size limit` });
    if (end - from < length) return undefined;
    return this.#take(COMPACT_HEAD_BYTES + length, reader.read(bytes, from, from + length));
  }

  /** Consumes a decoded frame of this length, or records its decoding error. */
  #take(length: number, decoded: BusMessage | Malformed): BusMessage | Malformed {
    if ("malformed" in decoded) return this.#break(decoded);
    this.#pending.skip(length);
    return decoded;
  }

  #break(problem: Malformed): Malformed {
    this.#broken = problem;
    this.#pending.clear();
    return problem;
  }
}

/**
 * Returns a frame's declared length. A length that is impossible for the frame's type is rejected
 * immediately, without waiting for the rest of the frame.
 * @param bytes the received bytes, starting at the frame
 * @param limit maximum frame size in bytes
 * @returns undefined if too few bytes have arrived
 */
function frameLength(bytes: Uint8Array, limit: number): number | Malformed | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (bytes.length < LAYOUT.length) return undefined;
  const signature = view.getUint32(LAYOUT.signature);
  if (signature !== SIGNATURE)
    return {
      malformed:
        foreignBusOf(signature) ?? "Bad message length or signature received from Cluster bus: bad signature",
    };
  if (bytes.length < LAYOUT.currentEpoch) return undefined;
  const length = view.getUint32(LAYOUT.length);
  if (length < LAYOUT.data)
    return {
      malformed: `Bad message length or signature received from Cluster bus: frame of ${length} bytes is shorter than its header`,
    };
  const longest = Math.min(limit, longestFrame(view));
  if (length > longest)
    return {
      malformed: `Bad message length or signature received from Cluster bus: frame of ${length} bytes exceeds the limit of ${longest}`,
    };
  return length;
}

function longestFrame(view: DataView): number {
  const type = TYPES[view.getUint16(LAYOUT.type)];
  switch (type) {
    case "ping":
    case "pong":
    case "meet":
      return LAYOUT.data + view.getUint16(LAYOUT.count) * GOSSIP.bytes + SPARE_BYTES;
    case "publish":
    case "publishShard":
    case "module":
      return Infinity;
    case "fail":
      return LAYOUT.data + FAIL.bytes;
    case "update":
      return LAYOUT.data + UPDATE.bytes;
    case "authRequest":
    case "authAck":
    case "mfStart":
      return LAYOUT.data;
    case undefined:
      return LAYOUT.data + SPARE_BYTES;
    default:
      return type satisfies never;
  }
}
