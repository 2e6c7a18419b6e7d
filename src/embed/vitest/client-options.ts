// Adds the options for ioredis and node-redis to a handle. Each read returns new objects, because client libraries
// modify their options.
import type { EmbeddedCluster, EmbeddedServer, TlsAccess } from "../api.ts";
import type {
  ClientLogin,
  ClusterFixture,
  IoredisConnection,
  NodeRedisConnection,
  ServerFixture,
} from "./api.ts";

/** ioredis retries every 100 ms. Its default of 16 attempts ends long before `cluster-node-timeout`. */
const IOREDIS_ATTEMPTS = 600;
/** The delay after which node-redis looks for a new master. Its default is 5 seconds. */
const NODE_REDIS_REFRESH_MS = 200;

const ioredisConnection = ({ tls }: TlsAccess, login: ClientLogin): IoredisConnection => ({
  ...login,
  ...(tls && { tls: { ...tls } }),
  maxRetriesPerRequest: null,
});

const nodeRedisConnection = ({ tls }: TlsAccess, login: ClientLogin): NodeRedisConnection => ({
  ...login,
  ...(tls && { socket: { tls: true, ...tls } }),
});

export const serverFixture = (server: EmbeddedServer, login: ClientLogin): ServerFixture =>
  extend(server, {
    get ioredisOptions() {
      return { host: server.host, port: server.port, ...ioredisConnection(server, login) };
    },
    get nodeRedisOptions() {
      return { url: server.url, ...nodeRedisConnection(server, login) };
    },
  });

export const clusterFixture = (cluster: EmbeddedCluster, login: ClientLogin): ClusterFixture =>
  extend(cluster, {
    get ioredisOptions() {
      return {
        maxRedirections: IOREDIS_ATTEMPTS,
        enableReadyCheck: false,
        redisOptions: ioredisConnection(cluster, login),
      };
    },
    get nodeRedisOptions() {
      return {
        rootNodes: cluster.urls.map((url) => ({ url })),
        defaults: nodeRedisConnection(cluster, login),
        topologyRefreshOnReconnectionAttemptStrategy: NODE_REDIS_REFRESH_MS,
      };
    },
  });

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
