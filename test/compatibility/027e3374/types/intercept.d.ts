import type { EmbeddedServer, InterceptChoices, ServerOptions } from "./index.js";
export interface InterceptSettings extends InterceptChoices, Pick<ServerOptions, "config" | "users"> {
  readonly addresses?: string | readonly string[] | undefined;
  readonly clock?: "real" | "frozen" | "Date" | undefined;
  readonly share?: boolean | undefined;
}
export interface InterceptingServer extends Pick<
  EmbeddedServer,
  "command" | "reset" | "snapshot" | "restore" | "clock" | "ioredisOptions" | "nodeRedisOptions"
> {
  start(): Promise<EmbeddedServer>;
}
export interface ConfigurableServer extends InterceptingServer {
  configure(settings: InterceptSettings): void;
}
export declare const server: ConfigurableServer;
