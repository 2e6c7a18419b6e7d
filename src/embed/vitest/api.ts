// The public API of `slotmesh/vitest`. This file is published as the type declarations of that entry, so it may
// import only Vitest and the library's declarations.
import type { TestAPI } from "vitest";
import type { ClientLogin, ClusterOptions, EmbeddedCluster, EmbeddedServer, ServerOptions } from "../api.ts";

export type { ClientLogin, IoredisConnection, NodeRedisConnection } from "../api.ts";

/** The `server` fixture: the handle of `startServer`. */
export interface ServerFixture extends EmbeddedServer {}

/** The `cluster` fixture: the handle of `startCluster`. */
export interface ClusterFixture extends EmbeddedCluster {}

/**
 * The fixtures of `test`. A worker starts each fixture for the first test that names it, and stops it at the end.
 * After each test, the fixture is reset and the clock returns to real time. A test may stop the fixture: the next
 * test gets a running one.
 *
 * Tests that run concurrently get separate servers and clusters. These share one clock, so `clock.advance`,
 * `freeze` and `follow` reject with an Error in a concurrent test, and while any other test has a fixture.
 */
export interface Fixtures {
  /** A single server. */
  readonly server: ServerFixture;
  /** A cluster. Default: three masters with one replica each. */
  readonly cluster: ClusterFixture;
}

/** The options that a fixture has in addition to its start options. */
export interface FixtureOptions<Fixture> {
  /**
   * Prepares data, functions, users and settings. Runs once after the start. Each test then begins with a
   * snapshot of the result. Default: each test begins with no data.
   */
  readonly seed?: ((fixture: Fixture) => unknown) | undefined;
  /** The login in `ioredisOptions` and `nodeRedisOptions`. Default: the value of `requirepass`, if any. */
  readonly login?: ClientLogin | undefined;
}

/** Options for `createTest`. A fixture always uses a temporary directory, because each test deletes its data. */
export interface TestOptions {
  /** The options of `startServer` except `dir`, plus `seed` and `login`. Default: none. */
  readonly server?: (Omit<ServerOptions, "dir"> & FixtureOptions<ServerFixture>) | undefined;
  /** The options of `startCluster` except `dir`, plus `seed` and `login`. Default: none. */
  readonly cluster?: (Omit<ClusterOptions, "dir"> & FixtureOptions<ClusterFixture>) | undefined;
}

/**
 * Returns a `test` with its own `server` and `cluster`, which start with the given options. Call it outside of
 * `describe`. Throws an Error if `seed` or `login` is invalid, or if `dir` is set. An invalid start option fails
 * the tests that name the fixture with a StartError.
 */
export declare function createTest(options?: TestOptions): TestAPI<Fixtures>;

/** Vitest's `test`, with a `server` and a `cluster` that have the default options. */
export declare const test: TestAPI<Fixtures>;
