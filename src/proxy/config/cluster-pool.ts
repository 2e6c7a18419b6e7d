// The pool that gives a cluster one address. A host writes its fields to a file. The library reads them directly, so
// that it needs no YAML parser.
import type { UserDefinitions } from "../../acl/users.ts";
import { textOrBytes } from "../../base/byte-text.ts";
import { type Address, addressText } from "../../client/address.ts";
import type { Config } from "../../config/config.ts";
import { tlsSettingsOf } from "../../config/tls.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { TlsSettings } from "../../io/tls/settings.ts";
import { type Field, PoolFields } from "./pool-fields.ts";
import { PoolReader } from "./pool-reader.ts";
import type { PoolSettings } from "./pool-settings.ts";
import { TLS_KEYS, type TlsGroup, tlsSettingName } from "./tls-names.ts";

export const CLUSTER_POOL_NAME = "host";

type PlainFields = Readonly<Record<string, string | boolean | Uint8Array | string[]>>;

export interface ProxySource {
  readonly listen: Address;
  readonly nodes: readonly Address[];
  /** The configuration of a node. */
  readonly config: Config;
  /** The credentials for the nodes, as byte strings. */
  readonly login: Readonly<Record<"name" | "password", string>>;
}

/** Returns all fields except the users. */
export function clusterPoolFields(
  { listen, nodes, config, login }: ProxySource,
  usesTls: boolean,
): PlainFields {
  return {
    listen: addressText(listen),
    cluster: nodes.map(addressText),
    fan_out: true,
    ...(login.password !== "" && {
      redis_user: textOrBytes(login.name),
      redis_auth: textOrBytes(login.password),
    }),
    ...(usesTls && tlsFieldsOf(config)),
  };
}

const tlsGroupOf = (group: TlsGroup, settings: TlsSettings): PlainFields =>
  Object.fromEntries([
    [group, true],
    ...TLS_KEYS.filter((key) => settings[key]).map((key) => [tlsSettingName(group, key), settings[key]]),
  ]);

function tlsFieldsOf(config: Config): PlainFields {
  const all = tlsSettingsOf(config);
  const { clientCertFile: certFile, clientKeyFile: keyFile, clientKeyFilePass: keyFilePass } = all;
  const clientAuth = config.value("tls-auth-clients");
  const usesCommonName = clientAuth !== "no" && config.text("tls-auth-clients-user").toLowerCase() === "cn";
  return {
    ...tlsGroupOf("tls", all),
    ...tlsGroupOf("redis_tls", certFile ? { ...all, certFile, keyFile, keyFilePass } : all),
    tls_auth_clients: clientAuth,
    tls_auth_clients_user: usesCommonName ? "CN" : "off",
    tls_prefer_server_ciphers: config.flag("tls-prefer-server-ciphers"),
  };
}

function fail(_node: unknown, reason: string): never {
  throw new StartError(reason);
}

export function clusterPoolSettings(
  source: ProxySource,
  users: UserDefinitions,
  usesTls: boolean,
): PoolSettings {
  const fields = new Map<string, Field>([["users", {}]]);
  for (const [name, value] of Object.entries(clusterPoolFields(source, usesTls)))
    fields.set(name, Array.isArray(value) ? { items: value.map((text) => ({ text })) } : { value });
  const pool = new PoolFields(CLUSTER_POOL_NAME, fields, fail, { file: ".", onDependency: () => {} });
  return new PoolReader(pool).read(() => users);
}
