// Derives from a node's configuration how a client reaches the node.
import type { Config } from "../config/config.ts";
import { hostOfListener } from "../io/serving/addresses.ts";

/** Returns the host at which clients and peers reach a node. */
export function reachableHost(config: Config): string {
  const announced = config.text("cluster-announce-ip");
  if (announced !== "") return announced;
  const [first = "127.0.0.1"] = config.text("bind").split(" ");
  return hostOfListener(first.replace(/^-/, ""));
}
