// Connects a child process or a worker thread to the server that its parent shares.
import type { Buffer } from "node:buffer";
import { type GatewayAccess, greetingFor } from "../../io/intercept/gateway.ts";
import { Relay } from "../../io/intercept/relay.ts";
import { type Choices, LOOPBACK, refusal } from "../../io/intercept/routes.ts";
import { warnOnce } from "../../io/intercept/unhandled.ts";
import { builtin } from "../../io/runtime.ts";
import { startTimeout } from "../../io/time/real-time.ts";
import type { Dialer } from "../../io/transport/memory-host.ts";
import { MemorySocket } from "../../io/transport/memory-socket.ts";

/** The environment variable that has a `Parent` as JSON. */
export const PARENT_VARIABLE = "SLOTMESH_INTERCEPT_PARENT";

export interface Parent extends GatewayAccess {
  readonly pid: number;
  readonly isInRunnerWorker: boolean;
  readonly choices: Choices;
  /** The entries of the parent's `table.urlAddresses`, and the addresses of its in-memory nodes. */
  readonly addresses: readonly string[];
  /** The real addresses of the gateway and of the parent's embedded nodes, as in `ownListeners`. */
  readonly listeners: readonly string[];
}

const ACK = "+OK\r\n";
const ACK_TIMEOUT_MS = 10_000;
const BLOCKED_PARENT =
  "the parent that shares its slotmesh server does not reply. If the parent waits in execSync or spawnSync, " +
  "start this process asynchronously, or replace 'slotmesh/intercept' with 'slotmesh run'.";

/** Rejects with ECONNREFUSED if the parent has exited, does not reply, or has no running server. */
export function dialParent<T>(
  parent: Parent,
  host: string,
  port: number,
  dialer: Dialer<T>,
): Promise<MemorySocket<T>> {
  return new Promise((resolve, reject) => {
    const socket = builtin("node:net").connect({ host: LOOPBACK, port: parent.port, allowHalfOpen: true });
    const timeout = startTimeout(() => {
      warnOnce(BLOCKED_PARENT);
      refuse();
    }, ACK_TIMEOUT_MS);
    const refuse = (): void => {
      timeout.cancel();
      socket.destroy();
      reject(refusal(host, port));
    };
    socket.setNoDelay().on("error", refuse).on("end", refuse);
    socket.write(greetingFor(parent, { host, port, wantsAck: true, urlLogins: dialer.urlLogins }));
    socket.once("data", (bytes: Buffer) => {
      timeout.cancel();
      // From now on, the application's end of the connection keeps the process alive.
      const relay = new Relay(socket.pause().off("end", refuse).unref());
      const [own, relayed] = MemorySocket.pair(
        { address: LOOPBACK, port: socket.localPort!, data: dialer.data, events: dialer.events },
        { address: LOOPBACK, port, data: undefined, events: relay },
      );
      // As with a real socket, a request must reach the system before the caller can call `process.exit`.
      const write = own.write.bind(own);
      own.write = (...args) => {
        const count = write(...args);
        relayed.emitEventsNow();
        return count;
      };
      relay.open(relayed, bytes.subarray(ACK.length));
      resolve(own);
    });
  });
}
