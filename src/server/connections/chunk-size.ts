// Chooses how much of a client's input runs as one batch. The time of a batch depends more on its arguments
// than on its bytes. A client that sends large values therefore gets larger chunks, so that fewer of its requests
// are split and copied.
import { CHUNK_BYTES } from "../../io/transport/connection.ts";

const CHUNK_ARGUMENTS = 256;
/** Must fit in the request arena. */
const MAX_CHUNK_BYTES = 262_144;

/** Returns the size of the next chunk, from the bytes and the complete arguments of the last batch. */
export function nextChunkBytes(batchBytes: number, argumentCount: number): number {
  const wantedBytes = (batchBytes * CHUNK_ARGUMENTS) / (argumentCount + 1);
  return Math.floor(Math.min(Math.max(wantedBytes, CHUNK_BYTES), MAX_CHUNK_BYTES));
}
