// The options of the HTTP API's server.
import type { Address } from "../../client/address.ts";
import type { Log } from "../../io/serving/log.ts";
import type { TlsContext } from "../../io/tls/context.ts";

export interface Credentials {
  /** Default: the default user. */
  readonly username?: string | undefined;
  readonly password?: string | Uint8Array | undefined;
}

export interface ServerAccess extends Credentials {
  readonly tls?: TlsContext | undefined;
  readonly tlsServerName?: string | undefined;
}

/** The servers behind the API. These credentials only discover the topology and the commands. */
export interface RestBackend extends ServerAccess {
  /** One server, some nodes of a cluster, or the sentinels if `sentinel` is set. */
  readonly addresses: readonly Address[];
  /** The monitored master, and the access to the sentinels. */
  readonly sentinel?: (ServerAccess & { readonly masterName: string }) | undefined;
  /** Default: detected with CLUSTER INFO and CLUSTER SLOTS. */
  readonly isCluster?: boolean | undefined;
  /** Default: 0. */
  readonly database?: number | undefined;
}

export interface TokenOptions extends Credentials {
  /** Permits only commands that read. Default: false. */
  readonly readOnly?: boolean | undefined;
  /** Printable ASCII without spaces. Default: a random token, which is the same for the same options. */
  readonly token?: string | undefined;
}

export const DEFAULT_LIMITS = {
  maxBodyBytes: 16 * 1024 * 1024,
  /** Size of all replies to one request, in RESP. */
  maxReplyBytes: 64 * 1024 * 1024,
  /** Commands in a pipeline or transaction, and channels in a subscription. */
  maxPipelineLength: 10_000,
  /** Connections that have presented a token. */
  maxConnections: 4096,
  maxStreams: 256,
  /** Requests that contain a blocking command. */
  maxBlockedRequests: 256,
  /** A stream whose client falls this far behind is closed. */
  maxStreamBufferBytes: 8 * 1024 * 1024,
  /** Tokens from ACL RESTTOKEN. */
  maxIssuedTokens: 256,
  /** Time for a TLS handshake, and again for the headers of a connection's first request. */
  headerTimeoutMs: 10_000,
  bodyTimeoutMs: 30_000,
  /** Time for a server's reply, except to a blocking command. 0 = no limit. */
  replyTimeoutMs: 60_000,
};

export type Limits = Readonly<typeof DEFAULT_LIMITS>;

export interface RestServerOptions {
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
  /** Default: a free port. */
  readonly port?: number | undefined;
  /** Serves HTTPS. Each handshake reads `context` again. */
  readonly tls?: { readonly context: TlsContext } | undefined;
  /** The origins of the web pages that may use the API, or `*` for all. Default: none. */
  readonly origins?: readonly string[] | undefined;
  readonly limits?: { readonly [Name in keyof Limits]?: number | undefined } | undefined;
  /** Default: nothing is logged. */
  readonly log?: Log | undefined;
}

export function limitsOf({ limits = {} }: RestServerOptions): Limits {
  const given = Object.entries(limits).filter(([, value]) => value !== undefined);
  return { ...DEFAULT_LIMITS, ...Object.fromEntries(given) };
}
