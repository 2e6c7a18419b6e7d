// The pool that gives a cluster one address. The library uses these settings directly, so that it needs no YAML
// parser. A proxy in its own process gets the same settings from cluster-pool-file.ts.
import type { UserDefinitions } from "../../acl/users.ts";
import type { Address } from "../../client/address.ts";
import type { Config } from "../../config/config.ts";
import { tlsSettingsOf } from "../../config/tls.ts";
import { TlsContext } from "../../io/tls/context.ts";
import type { TlsSettings } from "../../io/tls/settings.ts";
import { textOrBytes } from "../../resp/byte-text.ts";
import type { PoolSettings } from "./settings.ts";
import { TLS_KEYS } from "./tls-names.ts";
import type { PoolTls } from "./tls.ts";

export interface ProxySource {
  readonly listen: Address;
  readonly nodes: readonly Address[];
  /** The configuration of a node. */
  readonly config: Config;
  /** The credentials for the nodes, as byte strings. */
  readonly login: Readonly<Record<"name" | "password", string>>;
}

interface NodeTlsSettings extends Pick<NonNullable<PoolTls["listenerTls"]>, "clientAuth" | "usesCommonName"> {
  readonly server: TlsSettings;
  readonly client: TlsSettings;
}

export function clusterPoolSettings(
  { listen, nodes, config, login }: ProxySource,
  users: UserDefinitions,
  usesTls: boolean,
): PoolSettings {
  return {
    name: "host",
    listen: { ...listen, mode: 0, backlog: 512, isShared: false },
    spread: { hash: "fnv1a_64", distribution: "ketama", hashTag: "" },
    shards: [],
    sentinels: [],
    sentinelUser: "",
    sentinelPassword: "",
    cluster: nodes,
    readFrom: "master",
    user: login.password && textOrBytes(login.name),
    password: textOrBytes(login.password),
    users,
    database: 0,
    statsPort: 0,
    workerCount: 1,
    maxClients: 0,
    inputLimitBytes: 2 * 1024 ** 3,
    outputLimitBytes: 512 * 1024 ** 2,
    timeoutMs: 0,
    preconnects: false,
    keepsAlive: false,
    connectionCount: 1,
    ejectsShards: false,
    failureLimit: 2,
    retryAfterMs: 30_000,
    fansOut: true,
    refusesPartial: false,
    compatVersion: config.compatVersion,
    sentinelTls: undefined,
    ...(usesTls ? loadTls(config) : { listenerTls: undefined, shardTls: undefined }),
  };
}

function loadTls(config: Config): Omit<PoolTls, "sentinelTls"> {
  const { server, client, ...access } = nodeTlsOf(config);
  return {
    listenerTls: { group: "tls", settings: server, context: new TlsContext(server, "listener"), ...access },
    shardTls: {
      group: "redis_tls",
      settings: client,
      context: new TlsContext(client, "outbound"),
      serverName: undefined,
    },
  };
}

const poolPartOf = (settings: TlsSettings): TlsSettings =>
  Object.fromEntries(TLS_KEYS.filter((key) => settings[key]).map((key) => [key, settings[key]]));

/** Returns the TLS settings that the proxy takes from a node. */
export function nodeTlsOf(config: Config): NodeTlsSettings {
  const all = tlsSettingsOf(config);
  const { clientCertFile: certFile, clientKeyFile: keyFile, clientKeyFilePass: keyFilePass } = all;
  const clientAuth = config.value("tls-auth-clients");
  return {
    server: { ...poolPartOf(all), preferServerCiphers: config.flag("tls-prefer-server-ciphers") },
    client: poolPartOf(certFile ? { ...all, certFile, keyFile, keyFilePass } : all),
    clientAuth,
    usesCommonName: clientAuth !== "no" && config.text("tls-auth-clients-user").toLowerCase() === "cn",
  };
}
