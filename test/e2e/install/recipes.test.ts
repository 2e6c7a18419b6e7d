// Runs the example tests ("recipes") that appear in the documentation. package.test.ts runs the recipes for
// Jest, Vitest and Deno.
import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { type ExitResult, run } from "../../support/process.ts";
import { INJECTED_FAILURE, recipeFor, recipesOf, withFailure } from "../../support/install/recipes.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const RUN_MS = 110_000;

/** Runs a command in a new project that has each recipe as a test file. */
function runRecipes(
  command: readonly string[],
  recipes: readonly string[],
  extension: string,
): Promise<ExitResult> {
  const cwd = tempDir(scope);
  const library = `${cwd}/node_modules/slotmesh`;
  mkdirSync(library, { recursive: true });
  writeFileSync(`${cwd}/package.json`, "{}");
  writeFileSync(`${library}/package.json`, JSON.stringify({ type: "module", main: "index.js" }));
  writeFileSync(`${library}/index.js`, `export * from "${ROOT}dist/index.js";`);
  for (const name of ["bullmq", "ioredis", "redis"])
    symlinkSync(`${ROOT}node_modules/${name}`, `${cwd}/node_modules/${name}`);
  for (const [i, text] of recipes.entries()) writeFileSync(`${cwd}/recipe-${i + 1}.test.${extension}`, text);
  return run(command, { cwd }, RUN_MS);
}

const readmeRecipes = recipesOf("README.md", "bun:test");
const guideRecipes = recipesOf("docs/developers/testing.md", "bun:test");
const BUN_TEST = [process.execPath, "test", "--timeout=30000"];

test("the README's first example is under ten lines, and passes", async () => {
  expect(readmeRecipes[0]!.trimEnd().split("\n").length).toBeLessThan(10);
  const { code, output } = await runRecipes(BUN_TEST, readmeRecipes, "ts");
  expect(code, output).toBe(0);
});

test("the recipes for bun test set a timeout, and pass", async () => {
  for (const recipe of guideRecipes) expect(recipe).toMatch(/^(\}, |setDefaultTimeout\()60_000\);$/m);
  const recipes = variants(guideRecipes, 0);
  const { code, output } = await runRecipes(BUN_TEST, recipes, "ts");
  expect(code, output).toBe(0);
  expect(output).toContain(`across ${recipes.length} file`);
});

longTest("the recipes for bun test fail cleanly", async () => {
  const { code, output } = await runRecipes(BUN_TEST, guideRecipes.map(withFailure), "ts");
  expect(code, output).toBe(1);
  expect(output).toContain(` ${guideRecipes.length} fail\n`);
  expect(output).not.toMatch(/timed out|Unhandled error between tests/);
});

test("the recipe for node --test passes", async () => {
  const passed = await runRecipes(["node", "--test"], [recipeFor("node:test")], "mjs");
  expect(passed.code, passed.output).toBe(0);
});

longTest("the recipe for node --test fails cleanly", async () => {
  const failed = await runRecipes(["node", "--test"], [withFailure(recipeFor("node:test"))], "mjs");
  expect(failed).toMatchObject({ code: 1, output: expect.stringContaining(INJECTED_FAILURE) });
});
