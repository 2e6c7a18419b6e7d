// Decides how a node authenticates its bus peers.
import { busKeysOf, requiresBusLogin } from "../../acl/bus-keys.ts";
import type { Users } from "../../acl/users.ts";
import { bytesOf } from "../../base/byte-text.ts";
import type { BusCredentials } from "../../cluster/bus/signed/connection.ts";
import type { Config } from "../../config/config.ts";

/** True if a peer must prove a password, because neither a bus secret nor a certificate authenticates it. */
export const requiresPasswordProof = (config: Config, users: Users): boolean =>
  config.text("cluster-bus-secret") === "" &&
  !config.flag("tls-cluster") &&
  config.flag("cluster-bus-port-protected-mode") &&
  requiresBusLogin(users);

/** True if the node refuses the clients of other machines, which must then not enter through the bus either. */
const isProtected = (config: Config, users: Users): boolean =>
  config.flag("protected-mode") &&
  config.flag("cluster-bus-port-protected-mode") &&
  users.default.rules.isPasswordless;

/**
 * Returns undefined if the node does not sign.
 * @param isFromRemote true for a connection that another machine has opened
 */
export function busCredentialsOf(
  config: Config,
  users: Users,
  isFromRemote: boolean,
): BusCredentials | undefined {
  const secrets = config.value("cluster-bus-secret");
  if (secrets.length > 0) return { kind: "secret", secrets: secrets.map(bytesOf), isOptional: false };
  if (config.flag("tls-cluster")) return undefined;
  const keys = busKeysOf(users, config.text("masterauth"));
  const isOptional = !requiresPasswordProof(config, users) && !(isFromRemote && isProtected(config, users));
  if (isOptional && keys.length === 0) return undefined;
  return { kind: "password", secrets: keys.map(bytesOf), isOptional };
}
