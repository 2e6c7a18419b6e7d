// Runs the example tests ("recipes") that appear in the documentation. package.test.ts runs the recipes for
// Jest and Deno, and the projects in docs/examples. release.test.ts runs the examples of the README.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { linkedProject, VITEST } from "../../support/install/linked-project.ts";
import {
  CLUSTERS_PAGE,
  INJECTED_FAILURE,
  recipeFor,
  recipesOf,
  TESTING_PAGE,
  withFailure,
} from "../../support/install/recipes.ts";
import { type ExitResult, run } from "../../support/process.ts";
import { longTest, variants } from "../../support/repetitions.ts";

const scope = fileScope();
const RUN_MS = 110_000;

/** Runs a command in a new project that has each recipe as a test file. */
function runRecipes(
  command: readonly string[],
  recipes: readonly string[],
  extension: string,
): Promise<ExitResult> {
  const files = recipes.map((text, i) => [`recipe-${i + 1}.test.${extension}`, text] as const);
  return run(command, { cwd: linkedProject(scope, Object.fromEntries(files)) }, RUN_MS);
}

const clusterRecipes = recipesOf(CLUSTERS_PAGE, "bun:test");
const guideRecipes = [recipeFor("bun:test"), ...clusterRecipes];
const BUN_TEST = [process.execPath, "test", "--timeout=30000"];

test("the recipes for Vitest pass", async () => {
  const recipes = ["docs/developers/interception.md", TESTING_PAGE].flatMap((page) =>
    recipesOf(page, 'vitest";'),
  );
  const { code, output } = await runRecipes([...VITEST, "--no-isolate", "--maxWorkers=1"], recipes, "ts");
  expect(code, output).toBe(0);
});

test("the recipes for bun test pass, and those with a cluster set a timeout", async () => {
  for (const recipe of clusterRecipes) expect(recipe).toMatch(/^(\}, |setDefaultTimeout\()60_000\);$/m);
  const recipes = variants(guideRecipes, 0, 1);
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
