// Tests `slotmesh/vitest` by running the cases in test/support/embed/vitest with Vitest under Node.
// test/e2e/install/package.test.ts covers other versions of Vitest, jsdom and the type declarations.
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { adviceCase, FIXTURE_CASES } from "../../support/embed/vitest/cases.ts";
import { type Files, linkedProject, VITEST } from "../../support/install/linked-project.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const RUN_MS = 300_000;

/** Runs Vitest, and expects that the tests pass and that every fixture has stopped. Returns the project's directory. */
async function expectToPass(files: Files, flags: string): Promise<string> {
  const [cwd, temporary] = [linkedProject(scope, files), tempDir(scope)];
  const command = ["env", `TMPDIR=${temporary}`, ...VITEST, "--maxWorkers=1", ...flags.split(" ")];
  const { code, output } = await run(command, { cwd }, RUN_MS);
  expect(code, output).toBe(0);
  expect(readdirSync(temporary).filter((name) => name.startsWith("slotmesh-"))).toEqual([]);
  return cwd;
}

const MODES = ["--pool=forks", "--pool=threads", "--pool=forks --no-isolate", "--pool=threads --no-isolate"];

test.each(variants(MODES, 0))(
  "the fixtures work with %s",
  async (flags) => void (await expectToPass(FIXTURE_CASES, flags)),
  RUN_MS,
);

test("the advice of a refused clock.advance works with sequence.concurrent", async () => {
  await expectToPass(adviceCase("{ concurrent: false }"), "--sequence.concurrent");
});

test("without isolation, the files of a worker share one server", async () => {
  const file = `
    import { appendFileSync } from "node:fs";
    import { test } from "slotmesh/vitest";
    test("records", async ({ server }) => {
      appendFileSync("seen", server.dir + " " + (await server.command("INCR", "visits")) + "\\n");
    });`;
  const cwd = await expectToPass({ "a.test.ts": file, "b.test.ts": file }, "--pool=threads --no-isolate");
  const [first, second] = readFileSync(`${cwd}/seen`, "utf8").split("\n");
  expect(first).toEndWith(" 1");
  expect(second).toBe(first!);
});
