// The public API of `slotmesh/vitest`. This file is published as the type declarations of that entry, so it may
// import only Vitest and the library's declarations.
import type { TestAPI } from "vitest";
import type { ClusterOptions, EmbeddedCluster, EmbeddedServer, ServerOptions } from "../api.ts";

/** The fixtures of `test`. */
export interface Fixtures {
  readonly server: EmbeddedServer;
  readonly cluster: EmbeddedCluster;
}

/** Options for `createTest`. */
export interface TestOptions {
  readonly server?: ServerOptions | undefined;
  readonly cluster?: ClusterOptions | undefined;
}

/** Returns a `test` whose fixtures start with the given options. */
export declare function createTest(options?: TestOptions): TestAPI<Fixtures>;

/** Vitest's `test`, with the fixtures `server` and `cluster`. */
export declare const test: TestAPI<Fixtures>;
