import type { TestAPI } from "vitest";
import type {
  ClusterOptions,
  EmbeddedCluster,
  EmbeddedServer,
  ServerOptions,
  TlsCredentials,
} from "./index.js";
export interface ClientLogin {
  readonly username?: string;
  readonly password?: string;
}
export interface IoredisConnection extends ClientLogin {
  readonly maxRetriesPerRequest: null;
  readonly tls?: TlsCredentials;
}
export interface NodeRedisConnection extends ClientLogin {
  readonly socket?: { readonly tls: true } & TlsCredentials;
}
export interface ServerFixture extends EmbeddedServer {
  readonly ioredisOptions: IoredisConnection & { readonly host: string; readonly port: number };
  readonly nodeRedisOptions: NodeRedisConnection & { readonly url: string };
}
export interface ClusterFixture extends EmbeddedCluster {
  readonly ioredisOptions: {
    readonly maxRedirections: number;
    readonly enableReadyCheck: boolean;
    readonly redisOptions: IoredisConnection;
  };
  readonly nodeRedisOptions: {
    readonly rootNodes: { readonly url: string }[];
    readonly defaults: NodeRedisConnection;
    readonly topologyRefreshOnReconnectionAttemptStrategy: number;
  };
}
export interface Fixtures {
  readonly server: ServerFixture;
  readonly cluster: ClusterFixture;
}
export interface FixtureOptions<Fixture> {
  readonly seed?: ((fixture: Fixture) => unknown) | undefined;
  readonly login?: ClientLogin | undefined;
}
export interface TestOptions {
  readonly server?: (Omit<ServerOptions, "dir"> & FixtureOptions<ServerFixture>) | undefined;
  readonly cluster?: (Omit<ClusterOptions, "dir"> & FixtureOptions<ClusterFixture>) | undefined;
}
export declare function createTest(options?: TestOptions): TestAPI<Fixtures>;
export declare const test: TestAPI<Fixtures>;
