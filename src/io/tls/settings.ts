// The TLS settings, which mirror the `tls-*` directives of Redis.

interface Values {
  /** PEM certificate, followed by any intermediate certificates. */
  certFile: string;
  keyFile: string;
  keyFilePass: string | Uint8Array;
  /** Certificate for outbound connections. Default: `certFile`. */
  clientCertFile: string;
  clientKeyFile: string;
  clientKeyFilePass: string | Uint8Array;
  /** Trusted CAs. Without this file and `caCertDir`, outbound connections trust the runtime's root CAs. */
  caCertFile: string;
  /** A directory of PEM files with trusted CAs. The file names do not matter. */
  caCertDir: string;
  /** Versions, separated by spaces. Default: `TLSv1.2 TLSv1.3`. */
  protocols: string;
  /** OpenSSL cipher list for TLS 1.2 and older. */
  ciphers: string;
  /** TLS 1.3 cipher suites, separated by colons. */
  ciphersuites: string;
  /** Default: false. */
  preferServerCiphers: boolean;
  dhParamsFile: string;
  /** Lets clients resume sessions. Default: true. */
  sessionCaching: boolean;
  /** Has no effect: sessions are stored in tickets, so the server has no cache. */
  sessionCacheSize: number;
  /** Seconds for which a session can be resumed. Default: 300; always 12 hours under Deno. */
  sessionCacheTimeout: number;
}

export type TlsSettingKey = keyof Values;

/** An empty string means that the setting is not set. Redis's default values are accepted on every runtime. */
export type TlsSettings = { readonly [Key in TlsSettingKey]?: Values[Key] | undefined };

export const DEFAULT_SESSION_CACHE_SIZE = 20_480;
export const DEFAULT_SESSION_TIMEOUT_S = 300;

/** Returns the name of the Redis directive, for example `tls-cert-file` for `certFile`. */
export const directiveOf = (key: TlsSettingKey): string =>
  `tls-${key.replaceAll(/[A-Z]/g, "-$&").toLowerCase()}`;

/** An invalid setting. The message names the directive; `reason` does not. */
export class TlsSettingError extends Error {
  constructor(
    readonly key: TlsSettingKey,
    readonly reason: string,
  ) {
    super(`${directiveOf(key)}: ${reason}`);
  }
}

/**
 * Throws a TlsSettingError unless the settings are sufficient for a listener.
 * @param verifiesPeers true if the certificates of clients or other nodes are verified
 */
export function requireServerSettings(settings: TlsSettings, verifiesPeers: boolean): void {
  if (!settings.certFile)
    throw new TlsSettingError("certFile", "a certificate is required to accept TLS connections");
  if (verifiesPeers && !settings.caCertFile && !settings.caCertDir)
    throw new TlsSettingError("caCertFile", "a CA file or directory is required to verify peers");
}
