// Chooses the address of a node that a client is given in redirections and in CLUSTER replies.
import { toolNameAt } from "../../resp/tool-name.ts";
import type { ClusterNode } from "../node.ts";
import { type ClusterOptions, portOf } from "../options.ts";

/** The properties of a client's connection that select the address. */
export interface ClientOrigin {
  readonly isTls: boolean;
  /** `ip:port`, with an IPv6 address in brackets. */
  readonly localAddress: string;
  readonly toolName?: string;
}

/**
 * True for a tool that has reached this node at its own address, or directly at an address that is not the one for
 * clients. A tool on the clients' side of a NAT can use only the clients' addresses.
 */
function isInternal(options: ClusterOptions, { toolName: name, localAddress }: ClientOrigin): boolean {
  if (!name) return false;
  const { announceIp, announcePort, port, clientAttributes } = options;
  const bracketed = (ip = ""): string => (ip.includes(":") ? `[${ip}]` : ip);
  if (name === toolNameAt(`${bracketed(announceIp)}:${announcePort || port}`)) return true;
  const clientIps = [clientAttributes?.clientIpv4, clientAttributes?.clientIpv6];
  return (
    name === toolNameAt(localAddress) && !clientIps.some((ip) => localAddress.startsWith(`${bracketed(ip)}:`))
  );
}

/** Without a client, returns the address that other nodes use. */
export function ipFor(
  options: ClusterOptions,
  { ip, clientAttributes }: ClusterNode,
  client: ClientOrigin | undefined,
): string {
  if (client === undefined || clientAttributes === undefined || isInternal(options, client)) return ip;
  return (
    (client.localAddress.startsWith("[") ? clientAttributes.clientIpv6 : clientAttributes.clientIpv4) ?? ip
  );
}

/** Without a client, returns the port that other nodes use. */
export function portFor(
  options: ClusterOptions,
  node: ClusterNode,
  client: ClientOrigin | undefined,
): number {
  if (client === undefined) return node.port;
  const announced = node.clientAttributes?.[client.isTls ? "clientTlsPort" : "clientPort"];
  return announced === undefined || isInternal(options, client)
    ? portOf(options, node, client.isTls)
    : announced;
}

/** Returns the host that the client should connect to. Undefined means the host of its current connection. */
export function hostFor(
  options: ClusterOptions,
  node: ClusterNode,
  client: ClientOrigin | undefined,
): string | undefined {
  switch (options.preferredEndpoint) {
    case "ip":
      return ipFor(options, node, client);
    case "hostname":
      return node.hostname === "" ? "?" : node.hostname;
    case "unknown-endpoint":
      return undefined;
    default:
      return options.preferredEndpoint satisfies never;
  }
}
