// Asks the kernel whether a socket's peer has closed. A runtime reports EOF only after all earlier input, and
// often one event-loop iteration later than that input.
import { libc } from "../native.ts";

const POLLIN = 0x1;
const POLLERR = 0x8;
const POLLHUP = 0x10;
/** macOS reports EOF as POLLHUP. */
const POLLRDHUP = process.platform === "linux" ? 0x2000 : 0;

/** `struct pollfd`: the descriptor, then the requested and the returned events in 16 bits each. */
const request = new Int32Array(2);

/** Returns true after EOF or a reset, even behind unread input. Returns undefined without FFI. */
export function hasHungUp(fd: number): boolean | undefined {
  if (libc === undefined || fd < 0) return undefined;
  request[0] = fd;
  request[1] = POLLIN | POLLRDHUP;
  return libc.poll(request, 1, 0) > 0 && ((request[1] >>> 16) & (POLLERR | POLLHUP | POLLRDHUP)) !== 0;
}
