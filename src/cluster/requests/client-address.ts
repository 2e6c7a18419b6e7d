// Chooses the address of a node that a client is given in redirections and in CLUSTER replies.
import type { ClusterNode } from "../node.ts";
import { type ClusterOptions, portOf } from "../options.ts";

/** The properties of a client's connection that select the address. */
export interface ClientOrigin {
  readonly isTls: boolean;
  /** `ip:port`, with an IPv6 address in brackets. */
  readonly localAddress: string;
}

/** Without a client, returns the address that other nodes use. */
export function ipFor({ ip, clientAttributes }: ClusterNode, client: ClientOrigin | undefined): string {
  if (client === undefined || clientAttributes === undefined) return ip;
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
  return announced ?? portOf(options, node, client.isTls);
}

/** Returns the host that the client should connect to. Undefined means the host of its current connection. */
export function hostFor(
  options: ClusterOptions,
  node: ClusterNode,
  client: ClientOrigin | undefined,
): string | undefined {
  switch (options.preferredEndpoint) {
    case "ip":
      return ipFor(node, client);
    case "hostname":
      return node.hostname === "" ? "?" : node.hostname;
    case "unknown-endpoint":
      return undefined;
    default:
      return options.preferredEndpoint satisfies never;
  }
}
