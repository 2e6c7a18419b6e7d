// Helpers for the tests of FT.AGGREGATE and FT.HYBRID.
import { ReplyError } from "../../../src/resp/errors.ts";
import { Meter } from "../../../src/search/aggregate/expressions/meter.ts";
import { compileExpression } from "../../../src/search/aggregate/expressions/parser.ts";
import type { Resources } from "../../../src/search/aggregate/model.ts";
import type { Cell, Value } from "../../../src/search/aggregate/values.ts";
import { Budget } from "../../../src/search/results/budget.ts";
import type { Plain } from "../resp.ts";

export const untimedResources = (): Resources => ({ budget: new Budget(() => false), random: () => 0.5 });

/** Returns the result, or the ReplyError. Any other exception passes. */
export function attempt<T>(run: () => T): T | ReplyError {
  try {
    return run();
  } catch (error) {
    if (error instanceof ReplyError) return error;
    throw error;
  }
}

/** Returns the value of an expression. A row lacks every property that is not among `properties`. */
export function compute(source: string, properties: Readonly<Record<string, Cell>> = {}): Value | ReplyError {
  const names = Object.keys(properties);
  return attempt(() => {
    const expression = compileExpression(source, (name) => names.indexOf(name));
    return expression(Object.values(properties), new Meter(untimedResources().budget));
  });
}

const printValue = (value: Plain): string =>
  Array.isArray(value) ? `[${value.map(printValue).toSorted().join()}]` : String(value);

/** Prints a RESP2 table as `total | name value name value | …`, with sorted lists. Returns an error as it is. */
export function printTable(reply: Plain): string {
  if (!Array.isArray(reply)) return String(reply);
  const [total, ...rows] = reply as [number, ...Plain[][]];
  return [total, ...rows.map((row) => row.map(printValue).join(" "))].join(" | ");
}
