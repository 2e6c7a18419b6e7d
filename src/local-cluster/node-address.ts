// Derives from a node's configuration how clients and peers reach the node.
import type { Config } from "../config/config.ts";
import { hostOfListener, isLoopbackBind } from "../io/serving/addresses.ts";

/**
 * Returns the `bind-source-addr` for the nodes of a local cluster, or undefined to leave the directive alone. Peers
 * connect back to a node's source address, and the system may choose one on which the node does not listen.
 */
export function impliedSourceAddress(config: Config): string | undefined {
  const hasOwn = config.text("bind-source-addr") !== "" || config.text("cluster-announce-ip") !== "";
  if (hasOwn || config.isDefault("bind")) return undefined;
  const [first = "*", ...others] = config.value("bind").map((word) => word.replace(/^-/, ""));
  const isWildcard = hostOfListener(first) !== first;
  // With several networks, only the system knows the right address for each peer.
  return isWildcard || (!isLoopbackBind(first) && !others.every(isLoopbackBind)) ? "" : first;
}

/** Returns the host at which clients and peers reach a node. */
export function reachableHost(config: Config): string {
  const announced = config.text("cluster-announce-ip");
  if (announced !== "") return announced;
  const [first = "127.0.0.1"] = config.text("bind").split(" ");
  return hostOfListener(first.replace(/^-/, ""));
}
