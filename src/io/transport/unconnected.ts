// A connection without a socket, for commands that come from a file or from this process.
import { Connection } from "./connection.ts";

const nothing = (): void => {};

/**
 * Returns a connection that receives nothing.
 * @param onOutput must copy the bytes that it keeps. Default: discard all output.
 * @param onClose also called when the fault domain ends
 * @param remoteAddress the address that access checks see. Default: none.
 */
export function unconnected(
  onOutput: (bytes: Uint8Array) => void = nothing,
  onClose = nothing,
  remoteAddress = "",
): Connection {
  return new Connection({
    data: undefined,
    remoteAddress,
    remotePort: 0,
    localAddress: "",
    localPort: 0,
    write(bytes, from, length) {
      onOutput(bytes.subarray(from, from + length));
      return length;
    },
    pause: nothing,
    resume: nothing,
    shutdown: onClose,
    end: onClose,
    terminate: onClose,
    setKeepAlive: nothing,
  });
}
