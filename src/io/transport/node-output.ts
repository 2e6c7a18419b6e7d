// Writes to a socket's descriptor under Node. A stream needs a copy of the bytes, a request object and a callback
// for every write, whereas `fs.writeSync` needs none of them. The descriptor is non-blocking.
import fs from "node:fs";
import { codeOf } from "../reason.ts";
import { canUseTrick } from "../runtime-tricks.ts";
import { runtimeName } from "../runtime.ts";

/** Keep the function, because a test that embeds a node may replace it later. */
const { writeSync } = fs;

/** Returns false if a test runner has already replaced node:fs with a mock. */
function isWriteSyncReal(): boolean {
  try {
    writeSync(-1, new Uint8Array(1));
    return false;
  } catch (error) {
    return codeOf(error) === "ERR_OUT_OF_RANGE";
  }
}

/** Deno and Windows have no descriptors for sockets. */
export const canWriteDirectly =
  runtimeName === "Node" &&
  process.platform !== "win32" &&
  canUseTrick("socketDescriptor") &&
  isWriteSyncReal();

/** Returns the number of bytes written: 0 if the socket is full, or after an error. */
export function writeDirectly(fd: number, bytes: Uint8Array, from: number, to: number): number {
  try {
    return writeSync(fd, bytes, from, to - from);
  } catch {
    return 0; // the caller then writes to the stream, which waits for room or reports the error
  }
}
