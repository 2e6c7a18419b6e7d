// The model's paths. They are syntax trees, which the model prints and evaluates but never parses.
import { childrenOf, isArray, isNumber, isObject, isString, type Json, print } from "./values.ts";

export type Operator = "==" | "!=" | "<" | "<=" | ">" | ">=";

/** `names` leads from `@` to the operand. */
export type Condition =
  | { readonly kind: "exists"; readonly names: readonly string[] }
  | { readonly kind: Operator; readonly names: readonly string[]; readonly literal: Json }
  | { readonly kind: "&&" | "||"; readonly left: Condition; readonly right: Condition };

export type Selector =
  | { readonly kind: "names"; readonly names: readonly string[] }
  | { readonly kind: "indexes"; readonly indexes: readonly number[] }
  | { readonly kind: "slice"; readonly start: number; readonly end: number; readonly step: number }
  | { readonly kind: "filter"; readonly condition: Condition }
  | { readonly kind: "wildcard" }
  /** `..`: the value and everything in it. Another selector must follow. */
  | { readonly kind: "descendants" };

export interface Path {
  readonly isLegacy: boolean;
  readonly selectors: readonly Selector[];
}

/** The names and indexes that lead from the root to a value. */
export type Trail = readonly (string | number)[];

export interface Match {
  readonly trail: Trail;
  readonly value: Json;
}

export function printPath({ isLegacy, selectors }: Path): string {
  const text = selectors.map(printSelector).join("").replaceAll(/\.{3}/g, "..");
  return isLegacy ? text || "." : `$${text}`;
}

function printSelector(selector: Selector): string {
  switch (selector.kind) {
    case "names":
      return /^[a-z]\w*$/.test(selector.names.join())
        ? `.${selector.names[0]}`
        : `[${selector.names.map(print).join()}]`;
    case "indexes":
      return `[${selector.indexes.join()}]`;
    case "slice":
      return `[${selector.start}:${selector.end}:${selector.step}]`;
    case "filter":
      return `[?(${printCondition(selector.condition)})]`;
    case "wildcard":
      return "[*]";
    case "descendants":
      return "..";
    default:
      return selector satisfies never;
  }
}

function printCondition(condition: Condition): string {
  if ("left" in condition)
    return `(${printCondition(condition.left)} ${condition.kind} ${printCondition(condition.right)})`;
  const operand = `@${condition.names.map((name) => printSelector({ kind: "names", names: [name] })).join("")}`;
  return condition.kind === "exists" ? operand : `${operand}${condition.kind}${print(condition.literal)}`;
}

/** Returns the matches in the order of the reply. A value can match several times. */
export function select(root: Json, selectors: readonly Selector[]): Match[] {
  let matches: Match[] = [{ trail: [], value: root }];
  for (const selector of selectors) matches = matches.flatMap((match) => selectIn(match, selector));
  return matches;
}

function selectIn(match: Match, selector: Selector): Match[] {
  const { trail, value } = match;
  const at = (key: string | number): Match[] => {
    const child = valueAt(value, [key]);
    return child === undefined ? [] : [{ trail: [...trail, key], value: child }];
  };
  const children = (): Match[] => childrenOf(value).flatMap(([key]) => at(key));
  const length = isArray(value) ? value.length : 0;
  const fromStart = (index: number): number => (index < 0 ? Math.max(0, length + index) : index);
  switch (selector.kind) {
    case "names":
      return selector.names.flatMap(at);
    case "indexes":
      return selector.indexes.map(fromStart).flatMap(at);
    case "slice":
      return (isArray(value) ? children() : [])
        .slice(selector.start, selector.end)
        .filter((_, i) => i % selector.step === 0);
    case "filter":
      return children().filter((child) => holds(selector.condition, child.value));
    case "wildcard":
      return children();
    case "descendants":
      return [match, ...children().flatMap((child) => selectIn(child, selector))];
    default:
      return selector satisfies never;
  }
}

export function valueAt(root: Json, trail: Trail): Json | undefined {
  let value: Json | undefined = root;
  for (const key of trail) {
    if (typeof key === "number") value = isArray(value) ? value[key] : undefined;
    else value = isObject(value) ? value.get(key) : undefined;
  }
  return value;
}

function holds(condition: Condition, value: Json): boolean {
  if ("left" in condition) {
    const [left, right] = [holds(condition.left, value), holds(condition.right, value)];
    return condition.kind === "&&" ? left && right : left || right;
  }
  const operand = valueAt(value, condition.names);
  if (condition.kind === "exists") return operand !== undefined;
  const order = compare(operand, condition.literal);
  const results = {
    "==": order === 0,
    "!=": order !== 0,
    "<": order < 0,
    "<=": order <= 0,
    ">": order > 0,
    ">=": order >= 0,
  };
  return results[condition.kind];
}

/** Returns NaN for values of different types. */
function compare(a: Json | undefined, b: Json): number {
  if (isNumber(a) && isNumber(b)) return Number(a) - Number(b);
  if (isString(a) && isString(b)) return Buffer.compare(Buffer.from(a), Buffer.from(b));
  if (typeof a === "boolean" && typeof b === "boolean") return Number(a) - Number(b);
  return a === null && b === null ? 0 : NaN;
}

/** Orders trails so that an edit never moves a later one: a value before its parent, and higher indexes first. */
export function compareTrails(a: Trail, b: Trail): number {
  const at = a.findIndex((key, i) => key !== b[i]);
  if (at < 0 || at === b.length) return b.length - a.length;
  const [x, y] = [a[at]!, b[at]!];
  // A name that is a number counts as an index, and follows the other names.
  const [i, j] = [x, y].map((key) => (/^\d+$/.test(String(key)) ? Number(key) : Infinity));
  return i === j ? compare(x, y) : j! - i!;
}

/** Returns each match once, except those inside another match, in the order of `compareTrails`. */
export function outermost(matches: readonly Match[]): Match[] {
  const kept: Match[] = [];
  for (const match of matches.toSorted((a, b) => compareTrails(b.trail, a.trail)))
    if (kept.at(-1)?.trail.every((key, i) => key === match.trail[i]) !== true) kept.push(match);
  return kept.toReversed();
}
