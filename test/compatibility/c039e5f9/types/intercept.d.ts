import type { EmbeddedServer } from "./index.js";
export interface InterceptingServer extends Pick<
  EmbeddedServer,
  "command" | "reset" | "snapshot" | "restore" | "clock" | "ioredisOptions" | "nodeRedisOptions"
> {
  start(): Promise<EmbeddedServer>;
}
export declare const server: InterceptingServer;
