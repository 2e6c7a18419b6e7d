// The YAML names and defaults of the TLS settings. They derive from the `tls-*` directives of a server.
import { directiveOf, type TlsSettingError, type TlsSettingKey } from "../../io/tls/settings.ts";

/** For clients, shards and sentinels: the setting that enables TLS, and the prefix of the related settings. */
const TLS_GROUPS = ["tls", "redis_tls", "sentinel_tls"] as const;
export type TlsGroup = (typeof TLS_GROUPS)[number];
export type TlsSettingName = `${TlsGroup}_${string}`;

export const TLS_PATH_KEYS = ["certFile", "keyFile", "caCertFile", "caCertDir"] as const;
/** The settings that every group has. */
export const TLS_KEYS = [...TLS_PATH_KEYS, "keyFilePass", "protocols", "ciphers", "ciphersuites"] as const;

export const tlsSettingName = (group: TlsGroup, key: TlsSettingKey): TlsSettingName =>
  `${group}_${directiveOf(key).slice("tls-".length).replaceAll("-", "_")}`;

export const describeTlsError = (group: TlsGroup, { key, reason }: TlsSettingError): string =>
  `'${tlsSettingName(group, key)}': ${reason}`;

export const TLS_DEFAULTS = {
  ...Object.fromEntries(
    TLS_GROUPS.flatMap((group) => TLS_KEYS.map((key) => [tlsSettingName(group, key), ""])),
  ),
  tls: false,
  tls_auth_clients: "yes",
  tls_auth_clients_user: "off",
  tls_prefer_server_ciphers: false,
  redis_tls: false,
  redis_tls_server_name: "",
  sentinel_tls: false,
  sentinel_tls_server_name: "",
} as const;
