// Loads the certificates and options that the `tls-*` directives describe.
import { textOrBytes } from "../base/byte-text.ts";
import { absolute } from "../io/disk.ts";
import { TlsContext } from "../io/tls/context.ts";
import { requireServerSettings, type TlsSettings } from "../io/tls/settings.ts";
import type { Config } from "./config.ts";
import type { Name } from "./directives.ts";

/** Relative paths are resolved against `dir`. */
export function tlsSettingsOf(config: Config): TlsSettings {
  const path = (name: Name): string => config.path(name) && absolute(config.path(name), config.path("dir"));
  return {
    certFile: path("tls-cert-file"),
    keyFile: path("tls-key-file"),
    keyFilePass: textOrBytes(config.text("tls-key-file-pass")),
    clientCertFile: path("tls-client-cert-file"),
    clientKeyFile: path("tls-client-key-file"),
    clientKeyFilePass: textOrBytes(config.text("tls-client-key-file-pass")),
    caCertFile: path("tls-ca-cert-file"),
    caCertDir: path("tls-ca-cert-dir"),
    dhParamsFile: path("tls-dh-params-file"),
    protocols: config.text("tls-protocols"),
    ciphers: config.text("tls-ciphers"),
    ciphersuites: config.text("tls-ciphersuites"),
    preferServerCiphers: config.flag("tls-prefer-server-ciphers"),
    sessionCaching: config.flag("tls-session-caching"),
    sessionCacheSize: config.number("tls-session-cache-size"),
    sessionCacheTimeout: config.number("tls-session-cache-timeout"),
  };
}

/** Returns undefined if the node does not use TLS. Throws TlsSettingError. */
export function loadTlsContext(config: Config): TlsContext | undefined {
  const hasTlsPeers = config.flag("tls-cluster") || config.flag("tls-replication");
  if (!hasTlsPeers && config.number("tls-port") === 0) return undefined;
  const settings = tlsSettingsOf(config);
  requireServerSettings(settings, hasTlsPeers || config.value("tls-auth-clients") !== "no");
  if (config.mode === "cluster" && config.flag("tls-cluster")) return new TlsContext(settings, "cluster");
  if (config.number("tls-port") === 0) return new TlsContext(settings, "outbound");
  return new TlsContext(settings, config.flag("tls-replication") ? "replication" : "listener");
}
