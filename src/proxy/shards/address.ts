// Where a server is: a port of a host, or a unix socket of this machine.
import { connect, connectAt, type Connection } from "../../io/sockets.ts";
import { formatAddress } from "../../io/serving/addresses.ts";
import type { Address } from "../../config/proxy-settings.ts";

/**
 * After so many seconds of silence the system asks whether the server is still there. Who only listens to it, or waits for an
 * element of a list, would never learn that its machine has lost power and is back.
 */
const KEEP_ALIVE_S = 60;

/** Rejects when nobody accepts within the time. */
export async function connectTo({ host, port, path }: Address, timeoutMs: number): Promise<Connection> {
  if (path !== undefined) return connectAt(path, timeoutMs);
  const connection = await connect(host, port, timeoutMs);
  connection.keepAlive(KEEP_ALIVE_S);
  return connection;
}

export const addressText = ({ host, port, path }: Address): string => path ?? formatAddress(host, port);
