// Runs `slotmesh/intercept` without a usable disk, and under the leak checks of `deno test`.
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { IMPLICIT_HOST } from "../../../src/embed/validation/redis-url.ts";
import { fileScope } from "../../support/cleanup.ts";
import { commandOf, provideDeno, RUNTIMES } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const PROGRAM = `${ROOT}test/support/intercept/disk.mjs`;

async function outputOf(command: readonly string[], subdirectory = ""): Promise<string> {
  const dir = tempDir(scope);
  const env = { TMPDIR: dir + subdirectory, REDIS_URL: "", NO_COLOR: "1" };
  const result = await run(command, { cwd: ROOT, env });
  expect(result).toMatchObject({ code: 0 });
  expect(readdirSync(dir)).toEqual([]);
  return result.output;
}

const warningOf = (reason: string): RegExp =>
  new RegExp(`cannot save: cannot create the temporary directory \\S+: ${reason}.*\ndone\n$`);

test.each(variants(RUNTIMES, 0))("under %s, the server needs no temporary directory", async (runtime) => {
  const output = await outputOf([...commandOf(runtime, PROGRAM), "unwritable"], "/missing");
  expect(output).toMatch(warningOf("No such file"));
});

test.each(variants(RUNTIMES, 2))("under %s, the first write creates a private directory", async (runtime) => {
  expect(await outputOf([...commandOf(runtime, PROGRAM), "writable"])).toMatch(warningOf("File exists"));
});

test("the AOF and the node ID survive restarts", async () => {
  expect(await outputOf(["node", PROGRAM, "configured", IMPLICIT_HOST])).toBe("done\n");
});

test("the server runs under Node's permission model", async () => {
  const flags = ["--permission", `--allow-fs-read=${ROOT}*`];
  expect(await outputOf(["node", ...flags, PROGRAM, "unwritable"])).toMatch(warningOf("Access to this API"));
});

test("the server runs under Deno without write permission", async () => {
  const flags = ["--allow-env", "--allow-sys", "--allow-read=."];
  const output = await outputOf([provideDeno(), "run", ...flags, PROGRAM, "unwritable"]);
  expect(output).toMatch(warningOf("Requires write access"));
});

test.each(variants(["command", "client"], 0))(
  "deno test finds no leak if a %s starts the server",
  async (first) => {
    const flags = ["-A", "--no-check", "--preload", "./dist/intercept.js"];
    const file = "test/support/intercept/deno-leaks.mjs";
    expect(await outputOf([provideDeno(), "test", ...flags, file, "--", first])).toContain("4 passed");
  },
);
