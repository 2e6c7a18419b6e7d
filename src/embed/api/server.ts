// `startServer`, its options and its handle.
import type { AllDirectives, Directives, InterceptOptions, OnCrash, SecurityOptions } from "./common.ts";
import type { EmbeddedDeployment } from "./deployment.ts";
import type { NodeHandle } from "./node.ts";

/** Options for `startServer`. */
export interface ServerOptions extends SecurityOptions, InterceptOptions {
  /** TCP port for clients, from 1 to 65535. Default: a free port. */
  readonly port?: number | undefined;
  /**
   * Directory for the server's files. It is created if necessary and is kept after `stop`. Its AOF has every
   * acknowledged write, however the process ends. Default: a temporary directory that `stop` removes.
   */
  readonly dir?: string | undefined;
  /**
   * Configuration directives. Default: none. The log goes to `node.log` in `dir` unless `logfile` is set
   * (`""` means standard output). Without `dir`, the AOF and snapshots are off unless `appendonly` or `save` is set.
   */
  readonly config?: Directives | AllDirectives | undefined;
  /**
   * Milliseconds to wait for the server to accept a connection. `Infinity` disables the timeout.
   * Default: 30 000.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Called if the server crashes because of an internal error. Default: print a message to standard error.
   */
  readonly onCrash?: OnCrash | undefined;
}

/** A single server that runs in this process. Returned by `startServer`. */
export interface EmbeddedServer extends NodeHandle, EmbeddedDeployment {
  /** `port` as an array, for code that accepts either a server or a cluster. */
  readonly ports: [number];
  /**
   * Shuts the server down gracefully, like `SHUTDOWN`. If the directory is temporary, it is removed, and a
   * later `restart` starts without data. Rejects with an Error if the data could not be saved. The server
   * stops in that case too.
   */
  stop(): Promise<void>;
  /** Calls `stop`. Supports `await using server = await startServer()`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts a single server that serves all keys, in this process. The server has 16 databases. Cluster mode is
 * on by default, so `replicaof` needs `config: { "cluster-enabled": false }`. Resolves when the server accepts
 * connections.
 * Rejects with a StartError if an option is invalid, the port is in use or the directory is unusable.
 */
export declare function startServer(options?: ServerOptions): Promise<EmbeddedServer>;
