// Turns the conditions on TAG, NUMERIC and GEO fields into filters.
import { lowerAscii } from "../../../base/ascii.ts";
import { ALL_FIELDS, type Filter, type Point, type TermPattern } from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { isOnMap, parseNumeric } from "../../analysis/numbers.ts";
import { lowerCase, missingTerm } from "../../analysis/terms.ts";
import type { TagField } from "../../definition/model.ts";
import { echo, errorAt } from "../errors.ts";
import { type Token, unescaped } from "../syntax/lexer.ts";
import type { Bound, FieldCondition, Tag } from "../syntax/tree.ts";
import type { Bindings } from "./bindings.ts";
import { combine, NOTHING } from "./combine.ts";
import { MIN_AFFIX_BYTES, NEEDS_INDEXEMPTY } from "./text.ts";

type Condition<Kind> = Extract<FieldCondition, { kind: Kind }>;

const METERS_PER_UNIT = new Map([
  ["m", 1],
  ["km", 1000],
  ["ft", 0.3048],
  ["mi", 1609.34],
]);

/**
 * Returns undefined if the schema lacks the field: dialect 1 then ignores the condition, like a stop word. There,
 * a field of another type matches nothing.
 */
export function valueFilter(
  bindings: Bindings,
  condition: Condition<"tags" | "range" | "radius">,
  weight: number,
): Filter | undefined {
  if (bindings.anyField(condition.field) === undefined) return undefined;
  if (condition.kind === "tags") return tagsFilter(bindings, condition, weight);
  return condition.kind === "range" ? rangeFilter(bindings, condition) : radiusFilter(bindings, condition);
}

/** A match adds nothing to the score. */
export function missingFilter(bindings: Bindings, name: Token): Filter {
  const field = bindings.anyField(name);
  if (field?.indexesMissing !== true)
    throw errorAt("'ismissing' requires defining the field with 'INDEXMISSING'", name);
  return {
    kind: "term",
    pattern: { kind: "exact", text: missingTerm(field.position) },
    fields: ALL_FIELDS,
    weight: 0,
  };
}

function tagsFilter(bindings: Bindings, condition: Condition<"tags">, weight: number): Filter {
  const field = bindings.field(condition.field, "TAG");
  if (field === undefined) return NOTHING;
  const filters = condition.tags.map((tag): Filter => {
    const pattern = tagPattern(bindings, tag, field);
    const isTooShort = pattern.kind !== "exact" && pattern.text.length < MIN_AFFIX_BYTES;
    return isTooShort ? NOTHING : { kind: "tag", field: field.position, pattern, weight };
  });
  return combine("or", filters);
}

/** As in RediSearch, words with unescaped spaces between them are lower-cased even for a CASESENSITIVE field. */
function tagPattern(bindings: Bindings, tag: Tag, { isCaseSensitive, indexesEmpty }: TagField): TermPattern {
  const words = (tag.kind === "exact" ? tag.words : [tag.value]).map((word) =>
    unescaped(bindings.text(word)),
  );
  if (!indexesEmpty && words.includes("")) throw NEEDS_INDEXEMPTY;
  const text = words.join(" ");
  return { kind: tag.kind, text: isCaseSensitive && words.length === 1 ? text : lowerCase(text) };
}

function rangeFilter(bindings: Bindings, condition: Condition<"range">): Filter {
  const field = bindings.field(condition.field, "NUMERIC");
  // A comparison and `[n]` have one number, which is not the end of a range.
  const isPair = condition.min && condition.max && condition.min !== condition.max;
  const read = (bound: Bound, side: "lower" | "upper"): [number, boolean] =>
    isPair && bound.value.isParameter
      ? parameterBound(bindings, bound, side)
      : [bindings.number(bound), bound.isExcluded];
  const [min, isMinExcluded] = condition.min ? read(condition.min, "lower") : [-Infinity, false];
  const [max, isMaxExcluded] = condition.max ? read(condition.max, "upper") : [Infinity, false];
  if (min > max) {
    const name = echo(unescaped(condition.field.text));
    throw new ReplyError(
      `Invalid numeric range (min > max): @${name}:[${fixedPoint(min)} ${fixedPoint(max)}]`,
    );
  }
  return field ? { kind: "range", field: field.position, min, max, isMinExcluded, isMaxExcluded } : NOTHING;
}

/** Returns the value, and whether it is excluded. The value of the parameter can itself start with `(`. */
function parameterBound(bindings: Bindings, bound: Bound, side: "lower" | "upper"): [number, boolean] {
  const text = bindings.text(bound.value);
  if (text === "") throw bindings.invalidNumber(bound.value);
  const digits = text.startsWith("(") ? text.slice(1) : text;
  const value = parseNumeric(digits) * (bound.isNegated ? -1 : 1);
  if (Number.isNaN(value) || value === (side === "lower" ? Infinity : -Infinity)) {
    throw new ReplyError(`Bad ${side} range: ${echo(digits)}`);
  }
  return [value, bound.isExcluded || digits !== text];
}

/** Formats a number like `%f` in C. */
function fixedPoint(value: number): string {
  if (!Number.isFinite(value)) return value < 0 ? "-inf" : "inf";
  return Math.abs(value) < 1e21 ? value.toFixed(6) : `${BigInt(value)}.000000`;
}

function radiusFilter(bindings: Bindings, condition: Condition<"radius">): Filter {
  const field = bindings.field(condition.field, "GEO");
  const center = {
    longitude: bindings.number(condition.longitude),
    latitude: bindings.number(condition.latitude),
  };
  return circleFilter(
    field?.position,
    center,
    bindings.number(condition.radius),
    bindings.text(condition.unit),
  );
}

export function circleFilter(
  field: number | undefined,
  center: Point,
  radius: number,
  unitName: string,
): Filter {
  const unit = METERS_PER_UNIT.get(lowerAscii(unitName));
  if (unit === undefined) throw new ReplyError("Invalid GeoFilter unit");
  if (Math.abs(center.longitude) > 180 || Math.abs(center.latitude) > 90) {
    throw new ReplyError("Invalid GeoFilter lat/lon");
  }
  if (radius <= 0) throw new ReplyError("Invalid GeoFilter radius");
  return field !== undefined && isOnMap(center)
    ? { kind: "radius", field, center, meters: radius * unit }
    : NOTHING;
}
