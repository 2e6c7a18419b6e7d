// The settings of cluster-pool.ts as a configuration file, for `slotmesh host` and `slotmesh cluster`.
import { stringify } from "yaml";
import { addressText } from "../../client/address.ts";
import type { Config } from "../../config/config.ts";
import type { TlsSettings } from "../../io/tls/settings.ts";
import { textOrBytes } from "../../resp/byte-text.ts";
import { TLS_KEYS, type TlsGroup, tlsSettingName } from "./tls-names.ts";
import { nodeTlsOf, type ProxySource } from "./cluster-pool.ts";

/** Returns the proxy's configuration file. */
export function clusterPoolText(
  { listen, nodes, config, login }: ProxySource,
  users: { readonly acl_file: string } | { readonly users: Readonly<Record<string, string>> },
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
    ...(config.flag("tls-cluster") && tlsFieldsOf(config)),
  };
  return stringify({ host: fields }, { customTags: ["binary"], aliasDuplicateObjects: false });
}

function tlsFieldsOf(config: Config): Record<string, string | Uint8Array | boolean> {
  const { server, client, clientAuth, usesCommonName } = nodeTlsOf(config);
  const groupOf = (group: TlsGroup, settings: TlsSettings): [string, string | Uint8Array | boolean][] => [
    [group, true],
    ...TLS_KEYS.filter((key) => settings[key]).map((key): [string, string | Uint8Array] => [
      tlsSettingName(group, key),
      settings[key]!,
    ]),
  ];
  return Object.fromEntries([
    ...groupOf("tls", server),
    ...groupOf("redis_tls", client),
    ["tls_auth_clients", clientAuth],
    ["tls_auth_clients_user", usesCommonName ? "CN" : "off"],
    ["tls_prefer_server_ciphers", config.flag("tls-prefer-server-ciphers")],
  ]);
}
