// The entry point of `slotmesh/vitest`. api.ts documents it.
import { test as base, type TestAPI } from "vitest";
import { startCluster, startServer } from "../index.ts";
import type { Fixtures, TestOptions } from "./api.ts";

export function createTest(options: TestOptions = {}): TestAPI<Fixtures> {
  return base.extend<Fixtures>({
    // oxlint-disable-next-line no-empty-pattern -- Vitest reads the pattern to find dependencies
    async server({}, use) {
      const server = await startServer(options.server);
      await use(server);
      await server.stop();
    },
    // oxlint-disable-next-line no-empty-pattern
    async cluster({}, use) {
      const cluster = await startCluster(options.cluster);
      await use(cluster);
      await cluster.stop();
    },
  });
}

export const test: TestAPI<Fixtures> = createTest();
