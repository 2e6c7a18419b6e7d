// Long tests for each JavaScript runtime: the whole conformance suite, and a leak check over many consecutive
// clusters.
import { expect, test } from "bun:test";
import { manyClusters } from "../../support/embed/many-clusters.ts";
import { run } from "../../support/process.ts";
import { RUNTIMES } from "../../support/install/runtimes.ts";
import { ROOT } from "../../support/servers.ts";

const LIMIT_MS = 3_600_000;

test.each(["deno", "node"] as const)(
  "under %s, the server passes the whole conformance suite",
  async (runtime) => {
    const ended = await run(
      [
        process.execPath,
        "test",
        "--timeout",
        "600000",
        "--parallel=2",
        "--no-isolate",
        "./test/conformance/",
      ],
      { cwd: ROOT, env: { SLOTMESH_TEST_RUNTIME: runtime } },
      LIMIT_MS,
    );
    const failures = ended.output.replaceAll(/^(?:\(pass\) .*|test\/\S+:|)\n/gm, "");
    expect([ended.code, ended.code === 0 ? "" : failures]).toEqual([0, ""]);
  },
  LIMIT_MS + 10_000,
);

/**
 * Number of clusters to start and stop before memory usage counts as stable. The warm-up is long because the
 * timing of garbage collection is unpredictable.
 */
const WARM = 20;
/**
 * Tolerated growth in the number of open files. The runtime itself opens a few files at unpredictable times.
 */
const FILES = 10;
const GROWTH_BYTES = 24 * 1024 * 1024;

test.each(RUNTIMES)("under %s, 50 clusters in one process leak no files and no memory", async (runtime) => {
  const samples = await manyClusters(runtime, 50);
  expect(samples.at(-1)!.files - samples[0]!.files).toBeLessThan(FILES);
  const level = Math.max(...samples.slice(0, WARM).map(({ bytes }) => bytes));
  const last = Math.min(...samples.slice(-10).map(({ bytes }) => bytes));
  expect(last - level).toBeLessThan(GROWTH_BYTES);
});
