// Embedded nodes in an application that has several workers, or that exits without stopping them.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { commandOf, RUNTIMES } from "../../support/install/runtimes.ts";
import { freePortRun, freePorts } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const SCRIPTS = `${ROOT}test/support/embed`;

test.each([...RUNTIMES])("under %s, two workers of node:cluster share no listener", async (runtime) => {
  const args = [tempDir(scope), ...(await freePorts(8)).map(String)];
  const { code, output } = await run([...commandOf(runtime, `${SCRIPTS}/cluster-workers.mjs`), ...args]);
  expect(code, output).toBe(0);
  const reports = JSON.parse(output) as { starts: object; freePorts: string[] }[];
  expect(reports.map(({ starts }) => starts)).toEqual(
    ["started", "refused"].map((all) => ({
      plain: all,
      tls: all,
      bus: all,
      metrics: all,
      unix: all,
    })),
  );
  expect(new Set(reports.flatMap((report) => report.freePorts)).size).toBe(4);
});

test.each([...RUNTIMES])("under %s, the running nodes with a dir save at exit", async (runtime) => {
  const command = [
    ...commandOf(runtime, `${SCRIPTS}/exit-without-stop.mjs`),
    tempDir(scope),
    String(await freePortRun(5)),
  ];
  for (const [ending, counts] of [
    ["exit", [0, 0]],
    // Deno emits no exit event if the main module throws.
    [runtime === "deno" ? "exit" : "throw", [100, 100]],
    ["kill", [200, 200]],
    ["exit", [200, 300]],
  ] as const) {
    const { code, output } = await run([...command, ending]);
    expect(output.match(/(?<=^keys: )\d+/gm)?.map(Number), output).toEqual([...counts]);
    expect(code).toBe(ending === "throw" ? 1 : 0);
  }
});
