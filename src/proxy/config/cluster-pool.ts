// The pool that gives a cluster one address: in `slotmesh host`, in `slotmesh cluster` and in the library.
import { stringify } from "yaml";
import { type Address, addressText } from "../../client/address.ts";
import type { Config } from "../../config/config.ts";
import { tlsSettingsOf } from "../../config/tls.ts";
import type { TlsSettings } from "../../io/tls/settings.ts";
import { textOrBytes } from "../../resp/byte-text.ts";
import { TLS_KEYS, type TlsGroup, tlsSettingName } from "./tls-names.ts";

export interface ProxySource {
  readonly listen: Address;
  readonly nodes: readonly Address[];
  /** The configuration of a node. */
  readonly config: Config;
  /** The credentials for the nodes, as byte strings. */
  readonly login: Readonly<Record<"name" | "password", string>>;
}

/** Returns the proxy's configuration file. */
export function clusterPoolText(
  { listen, nodes, config, login }: ProxySource,
  users: { readonly acl_file: string } | { readonly users: Readonly<Record<string, string>> },
  usesTls = config.flag("tls-cluster"),
): string {
  const fields = {
    listen: addressText(listen),
    cluster: nodes.map(addressText),
    fan_out: true,
    compat_version: config.compatVersion,
    ...users,
    ...(login.password !== "" && {
      redis_user: textOrBytes(login.name),
      redis_auth: textOrBytes(login.password),
    }),
    ...(usesTls && tlsFieldsOf(config)),
  };
  return stringify({ host: fields }, { customTags: ["binary"], aliasDuplicateObjects: false });
}

function tlsFieldsOf(config: Config): Record<string, string | Uint8Array | boolean> {
  const server = tlsSettingsOf(config);
  const { clientCertFile: certFile, clientKeyFile: keyFile, clientKeyFilePass: keyFilePass } = server;
  const client = certFile ? { ...server, certFile, keyFile, keyFilePass } : server;
  const groupOf = (group: TlsGroup, settings: TlsSettings): [string, string | Uint8Array | boolean][] => [
    [group, true],
    ...TLS_KEYS.filter((key) => settings[key]).map((key): [string, string | Uint8Array] => [
      tlsSettingName(group, key),
      settings[key]!,
    ]),
  ];
  const clientAuth = config.value("tls-auth-clients");
  const usesName = clientAuth !== "no" && config.text("tls-auth-clients-user").toLowerCase() === "cn";
  return Object.fromEntries([
    ...groupOf("tls", server),
    ...groupOf("redis_tls", client),
    ["tls_auth_clients", clientAuth],
    ["tls_auth_clients_user", usesName ? "CN" : "off"],
    ["tls_prefer_server_ciphers", config.flag("tls-prefer-server-ciphers")],
  ]);
}
