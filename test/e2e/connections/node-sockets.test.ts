// The reads and writes that bypass node:net's streams under Node.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { commandOf } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test("the socket scenarios pass, and the process exits", async () => {
  const { outputs } = await Bun.build({
    entrypoints: [`${ROOT}test/unit/io/node/socket-scenarios.ts`],
    outdir: tempDir(scope),
    naming: "scenarios.mjs",
    target: "node",
  });
  const { code, output } = await run(commandOf("node", outputs[0]!.path));
  expect([code, output]).toEqual([0, "done\n"]);
});

test("a node in a worker thread replies while `fs.writeSync` is mocked", async () => {
  const { code, output } = await run(commandOf("node", `${ROOT}test/support/embed/mocked-fs.mjs`));
  expect([code, output]).toEqual([0, ""]);
});
