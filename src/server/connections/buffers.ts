// What a client's requests and replies take at this moment, as CLIENT LIST shows it. Requests that are whole are decoded in an arena
// that all clients share, and so are replies written; a client has memory of its own for what is incomplete, what waits for its
// turn, and what its socket does not take.
import { STATE_ARGC, STATE_REPLY, STATE_REPLY_END, STATE_REPLY_LIMIT } from "../../../assembly/abi.ts";
import type { ClientBuffers } from "../../commands/context.ts";
import type { RequestArena } from "../../engine/request-memory.ts";
import type { ClientConnection } from "./client.ts";

export function buffersOf(client: ClientConnection, { memory }: RequestArena): ClientBuffers {
  const { connection, input } = client;
  const [from, end, limit] = [STATE_REPLY, STATE_REPLY_END, STATE_REPLY_LIMIT].map((at) => memory.getU32(at));
  return {
    inputBytes: client.inputBytes,
    inputFreeBytes: Math.max(0, input.capacityBytes - input.bufferedBytes),
    argumentBytes: client.argumentBytes,
    replyCapacityBytes: limit! - from!,
    replyPeakBytes: client.replyPeakBytes,
    replyBytes: client.isRunning ? end! - from! : 0,
    queuedBlocks: connection.queuedBlocks,
    queuedBytes: connection.queuedBytes,
  };
}

/** Bytes of all arguments of the request in the argv table. */
export function currentArgumentBytes({ memory, argv }: RequestArena): number {
  let total = 0;
  for (let i = memory.getU32(STATE_ARGC); i > 0; i--) total += memory.u32[argv + i * 2 - 1]!;
  return total;
}
