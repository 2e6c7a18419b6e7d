// IP addresses: whether one is local, and `ip:port` as text.
import type { Connection } from "../sockets.ts";

/** Returns true if a value of `bind` accepts only clients on this machine. */
export const isLoopbackBind = (word: string): boolean => /^-?(127\.[\d.]+|::1|localhost)$/.test(word);

/** Returns the host at which this machine reaches a listener. A wildcard address becomes the loopback address. */
export function hostOfListener(address: string): string {
  if (address === "*" || address === "0.0.0.0") return "127.0.0.1";
  return address === "::" || address === "::*" ? "::1" : address;
}

/** Returns true if the peer is on this machine. */
export function isLocal({
  path,
  remoteAddress,
}: {
  readonly path?: string | undefined;
  readonly remoteAddress: string;
}): boolean {
  return path !== undefined || remoteAddress.startsWith("127.") || remoteAddress === "::1";
}

/** The `addr` field of CLIENT LIST. */
export const formatClientAddress = ({
  path,
  remoteAddress,
  remotePort,
}: Pick<Connection, "path" | "remoteAddress" | "remotePort">): string =>
  path === undefined ? formatAddress(remoteAddress, remotePort) : `${path}:0`;

/** The `laddr` field of CLIENT LIST. */
export const formatServerAddress = ({
  path,
  localAddress,
  localPort,
}: Pick<Connection, "path" | "localAddress" | "localPort">): string =>
  path === undefined ? formatAddress(localAddress, localPort) : `${path}:0`;

/** Returns `ip:port`, with an IPv6 address in brackets. */
export function formatAddress(ip: string, port: number): string {
  return `${ip.includes(":") ? `[${ip}]` : ip}:${port}`;
}
