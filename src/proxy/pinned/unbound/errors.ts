// This folder has the fallbacks for an owner of release 0.3.0, which binds no connection.

/** Such an owner does not mark the errors that scripts return, so an error's code does not show a rejection. */
export const isUnmarkedClusterDown = (error: string): boolean =>
  /^CLUSTERDOWN (The cluster is down|Hash slot not served|this node cannot|This node has the address)/.test(
    error,
  );
