// Disconnects the clients of a node that stops in an orderly way. A client gets the reply to each request that has
// run, so it can send the other requests to the next server.
import { bytesOf } from "../../base/byte-text.ts";
import { steadyMs } from "../../io/clock.ts";
import { ownTcpPorts } from "../../io/own-ports.ts";
import { pollUntil } from "../../io/time/polling.ts";
import { CHUNK_BYTES } from "../../io/transport/connection.ts";
import { NEEDS_NO_TAKEOVER } from "../../server/base/gates.ts";
import type { ClientConnection } from "../../server/connections/client.ts";
import type { Node } from "../../server/node.ts";
import { COMMAND_CLIENT_NAME, TAKEOVER_NOTICE } from "./takeover-notice.ts";

/** The longest wait for requests that run in steps, and for a client that does not read its replies. */
const FINISH = { intervalMs: 1, timeoutMs: 2000 };
/** The wait for the clients to close their side, because a reset can discard replies that they have not read. */
const LINGER = { intervalMs: 1, timeoutMs: 30 };
/** The further wait for a busy client of another process. The clients of an exiting process would never close. */
const BUSY_LINGER = { intervalMs: 2, timeoutMs: 1000 };

/** The longest wait for WATCH, transactions and pipelines, during which the node keeps serving. */
const SEQUENCES = { intervalMs: 1, timeoutMs: 1000 };

/** A request that waits for a key, for replicas or for the end of a pause has changed nothing. */
const isInRequest = ({ isRunning, state }: ClientConnection): boolean =>
  isRunning || (state.kind === "blocked" && state.on === "other");

const isActive = ({ lastActiveAtMs }: ClientConnection): boolean =>
  steadyMs() - lastActiveAtMs < BUSY_LINGER.timeoutMs;

/** @param newBytes the input since the last check. A read in the middle of a pipeline can end with a whole request. */
function isInSequence(client: ClientConnection, newBytes: number): boolean {
  if (!client.authenticated || client.isReplica || client.name === COMMAND_CLIENT_NAME) return false;
  if (client.isWaiting || client.isFinishing || !isActive(client)) return false;
  const isInPipeline =
    client.input.bufferedBytes + client.connection.backlogBytes > 0 || newBytes >= CHUNK_BYTES;
  return isInPipeline || client.isWatching || client.transaction !== undefined;
}

/**
 * Waits until no client is inside WATCH, a transaction or a pipeline. On a new connection, ioredis would run a transaction
 * without its WATCH, and drop the rest of a pipeline. A client that has finished its sequence may not begin another.
 */
export async function finishSequences({ clients, domain, layers }: Node): Promise<void> {
  layers.base.gates.set(NEEDS_NO_TAKEOVER, true);
  const seenBytes = new Map([...clients.all()].map((client) => [client, client.traffic.inputBytes]));
  const states = new Map<ClientConnection, "awaited" | "paused">();
  let ownPorts: ReadonlySet<number> | undefined;
  const isOwn = ({ connection }: ClientConnection): boolean =>
    (ownPorts ??= ownTcpPorts() ?? new Set()).has(connection.remotePort);
  let checks = 0; // the first check cannot measure new input
  await pollUntil(() => {
    let isDone = checks++ > 0;
    for (const client of clients.all()) {
      if (states.get(client) === "paused") continue;
      const newBytes = client.traffic.inputBytes - (seenBytes.get(client) ?? 0);
      seenBytes.set(client, client.traffic.inputBytes);
      if (isInSequence(client, newBytes) && !isOwn(client)) {
        states.set(client, "awaited");
        isDone = false;
      } else if (states.has(client)) {
        states.set(client, "paused");
        domain.within(() => client.connection.pauseInput());
      }
    }
    return isDone;
  }, SEQUENCES);
}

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
  const active = normal.filter(isActive);
  const watching = normal.filter(({ isWatching }) => isWatching);
  domain.within(() => {
    if (watching.length > 0)
      layers.base.log.warn(
        `Stopping although clients watch keys (client ports: ${portsOf(watching)}). ` +
          "If such a client reconnects, its next transaction runs without WATCH.",
      );
    for (const client of normal) {
      if (client.name === COMMAND_CLIENT_NAME && !client.isFinishing) client.push(bytesOf(TAKEOVER_NOTICE));
      client.end();
    }
  });
  await pollUntil(() => normal.every(({ outputBytes }) => outputBytes === 0), FINISH);
  if (await pollUntil(() => normal.every(isClosed), LINGER)) return;
  const ownPorts = ownTcpPorts();
  const busy = active.filter(({ connection }) => ownPorts?.has(connection.remotePort) === false);
  if (await pollUntil(() => busy.every(isClosed), BUSY_LINGER)) return;
  const ports = portsOf(busy.filter((client) => !isClosed(client)));
  domain.within(() =>
    layers.base.log.warn(
      `Stopping although busy clients may not have read their last replies (client ports: ${ports}). ` +
        "If such a client sends its requests again, they run twice.",
    ),
  );
}

const portsOf = (clients: readonly ClientConnection[]): string =>
  clients.map(({ connection }) => connection.remotePort).join(", ");

const isClosed = ({ connection }: ClientConnection): boolean => connection.isClosed;
