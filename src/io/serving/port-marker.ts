// Marks a port number for other processes, with a UDP socket on the loopback interface. The marker does not affect
// TCP, is visible to all users and worker threads, and disappears with its process.
import { codeOf } from "../reason.ts";
import { builtin, isPermitted, runtimeName } from "../runtime.ts";

const HOST = "127.0.0.1";

interface Marker {
  close(): void;
  unref(): void;
}

/**
 * Resolves to the marker, which keeps no process alive. Resolves to "taken" if another socket has the port, and to
 * "unavailable" on any other failure, such as a sandbox without UDP.
 */
export async function markPort(port: number): Promise<Marker | "taken" | "unavailable"> {
  try {
    if (!isPermitted({ name: "net", host: `${HOST}:${port}` })) return "unavailable";
    const marker = await (runtimeName === "Bun"
      ? Bun.udpSocket({ hostname: HOST, port })
      : bindDatagram(port));
    marker.unref();
    return marker;
  } catch (error) {
    return codeOf(error) === "EADDRINUSE" ? "taken" : "unavailable";
  }
}

function bindDatagram(port: number): Promise<Marker> {
  return new Promise((resolve, reject) => {
    // The default lookup waits for `process.nextTick`, which a test runner may have faked.
    const socket = builtin("node:dgram").createSocket({
      type: "udp4",
      lookup: (host, _, found) => found(null, host, 4),
    });
    let isBound = false;
    socket.on("error", (error) => {
      if (!isBound) socket.close();
      reject(error);
    });
    socket.bind({ address: HOST, port, exclusive: true }, () => {
      isBound = true;
      resolve(socket);
    });
  });
}
