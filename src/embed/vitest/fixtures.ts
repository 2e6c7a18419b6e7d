// Turns a handle into a fixture, whose client options have the fixture's login.
import type { ClientLogin, EmbeddedCluster, EmbeddedServer } from "../api.ts";
import { addClientOptions, clusterClientOptions, nodeClientOptions } from "../client-options.ts";

export const serverFixture = (server: EmbeddedServer, login: ClientLogin): EmbeddedServer =>
  addClientOptions(server, () => nodeClientOptions(server, { tls: server.tls, login }));

export const clusterFixture = (cluster: EmbeddedCluster, login: ClientLogin): EmbeddedCluster =>
  addClientOptions(cluster, () => clusterClientOptions(cluster.urls, { tls: cluster.tls, login }));

/** Returns a copy of a handle with more properties. Unlike a spread, the copy keeps getters and hidden methods. */
export function extend<Handle extends object, More extends object>(
  handle: Handle,
  more: More,
): Handle & More {
  const properties = {
    ...Object.getOwnPropertyDescriptors(handle),
    ...Object.getOwnPropertyDescriptors(more),
  };
  return Object.defineProperties({}, properties) as Handle & More;
}
