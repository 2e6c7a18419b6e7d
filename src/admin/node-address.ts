// Derives from a node's configuration how a client reaches the node.
import type { Config } from "../config/config.ts";

/** Returns the host at which clients and peers reach a node. */
export function reachableHost(config: Config): string {
  const announced = config.text("cluster-announce-ip");
  if (announced !== "") return announced;
  const [first = "127.0.0.1"] = config.text("bind").split(" ");
  const host = first.replace(/^-/, "");
  if (host === "*" || host === "0.0.0.0") return "127.0.0.1";
  return host === "::" || host === "::*" ? "::1" : host;
}
