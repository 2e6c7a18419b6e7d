// Sends a large string straight from the engine's memory, without copying it to the reply arena. The runtimes'
// sockets have no gathering write, and a separate write for the header would cost more than the copy. The
// header and the final CRLF therefore replace the bytes around the value for the duration of the write.
import { writeBatch } from "../../io/output/write-batch.ts";
import type { Connection } from "../../io/sockets.ts";
import { copyBytes } from "../../resp/copies.ts";
import { head, headerLength } from "../../resp/encode.ts";
import type { Slice } from "../../resp/reply.ts";

const DOLLAR = 36;
const CRLF = Uint8Array.of(13, 10);
const savedBefore = new Uint8Array(16);
const savedAfter = new Uint8Array(CRLF.length);

/** Returns false for a value at the very end of the memory. No value is near its start. */
export const canSendInPlace = (memory: Uint8Array, { ptr, length }: Slice): boolean =>
  ptr + length + CRLF.length <= memory.length;

/** Flush the mutation log first: the reply barrier would otherwise read requests from the altered memory. */
export function sendInPlace(connection: Pick<Connection, "send">, memory: Uint8Array, value: Slice): void {
  const from = value.ptr - headerLength(value.length);
  const end = value.ptr + value.length;
  writeBatch.flush(); // runs the write hooks while the memory is intact
  copyBytes(memory, from, value.ptr, savedBefore, 0);
  copyBytes(memory, end, end + CRLF.length, savedAfter, 0);
  try {
    head(memory, from, DOLLAR, value.length);
    memory.set(CRLF, end);
    connection.send(memory, from, end + CRLF.length);
  } finally {
    copyBytes(savedBefore, 0, value.ptr - from, memory, from);
    memory.set(savedAfter, end);
  }
}
