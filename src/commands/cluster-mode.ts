// Errors for commands that only work on a standalone server. Cluster mode is on by default in slotmesh but
// off in Redis, so these errors show an operator who did not choose cluster mode how to turn it off.
import { ReplyError } from "../resp/errors.ts";
import type { Server } from "./context.ts";

/** Appends a hint to an error message. The hint names the directive that turns cluster mode off. */
export const withClusterModeHint = (message: string): string =>
  `${message.replace(/\.$/, "")}. Cluster mode is slotmesh's default: for a standalone server, set 'cluster-enabled no'`;

/**
 * Returns Redis's error. The hint is appended if cluster mode is on only by default and the node has not
 * joined a cluster.
 */
export function clusterModeError({ admin, requiresSameSlot }: Server, error: ReplyError): ReplyError {
  return admin.config.isClusterByDefault && !requiresSameSlot
    ? new ReplyError(withClusterModeHint(error.message))
    : error;
}
