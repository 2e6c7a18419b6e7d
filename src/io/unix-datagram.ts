// Sends a datagram to a Unix socket on Linux. The runtimes have no API for that.
import { lastSystemError, type libc } from "./native.ts";

const UNIX_SOCKETS = 1;
const DATAGRAMS = 2;

/**
 * Returns the system error, or undefined on success.
 * @param name a path. A leading @ denotes the abstract namespace.
 */
export function sendUnixDatagram(
  library: NonNullable<typeof libc>,
  name: string,
  text: string,
): Error | undefined {
  const socket = library.socket(UNIX_SOCKETS, DATAGRAMS, 0);
  if (socket < 0) return lastSystemError();
  const [address, message] = [unixAddress(name), new TextEncoder().encode(text)];
  const sent = library.sendto(socket, message, message.length, 0, address, address.length);
  const error = sent < 0 ? lastSystemError() : undefined;
  library.close(socket);
  return error;
}

/** Builds a `sockaddr_un`: the address family in native byte order, then the name. */
function unixAddress(name: string): Uint8Array {
  const bytes = new TextEncoder().encode(name.replace(/^@/, "\0"));
  return new Uint8Array([...new Uint8Array(Uint16Array.of(UNIX_SOCKETS).buffer), ...bytes]);
}
