// Tests the cluster and node objects ("handles") that the embedding API returns. Their methods must work when
// detached from the object. Spreading, serializing or printing a handle must show only public state.
import { expect, test } from "bun:test";
import { relative } from "node:path";
import { startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { testUnderOtherRuntimes } from "../../support/embed/other-runtimes.ts";
import { run } from "../../support/process.ts";
import { IS_LONG_RUN } from "../../support/repetitions.ts";
import { commandOf } from "../../support/install/runtimes.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TEST_TIMEOUT_MS } from "../../support/timeouts.ts";

const NAME = "methods can be detached, and handles show their public state only";

test(
  `under bun ${NAME}`,
  async () => {
    const { code, output } = await run(commandOf("bun", `${ROOT}test/support/embed/handles.mjs`));
    expect([code, output]).toEqual([0, ""]);
  },
  TEST_TIMEOUT_MS,
);

if (IS_LONG_RUN) testUnderOtherRuntimes(NAME, "handles.mjs");

test("a relative dir becomes absolute, for added nodes too", async () => {
  const dir = tempDir(fileScope());
  await using cluster = await startCluster({ masters: 1, replicas: 0, dir: relative(".", dir) });
  await cluster.addNode();
  expect(cluster.nodes.map((node) => node.dir)).toEqual([`${dir}/node-1`, `${dir}/node-2`]);
});
