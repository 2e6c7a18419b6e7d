import type { TestAPI } from "vitest";
import type { ClientLogin, ClusterOptions, EmbeddedCluster, EmbeddedServer, ServerOptions } from "./index.js";
export type { ClientLogin, IoredisConnection, NodeRedisConnection } from "./index.js";
export interface ServerFixture extends EmbeddedServer {}
export interface ClusterFixture extends EmbeddedCluster {}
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
