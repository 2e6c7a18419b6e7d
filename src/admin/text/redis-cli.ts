// Formats the redis-cli commands that messages suggest.
import type { Target } from "../../client/resp-client.ts";
import type { TlsSettings } from "../../io/tls/settings.ts";

export interface CliAccess {
  readonly tls?: TlsSettings | undefined;
  readonly sni?: string | undefined;
  readonly user?: string | undefined;
}

export const shellWord = (text: string): string =>
  /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;

/** Returns `redis-cli` with its TLS and user flags. Never includes a password. */
export function redisCliWith({ tls, sni, user }: CliAccess): string {
  const values = {
    cacert: tls?.caCertFile,
    cacertdir: tls?.caCertDir,
    cert: tls?.certFile,
    key: tls?.keyFile,
    sni,
    user,
  };
  const flags = Object.entries(values).flatMap(([flag, value]) =>
    value ? [`--${flag} ${shellWord(value)}`] : [],
  );
  return ["redis-cli", ...(tls === undefined ? [] : ["--tls"]), ...flags].join(" ");
}

/** Like `redisCliWith`, for the connection flags of a subcommand. */
export const redisCliFor = ({ tls, tlsServerName, username }: Target): string =>
  redisCliWith({ tls: tls?.settings, sni: tlsServerName, user: username?.toString() });
