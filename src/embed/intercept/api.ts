// The public API of `slotmesh/intercept`. This file is published as the type declarations of that entry, so it may
// import only the library's declarations.
import type { EmbeddedServer } from "../api.ts";

/**
 * The server that answers on port 6379 of the loopback interface, and at the address in `REDIS_URL`. It starts at the
 * first connection or the first call that needs it. `reset` and `clock.reset` do not start it.
 */
export interface InterceptingServer extends Pick<
  EmbeddedServer,
  "command" | "reset" | "snapshot" | "restore" | "clock" | "ioredisOptions" | "nodeRedisOptions"
> {
  /**
   * Starts the server if necessary, and resolves with its whole handle, which can inject faults. After that handle's
   * `stop`, connections are refused. Rejects with a StartError if the server cannot start.
   */
  start(): Promise<EmbeddedServer>;
}

/** The server of this process or worker thread. Under Jest, each test file has its own. */
export declare const server: InterceptingServer;
