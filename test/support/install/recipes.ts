// Extracts the example tests ("recipes") from the documentation, so that tests can run them as written.
import { readFileSync } from "node:fs";
import { ROOT } from "../servers.ts";

export const TESTING_PAGE = "docs/developers/testing.md";
export const CLUSTERS_PAGE = "docs/developers/testing-clusters.md";

/** Returns the code blocks of a page that begin with an import and mention `runner`, such as `bun:test`. */
export const recipesOf = (page: string, runner: string): readonly string[] =>
  readFileSync(`${ROOT}${page}`, "utf8")
    .split(/^```/m)
    .filter((block) => /^[jt]s\nimport /.test(block) && block.includes(runner))
    .map((block) => block.slice("ts\n".length));

/** Returns the recipe in `TESTING_PAGE` for a runner other than Vitest. Throws unless there is exactly one. */
export function recipeFor(runner: string): string {
  const [recipe, ...others] = recipesOf(TESTING_PAGE, runner);
  if (recipe === undefined || others.length > 0)
    throw new Error(`${TESTING_PAGE} must have exactly one recipe for ${runner}`);
  return recipe;
}

export const INJECTED_FAILURE = "an injected failure";

/**
 * Returns the recipe with a failure injected before its first assertion or `cluster.until` call. At that
 * point the recipe's cluster and clients are open.
 */
export function withFailure(recipe: string): string {
  const firstCheck = /^ {2}(?=(await )?(expect\(|assert\.|cluster\.until\())/m;
  if (!firstCheck.test(recipe)) throw new Error(`the recipe has no assertion or wait:\n${recipe}`);
  return recipe.replace(firstCheck, `  await Promise.reject(new Error("${INJECTED_FAILURE}"));\n  `);
}
