// Reads the TLS settings of a pool and loads their certificates.
import { TlsContext } from "../../io/tls/context.ts";
import type { ClientAuth } from "../../io/tls/handshake.ts";
import { requireServerSettings, TlsSettingError, type TlsSettings } from "../../io/tls/settings.ts";
import type { PoolFields } from "./pool-fields.ts";
import { describeTlsError, TLS_KEYS, TLS_PATH_KEYS, type TlsGroup, tlsSettingName } from "./tls-names.ts";

export interface LoadedTls {
  readonly group: TlsGroup;
  /** The context's settings, as plain data that a reload can compare. */
  readonly settings: TlsSettings;
  readonly context: TlsContext;
}

interface ListenerTls extends LoadedTls {
  readonly clientAuth: ClientAuth;
  /** A client starts as the user that the CN of its certificate names. */
  readonly usesCommonName: boolean;
}

export interface OutboundTls extends LoadedTls {
  /** The name to send as SNI and to verify. */
  readonly serverName: string | undefined;
}

/** Undefined means plaintext. */
export interface PoolTls {
  readonly listenerTls: ListenerTls | undefined;
  readonly shardTls: OutboundTls | undefined;
  readonly sentinelTls: OutboundTls | undefined;
}

export function readTls(fields: PoolFields): PoolTls {
  const listenerTls = readListenerTls(fields);
  const shardTls = readOutboundTls(fields, "redis_tls");
  const sentinelTls = readOutboundTls(fields, "sentinel_tls");
  if (shardTls?.settings.certFile !== undefined && !controlsAccess(fields, listenerTls))
    fields.refuse(
      "redis_tls_cert_file",
      "'redis_tls_cert_file' would give unauthenticated clients access to the shards: set 'users', 'acl_file' or 'redis_auth', or require client certificates",
    );
  return { listenerTls, shardTls, sentinelTls: fields.has("sentinel_tls") ? sentinelTls : shardTls };
}

/** Returns true if the pool defines its users, or if a client needs a password or a certificate. */
export const controlsAccess = (fields: PoolFields, listenerTls: ListenerTls | undefined): boolean =>
  fields.hasOwnUsers || fields.text("redis_auth") !== "" || listenerTls?.clientAuth === "yes";

function readListenerTls(fields: PoolFields): ListenerTls | undefined {
  if (!fields.flag("tls")) return refuseUnused(fields, "tls");
  const clientAuth = fields.oneOf("tls_auth_clients", ["yes", "no", "optional"]);
  const usesCommonName = fields.oneOf("tls_auth_clients_user", ["off", "CN"]) === "CN";
  if (usesCommonName && (clientAuth === "no" || !fields.hasOwnUsers))
    fields.refuse(
      "tls_auth_clients_user",
      "'tls_auth_clients_user' requires client certificates, and 'users' or 'acl_file'",
    );
  const settings = {
    ...settingsOf(fields, "tls"),
    preferServerCiphers: fields.flag("tls_prefer_server_ciphers"),
  };
  return { ...load(fields, "tls", settings, clientAuth), clientAuth, usesCommonName };
}

function readOutboundTls(fields: PoolFields, group: Exclude<TlsGroup, "tls">): OutboundTls | undefined {
  if (!fields.flag(group)) return refuseUnused(fields, group);
  const serverName = fields.text(`${group}_server_name`) || undefined;
  return { ...load(fields, group, settingsOf(fields, group)), serverName };
}

/** Ignoring such a setting would leave connections in plaintext that the operator believes to be encrypted. */
function refuseUnused(fields: PoolFields, group: TlsGroup): undefined {
  const name = fields.names.find((each) => each.startsWith(`${group}_`));
  return name === undefined ? undefined : fields.refuse(name, `'${name}' requires '${group}: true'`);
}

function settingsOf(fields: PoolFields, group: TlsGroup): TlsSettings {
  return Object.fromEntries(
    TLS_KEYS.flatMap((key): [string, string | Uint8Array][] => {
      const name = tlsSettingName(group, key);
      if (!fields.has(name)) return [];
      if (key === "keyFilePass") return [[key, fields.credential(name)]];
      return [[key, TLS_PATH_KEYS.some((each) => each === key) ? fields.path(name) : fields.text(name)]];
    }),
  );
}

/** @param clientAuth undefined for outbound connections */
function load(
  fields: PoolFields,
  group: TlsGroup,
  settings: TlsSettings,
  clientAuth?: ClientAuth,
): LoadedTls {
  try {
    if (clientAuth !== undefined) requireServerSettings(settings, clientAuth !== "no");
    return {
      group,
      settings,
      context: new TlsContext(settings, clientAuth === undefined ? "outbound" : "listener"),
    };
  } catch (error) {
    if (!(error instanceof TlsSettingError)) throw error;
    // Repeat the failed reload once the files have been fixed.
    for (const path of TLS_PATH_KEYS.flatMap((key) => settings[key] ?? [])) fields.source.onDependency(path);
    return fields.refuse(tlsSettingName(group, error.key), describeTlsError(group, error));
  }
}
