// Compares `VSIM ... FILTER` with Redis 8.8: the elements that match, and the text of syntax errors.
import type { Random } from "../../support/random.ts";
import type { Argument } from "../../support/resp.ts";
import { MATCH_CASES, SYNTAX_ERRORS } from "../../support/vectorset/filter-cases.ts";
import { randomAttributes, randomExpression } from "../../support/vectorset/filter-texts.ts";
import { unordered } from "../harness/compare.ts";
import { conformance, examples } from "../harness/conformance.ts";
import type { Step } from "../harness/step.ts";

const ELEMENT_COUNT = 40;

function add(element: number, attributes: string): Argument[] {
  return ["VADD", "k", "VALUES", 2, 1, element, element, "SETATTR", Buffer.from(attributes, "latin1")];
}

function search(expression: string): Argument[] {
  const filter = Buffer.from(expression, "latin1");
  return ["VSIM", "k", "VALUES", 2, 1, 0, "TRUTH", "COUNT", ELEMENT_COUNT, "FILTER", filter];
}

function step(random: Random): Step {
  if (random.chance(0.2)) return { args: add(random.below(ELEMENT_COUNT), randomAttributes(random)) };
  return { args: search(randomExpression(random)), compare: unordered };
}

conformance("vector filters", step, { modes: ["alone"], steps: 18_000, state: false });

examples({
  matches: MATCH_CASES.flatMap(([expression, attributes]) => [
    add(0, attributes),
    search(expression),
    ["DEL", "k"],
  ]),
  "syntax errors": [add(0, "{}"), ...SYNTAX_ERRORS.map(([expression]) => search(expression)), ["DEL", "k"]],
});
