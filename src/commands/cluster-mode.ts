// Errors for what only a standalone server can do. Cluster mode is on by default here and off by default in Redis, so an
// operator who never asked for it is shown how to turn it off.
import { ReplyError } from "../resp/errors.ts";
import type { Server } from "./context.ts";

/** Appends the directive that turns cluster mode off to an error message. */
export const withClusterModeHint = (message: string): string =>
  `${message.replace(/\.$/, "")}. Cluster mode is slotmesh's default: for a standalone server, set 'cluster-enabled no'`;

/** Returns Redis's error, with the hint if the node has neither been configured for a cluster nor joined one. */
export function clusterModeError({ admin, bindsKeys }: Server, error: ReplyError): ReplyError {
  return admin.config.isClusterByDefault && !bindsKeys
    ? new ReplyError(withClusterModeHint(error.message))
    : error;
}
