// EXPLAINSCORE: scores the results again for each condition of the query, so that the engine's own scorers give the shares.
import type { Filter, Hit, Query } from "../../engine/search/model.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { explain, linesOf } from "../../search/query/explanation.ts";
import { combine } from "../../search/query/resolve/combine.ts";
import type { Budget } from "../../search/results/budget.ts";

/** Estimates, in bytes. */
const WORK_PER_QUERY = 16 * 1024;
const WORK_PER_KEY = 200;
const BYTES_PER_LINE = 100;

/**
 * Returns, by key, a line for each word, phrase, pattern or tag that adds to the hit's score. The line has the score
 * that the hit would get for that condition alone.
 */
export function scoreShares(
  definition: IndexDefinition,
  query: Query,
  hits: readonly Hit[],
  search: (query: Query) => readonly Hit[],
  budget: Budget,
): Map<string, string[]> {
  const shares = new Map(hits.filter(({ score }) => score > 0).map(({ key }) => [key, [] as string[]]));
  const visit = (filter: Filter, keys: readonly string[]): void => {
    if (keys.length === 0 || filter.kind === "not" || filter.kind === "within") return;
    if (filter.kind === "optional") return visit(filter.child, keys);
    budget.work(WORK_PER_QUERY + WORK_PER_KEY * keys.length);
    const alone: Query = { ...query, filter, nearest: undefined, order: { by: "score" }, offset: 0 };
    const scored = search({
      ...alone,
      filter: combine("and", [filter, { kind: "keys", keys }]),
      limit: keys.length,
    }).filter(({ score }) => score > 0);
    if ("children" in filter) {
      const scoredKeys = scored.map(({ key }) => key);
      for (const child of filter.children) visit(child, scoredKeys);
      return;
    }
    const condition = linesOf(explain(definition, alone))
      .map((line) => line.trim())
      .join(" ");
    for (const { key, score } of scored) {
      budget.keep(BYTES_PER_LINE + condition.length);
      shares.get(key)!.push(`${score} for ${condition}`);
    }
  };
  if (query.scorer !== "DOCSCORE") visit(query.filter, [...shares.keys()]);
  return shares;
}
