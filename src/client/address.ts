// Opens the socket of an outbound client connection, over TCP or a Unix socket.
import { formatAddress } from "../io/serving/addresses.ts";
import { connect, connectAt, type Connection } from "../io/sockets.ts";
import type { TlsContext } from "../io/tls/context.ts";

export interface Address {
  readonly host: string;
  readonly port: number;
  /** Path of a Unix socket. `host` and `port` are then unused. */
  readonly path?: string;
}

export interface Endpoint extends Address {
  /** Enables TLS. As in Redis, Unix sockets never use TLS. */
  readonly tls?: TlsContext | undefined;
  /** The name to send as SNI and to verify against the server's certificate. See `connect`. */
  readonly tlsServerName?: string | undefined;
}

/** Without TCP keepalive, a subscriber or blocked client would miss a reboot of the server's host. */
const KEEP_ALIVE_S = 60;

export async function connectTo(
  { host, port, path, tls, tlsServerName }: Endpoint,
  timeoutMs: number,
): Promise<Connection> {
  if (path !== undefined) return connectAt(path, timeoutMs);
  const connection = await connect(host, port, timeoutMs, tls, tlsServerName);
  connection.keepAlive(KEEP_ALIVE_S);
  return connection;
}

export const addressText = ({ host, port, path }: Address): string => path ?? formatAddress(host, port);

export const isSameAddress = (a: Address | undefined, b: Address): boolean =>
  a?.host === b.host && a.port === b.port && a.path === b.path;
