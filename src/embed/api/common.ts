// The errors, and the options that several start functions share.

/**
 * The value of a configuration directive. A boolean stands for `yes` or `no`. An array supplies several
 * arguments.
 */
export type DirectiveValue = string | number | boolean | readonly (string | number)[];

/**
 * Configuration directives, named as in redis.conf: `{ maxmemory: "1gb", "cluster-node-timeout": 2000 }`. A
 * directive without effect causes a warning. These include `port`, which is an option, and the process-level
 * directives, such as `daemonize` and `pidfile`. `dir` is an option too, and is refused here.
 */
export type Directives = Readonly<Record<string, DirectiveValue>>;

/** The name of a directive. In the package's type declarations, it is the union of all names. */
export type DirectiveName = string;

/** Lets an editor complete the names in `config`. Any value of the type `Directives` is valid there. */
export type AllDirectives = Directives & Readonly<Record<DirectiveName, DirectiveValue>>;

/**
 * Called when a node crashes because of an internal error. `port` identifies the node. Clients and other
 * nodes see the same as after `kill -9`, and a node without an AOF loses its unsaved keys. The calling process keeps running. The node's
 * log has the details.
 */
export type OnCrash = (error: Error, port: number) => void;

/**
 * The reason why a node could not start, such as an invalid option, a port in use or an unusable directory.
 */
export declare class StartError extends Error {
  /**
   * Always `"StartError"`. Unlike `instanceof`, comparing the name also works when two copies of the package
   * are loaded.
   */
  override readonly name = "StartError";
}

/** An error reply. The message starts with the error code, as in `WRONGTYPE Operation against a key`. */
export declare class ReplyError extends Error {
  /** Creates an error, for example for a mock of `command`. */
  constructor(message: string);
  /** Always `"ReplyError"`. The errors of ioredis have the same name, but another class. */
  override readonly name = "ReplyError";
}

/** ACL rules by user name, as in `ACL SETUSER`: `{ app: "on >secret ~app:* +@all" }`. */
export type AclUsers = Readonly<Record<string, string>>;

/** Options for authentication and encryption. */
export interface SecurityOptions {
  /**
   * ACL users of every master and replica. Sentinels accept the same logins. The default user stays open
   * unless it is listed, as in `default: "off"`. In that case, `startCluster` and `startSentinels` add the user
   * `slotmesh-internal` for replication and their own commands. Default: only the default user.
   */
  readonly users?: AclUsers | undefined;
  /**
   * Uses TLS for all connections, with a throwaway CA and certificates. A client certificate is optional unless
   * `tls-auth-clients` is set. Default: false.
   */
  readonly tls?: boolean | undefined;
}

/** A CA certificate, and a client certificate with its key. */
export interface TlsCredentials {
  /** The CA certificate that verifies the nodes. */
  readonly ca: string;
  /** A client certificate with the common name `slotmesh-client`. */
  readonly cert: string;
  /** The private key of the client certificate. */
  readonly key: string;
}

/** The certificates for clients. Both properties are absent without the `tls` option. */
export interface TlsAccess {
  /** PEM texts, for the TLS options of a client library: `new Redis(server.url, { tls: server.tls })`. */
  readonly tls?: TlsCredentials;
  /** Absolute file paths, for `redis-cli --tls --cacert`, `--cert` and `--key`. */
  readonly tlsFiles?: TlsCredentials;
}

/** The user and the password in the options of a client. A handle supplies the credentials of `intercept`, or else `requirepass`. */
export interface ClientLogin {
  /** The ACL user. Default: the default user. */
  readonly username?: string;
  /** The password of that user. */
  readonly password?: string;
}

/** The options that ioredis uses for each connection. */
export interface IoredisConnection extends ClientLogin {
  /** A request waits until the client has reconnected. BullMQ requires this value. */
  readonly maxRetriesPerRequest: null;
  /** Present with the `tls` option. */
  readonly tls?: TlsCredentials;
}

/** The options that node-redis uses for each connection. */
export interface NodeRedisConnection extends ClientLogin {
  /** Present with the `tls` option. */
  readonly socket?: { readonly tls: true } & TlsCredentials;
}

/** The choices that the `intercept` option shares with `slotmesh/intercept`. They apply while addresses are intercepted. */
export interface InterceptChoices {
  /**
   * The real servers that Redis requests may reach: addresses such as `localhost:6380`, URLs, or paths of Unix sockets.
   * An intercepted address stays intercepted. Default: none.
   */
  readonly realServers?: string | readonly string[] | undefined;
  /**
   * What happens to a Redis request for an address that is not intercepted, not in `realServers`, and not an embedded
   * server of this thread. `"error"` fails the request before it is sent, `"warn"` sends it, and both print one warning
   * for each address. `"bypass"` sends it silently. Default: `"error"`.
   */
  readonly onUnhandledRequest?: "warn" | "error" | "bypass" | undefined;
}

/** The options for nodes without sockets. */
export interface InterceptOptions extends InterceptChoices {
  /**
   * One or more URLs, such as `redis://cache.internal:6379`. The nodes then open no socket, and this thread's
   * connections to these addresses reach them in memory, until `stop`. A `rediss://` address
   * needs no certificate, and a URL's credentials are accepted. The nodes of a cluster, or the sentinels, use the
   * first URL's host and consecutive ports; the second URL is an address of the second node, and so on. Idle nodes do not keep
   * the process alive. After a failed start, the addresses refuse connections. Cannot be combined with `port` or `tls`.
   * Default: the nodes listen on TCP ports.
   */
  readonly intercept?: string | readonly string[] | undefined;
}
