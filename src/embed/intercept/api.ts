// The public API of `slotmesh/intercept`. This file is published as the type declarations of that entry, so it may
// import only the library's declarations.
import type { EmbeddedServer, InterceptChoices, ServerOptions } from "../api.ts";

/** The argument of `server.configure`. */
export interface InterceptSettings extends InterceptChoices, Pick<ServerOptions, "config" | "users"> {
  /**
   * Further addresses to intercept, such as `cache.internal:6380` or `rediss://app:secret@cache.internal`. A client
   * may log in with the credentials of any of these URLs.
   */
  readonly addresses?: string | readonly string[] | undefined;
  /**
   * The server's time at its start and after `server.clock.reset()`. `"frozen"` calls `clock.freeze()`, and `"Date"`
   * calls `clock.follow()`. Default: `"real"`.
   */
  readonly clock?: "real" | "frozen" | "Date" | undefined;
  /** True to let child processes and worker threads use this server, through a private loopback port. Default: false. */
  readonly share?: boolean | undefined;
}

/**
 * The server that answers on port 6379 of the loopback interface, and at the addresses in `REDIS_URL` and
 * `SLOTMESH_INTERCEPT`. It starts at the first connection or the first call that needs it.
 * `reset` and `clock.reset` do not start it.
 */
export interface InterceptingServer extends Pick<
  EmbeddedServer,
  "command" | "commandIn" | "reset" | "snapshot" | "restore" | "clock" | "ioredisOptions" | "nodeRedisOptions"
> {
  /**
   * Starts the server if necessary, and resolves with its whole handle, which can inject faults. After that handle's
   * `stop`, connections are refused. Rejects with a StartError if the server cannot start.
   */
  start(): Promise<EmbeddedServer>;
}

/** The type of `server`. */
export interface ConfigurableServer extends InterceptingServer {
  /**
   * Adds the given addresses, and replaces each other given setting. Throws an Error if a setting is invalid, or if
   * `config`, `users` or `clock` changes after the server has started. The start reports an invalid directive or rule.
   */
  configure(settings: InterceptSettings): void;
}

/** The server of this process or worker thread. Under Jest, each test file has its own. */
export declare const server: ConfigurableServer;
