// Manages the reply arena between the requests of a batch: reserves room for each reply, and removes the
// replies that CLIENT REPLY suppresses.
import { STATE_REPLY, STATE_REPLY_END, STATE_REPLY_LIMIT } from "../../../assembly/abi.ts";
import type { ReplyArena } from "../../engine/arena.ts";
import type { Memory } from "../../engine/memory.ts";
import { OUT_OF_MEMORY } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import type { ClientConnection } from "./client.ts";

/** Above this size, replies are sent before the batch ends. */
const FLUSH_BYTES = 262_144;

/**
 * Reserved before each request, so that an error or a number never runs out of memory after a write. A long
 * double has up to 5000 digits.
 */
const REPLY_RESERVE_BYTES = 8192;

const REPLY = STATE_REPLY >> 2;
const REPLY_END = STATE_REPLY_END >> 2;
const REPLY_LIMIT = STATE_REPLY_LIMIT >> 2;

export class ReplyOutput {
  constructor(
    private readonly memory: Memory,
    private readonly replies: ReplyArena,
    private readonly reply: Reply,
  ) {}

  /** Writes an error reply, or an OOM error if the text, which may quote the request, does not fit. */
  error(text: string): void {
    try {
      this.reply.error(text);
    } catch (error) {
      if (error !== OUT_OF_MEMORY) throw error;
      this.reply.error(OUT_OF_MEMORY);
    }
  }

  /** The length of the arena's contents up to which `ensureCapacity` has nothing to do. */
  get maxLength(): number {
    const { u32 } = this.memory;
    return Math.min(FLUSH_BYTES, u32[REPLY_LIMIT]! - u32[REPLY]! - REPLY_RESERVE_BYTES);
  }

  /** Makes room for another reply, by growing the arena or by sending its contents. */
  ensureCapacity(client: ClientConnection): void {
    if (!this.#reserve()) client.sendReplies(this.replies);
  }

  /** Makes room for another reply. Returns false if the arena's contents must be sent first. */
  #reserve(): boolean {
    const { u32, wasm } = this.memory;
    if (u32[REPLY_END]! - u32[REPLY]! > FLUSH_BYTES) return false;
    return (
      u32[REPLY_LIMIT]! - u32[REPLY_END]! >= REPLY_RESERVE_BYTES ||
      wasm.reserveReply(REPLY_RESERVE_BYTES) !== 0
    );
  }

  /** Applies CLIENT REPLY to the reply at `replyAt`. The reply to EXEC is suppressed as a whole. */
  suppressReply(client: ClientConnection, replyAt: number): void {
    if (!client.isExecuting && client.consumeReplySuppression()) this.replies.truncate(replyAt);
  }
}
