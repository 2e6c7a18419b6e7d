// Disconnects the clients of a node that stops in an orderly way. A client gets the reply to each request that has
// run, so it can send the other requests to the next server.
import { steadyMs } from "../../io/clock.ts";
import { ownTcpPorts } from "../../io/own-ports.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import type { ClientConnection } from "../../server/connections/client.ts";
import type { Node } from "../../server/node.ts";
import { COMMAND_CLIENT_NAME, HANDOVER_NOTICE } from "./handover.ts";

/** The longest wait for requests that run in steps, and for a client that does not read its replies. */
const FINISH = { intervalMs: 1, timeoutMs: 2000 };
/** The wait for the clients to close their side, because a reset can discard replies that they have not read. */
const LINGER = { intervalMs: 1, timeoutMs: 30 };
/** The further wait for a busy client of another process. The clients of an exiting process would never close. */
const BUSY_LINGER = { intervalMs: 2, timeoutMs: 1000 };

/** A request that waits for a key, for replicas or for the end of a pause has changed nothing. */
const isInRequest = ({ isRunning, state }: ClientConnection): boolean =>
  isRunning || (state.kind === "blocked" && state.on === "other");

/** Refuses new connections, postpones new requests, and waits for the requests that have begun. */
export async function finishRequests({ clients, domain, layers }: Node): Promise<void> {
  domain.within(() => {
    layers.connections.ports.stop();
    layers.connections.tlsPorts.stop();
    layers.writes.pauses.begin("shutdown", "all", steadyMs() + 2 * FINISH.timeoutMs);
  });
  await pollUntil(() => ![...clients.all()].some(isInRequest), FINISH);
}

/** Call it when the files contain all writes. */
export async function disconnectClients({ clients, domain, layers }: Node): Promise<void> {
  const normal = [...clients.all()].filter((client) => !client.isReplica && !isInRequest(client));
  const active = normal.filter(({ lastActiveAtMs }) => steadyMs() - lastActiveAtMs < BUSY_LINGER.timeoutMs);
  domain.within(() => {
    for (const client of normal) {
      if (client.name === COMMAND_CLIENT_NAME && !client.isFinishing) client.push(bytesOf(HANDOVER_NOTICE));
      client.end();
    }
  });
  await pollUntil(() => normal.every(({ outputBytes }) => outputBytes === 0), FINISH);
  if (await pollUntil(() => normal.every(isClosed), LINGER)) return;
  const ownPorts = ownTcpPorts();
  const busy = active.filter(({ connection }) => ownPorts?.has(connection.remotePort) === false);
  if (await pollUntil(() => busy.every(isClosed), BUSY_LINGER)) return;
  const ports = busy.filter((client) => !isClosed(client)).map(({ connection }) => connection.remotePort);
  domain.within(() =>
    layers.base.log.warn(
      `Stopping although busy clients may not have read their last replies (client ports: ${ports.join(", ")}). ` +
        "If such a client sends its requests again, they run twice.",
    ),
  );
}

const isClosed = ({ connection }: ClientConnection): boolean => connection.isClosed;
