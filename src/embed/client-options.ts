// The options for ioredis and node-redis that each handle has.
import type {
  ClientLogin,
  EmbeddedCluster,
  EmbeddedSentinels,
  IoredisConnection,
  NodeHandle,
  NodeRedisConnection,
  TlsCredentials,
} from "./api.ts";

const NAMES = ["ioredisOptions", "nodeRedisOptions"] as const;
export type ClientOptionName = (typeof NAMES)[number];

/** What a client needs besides an address. */
export interface ClientAccess {
  readonly tls?: TlsCredentials | undefined;
  readonly login: ClientLogin;
}

/** ioredis retries every 100 ms. Its default of 16 attempts ends long before `cluster-node-timeout`. */
const IOREDIS_ATTEMPTS = 600;
/** The delay after which node-redis looks for a new master. Its default is 5 seconds. */
const NODE_REDIS_REFRESH_MS = 200;

const ioredisConnection = ({ tls, login }: ClientAccess): IoredisConnection => ({
  ...login,
  ...(tls && { tls: { ...tls } }),
  maxRetriesPerRequest: null,
});

const nodeRedisConnection = ({ tls, login }: ClientAccess): NodeRedisConnection => ({
  ...login,
  ...(tls && { socket: { tls: true, ...tls } }),
});

export const nodeClientOptions = (
  { host, port, url }: Pick<NodeHandle, "host" | "port" | "url">,
  access: ClientAccess,
): Pick<NodeHandle, ClientOptionName> => ({
  ioredisOptions: { host, port, ...ioredisConnection(access) },
  nodeRedisOptions: { url, ...nodeRedisConnection(access) },
});

export const clusterClientOptions = (
  urls: readonly string[],
  access: ClientAccess,
): Pick<EmbeddedCluster, ClientOptionName> => ({
  ioredisOptions: {
    maxRedirections: IOREDIS_ATTEMPTS,
    enableReadyCheck: false,
    redisOptions: ioredisConnection(access),
  },
  nodeRedisOptions: {
    rootNodes: urls.map((url) => ({ url })),
    defaults: nodeRedisConnection(access),
    topologyRefreshOnReconnectionAttemptStrategy: NODE_REDIS_REFRESH_MS,
  },
});

export function sentinelClientOptions(
  name: string,
  nodes: readonly NodeHandle[],
  access: ClientAccess,
  needsLogin: boolean,
): Pick<EmbeddedSentinels, ClientOptionName> {
  const sentinels = nodes.map(({ host, port }) => ({ host, port }));
  const { tls } = access;
  const login = needsLogin ? access.login : {};
  return {
    ioredisOptions: {
      name,
      sentinels,
      ...ioredisConnection(access),
      ...(login.username !== undefined && { sentinelUsername: login.username }),
      ...(login.password !== undefined && { sentinelPassword: login.password }),
      ...(tls && { enableTLSForSentinelMode: true, sentinelTLS: { ...tls } }),
    },
    nodeRedisOptions: {
      name,
      sentinelRootNodes: sentinels,
      nodeClientOptions: nodeRedisConnection(access),
      sentinelClientOptions: nodeRedisConnection({ tls, login }),
    },
  };
}

/**
 * Adds both options to a handle. Each read returns new objects, because client libraries modify their options. A
 * program may assign its own values.
 */
export function addClientOptions<Handle extends object, Options extends Record<ClientOptionName, object>>(
  handle: Handle,
  create: () => Options,
  enumerable = true,
): Handle & Options {
  for (const name of NAMES)
    Object.defineProperty(handle, name, {
      enumerable,
      configurable: true,
      get: () => create()[name],
      set(this: Handle, value: unknown) {
        Object.defineProperty(this, name, { value, enumerable: true, writable: true, configurable: true });
      },
    });
  return handle as Handle & Options;
}
