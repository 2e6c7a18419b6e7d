// slotmesh describes its commands in its own words. This file reduces the prose in a COMMAND, COMMAND INFO or
// COMMAND DOCS reply to the facts that must equal a peer's.
import { codeSpans, firstFormula } from "../../support/commands/prose.ts";
import type { Value } from "../../support/resp.ts";

/** What remains of each prose field. A history entry's version contains no prose, and remains whole. */
const FACTS = new Map<string, (text: string) => string>([
  ["summary", () => ""],
  ["notes", () => ""],
  ["complexity", firstFormula],
  ["replaced_by", codeSpans],
  ["history", (text) => (/^[\d.]+$/.test(text) ? text : codeSpans(text))],
]);

function mapTexts(value: Value, change: (text: string) => string): Value {
  if (value.kind === "bulk") return { ...value, bytes: Buffer.from(change(value.bytes.toString())) };
  return "items" in value ? { ...value, items: value.items.map((item) => mapTexts(item, change)) } : value;
}

function factsOfField(name: Value | undefined, value: Value): Value {
  const reduce = name?.kind === "bulk" ? FACTS.get(name.bytes.toString()) : undefined;
  return reduce === undefined ? factsOf(value) : mapTexts(value, reduce);
}

/** Returns the reply with the same fields, order and types, and only the facts of each prose field. */
export function factsOf(value: Value): Value {
  if (value.kind === "map")
    return { ...value, pairs: value.pairs.map(([name, item]) => [name, factsOfField(name, item)]) };
  if (!("items" in value)) return value;
  // In RESP2, a map is an array of alternating names and values.
  const { items } = value;
  return {
    ...value,
    items: items.map((item, i) => factsOfField(i % 2 === 1 ? items[i - 1] : undefined, item)),
  };
}
