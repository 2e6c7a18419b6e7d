// IP addresses: whether one is local, and `ip:port` as text.
import type { Connection } from "../sockets.ts";

/** Whether who has connected is on this machine. */
export function isLocal({ path, remoteAddress }: Pick<Connection, "path" | "remoteAddress">): boolean {
  return path !== undefined || isLoopback(remoteAddress);
}

/** Whether whoever is at this address is on this machine. */
function isLoopback(ip: string): boolean {
  return ip.startsWith("127.") || ip === "::1";
}

/** Where a client is, as CLIENT LIST shows it. */
export const formatClientAddress = ({ path, remoteAddress, remotePort }: Connection): string =>
  path === undefined ? formatAddress(remoteAddress, remotePort) : `${path}:0`;

/** Where it has connected to. */
export const formatServerAddress = ({ path, localAddress, localPort }: Connection): string =>
  path === undefined ? formatAddress(localAddress, localPort) : `${path}:0`;

/** `ip:port`, an IPv6 address in brackets. */
export function formatAddress(ip: string, port: number): string {
  return `${ip.includes(":") ? `[${ip}]` : ip}:${port}`;
}
