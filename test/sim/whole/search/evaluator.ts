// Answers a search by testing every document. It shares no code with the server.
import { WORD_FAMILIES } from "./documents.ts";
import type { Bound, Condition, Pattern, Search } from "./queries.ts";
import type { Document } from "./scan.ts";
import type { Field, Schema } from "./schemas.ts";
import { distanceBetween } from "./vectors.ts";

/** The server computes cosine distances with 32-bit floats. The other metrics are exact for small integers. */
export const COSINE_ERROR = 2e-6;
/** The server may round a point to its geohash. */
const GEO_ERROR_KM = 0.002;
const EARTH_RADIUS_KM = 6372.797_560_856;

/** Thrown if the answer depends on rounding. */
export class TooClose extends Error {}

export interface Result {
  readonly document: Document;
  readonly distance?: number;
}

/** Returns all results, in order if the search has one. */
export function evaluate(search: Search, documents: readonly Document[]): Result[] {
  const { schema, condition, nearest, order } = search;
  const matching = documents.filter((document) => matches(schema, condition, document));
  const results =
    nearest === undefined ? matching.map((document) => ({ document })) : neighbours(nearest, matching);
  if (order === undefined) return results;
  const sign = order.isDescending ? -1 : 1;
  const valueOf = ({ document, distance }: Result): string | number | undefined =>
    order.by === "distance" ? distance : sortValue(schema, order.by, document);
  return results.toSorted((a, b) => {
    const [x, y] = [valueOf(a), valueOf(b)];
    if ((x === undefined) !== (y === undefined)) return x === undefined ? 1 : -1;
    return sign * (compare(x ?? 0, y ?? 0) || compare(a.document.key, b.document.key));
  });
}

export const compare = (a: string | number, b: string | number): number => Number(a > b) - Number(a < b);

export function sortValue(
  { keyType }: Schema,
  field: Field,
  document: Document,
): string | number | undefined {
  if (field.type === "NUMERIC") return document.values.get(field)![0] as number | undefined;
  const text = document.originals.get(field);
  if (typeof text !== "string") return undefined;
  const has = (flag: string): boolean => field.flags.includes(flag);
  return keyType === "HASH" && has("SORTABLE") && !has("UNF") && !has("CASESENSITIVE")
    ? text.toLowerCase()
    : text;
}

function neighbours(
  { field, vector, count }: NonNullable<Search["nearest"]>,
  documents: readonly Document[],
): Result[] {
  const all = documents
    .flatMap((document) =>
      (document.values.get(field) as number[][]).map((own) => ({
        document,
        own,
        distance: distanceBetween(own, vector, field),
      })),
    )
    .toSorted((a, b) => a.distance - b.distance || compare(a.document.key, b.document.key));
  if (field.metric === "COSINE")
    for (const [i, next] of all.slice(1, count + 1).entries())
      if (next.distance - all[i]!.distance < COSINE_ERROR && String(next.own) !== String(all[i]!.own))
        throw new TooClose();
  return all.slice(0, count);
}

function matches(schema: Schema, condition: Condition, document: Document): boolean {
  const valuesOf = <T>(field: Field): readonly T[] => document.values.get(field) as T[];
  const inText = (
    fields: readonly Field[] | undefined,
    test: (words: string[], field: Field) => boolean,
  ): boolean =>
    (fields ?? schema.fields.filter(({ type, flags }) => type === "TEXT" && !flags.includes("NOINDEX"))).some(
      (field) => valuesOf<string[]>(field).some((words) => test(words, field)),
    );
  switch (condition.kind) {
    case "all":
    case "optional":
      return true;
    case "term":
      return inText(condition.fields, (words, field) =>
        words.some((word) => fits(condition.pattern, word, field) || isStemOf(condition, word)),
      );
    case "phrase":
      return inText(condition.fields, (words) =>
        ` ${words.join(" ")} `.includes(` ${condition.words.join(" ").toLowerCase()} `),
      );
    case "near":
      return isNear(condition, allWords(schema, document));
    case "tags":
      return valuesOf<string>(condition.field).some((tag) =>
        condition.patterns.some((pattern) => fits(pattern, tag, condition.field)),
      );
    case "missing": {
      const stored = document.originals.get(condition.field);
      // The path of `tags` ends in [*].
      const selectsItems = schema.keyType === "JSON" && condition.field.attribute === "tags";
      return selectsItems ? !Array.isArray(stored) || stored.length === 0 : stored === undefined;
    }
    case "empty":
      return condition.field.type === "TAG"
        ? valuesOf<string>(condition.field).includes("")
        : [document.originals.get(condition.field)].flat().includes("");
    case "range":
      return valuesOf<number>(condition.field).some((value) =>
        isBetween(condition.min, value, condition.max),
      );
    case "radius":
      return valuesOf<number[]>(condition.field).some((point) =>
        isAtMost(kmBetween(point, condition.center), condition.km, GEO_ERROR_KM),
      );
    case "within": {
      const { field, vector, distance } = condition;
      const error = field.metric === "COSINE" ? COSINE_ERROR : 0;
      return valuesOf<number[]>(field).some((own) =>
        isAtMost(distanceBetween(own, vector, field), distance, error),
      );
    }
    case "and":
      return condition.children.every((child) => matches(schema, child, document));
    case "or":
      return condition.children.some((child) => matches(schema, child, document));
    case "not":
      return !matches(schema, condition.child, document);
    default:
      return condition satisfies never;
  }
}

/** Returns the words of all TEXT fields in a row. 100 empty words follow each value but a field's last. */
function allWords({ fields }: Schema, { values, originals }: Document): string[] {
  const isIndexedEmpty = (field: Field, index: number): boolean =>
    field.flags.includes("INDEXEMPTY") &&
    [originals.get(field)].flat().filter((text) => text !== null)[index] === "";
  return fields
    .filter(({ type, flags }) => type === "TEXT" && !flags.includes("NOINDEX"))
    .flatMap((field) =>
      (values.get(field) as string[][])
        .map((words, i) => (words.length === 0 && isIndexedEmpty(field, i) ? [""] : words))
        .filter((words) => words.length > 0)
        .flatMap((words, i) =>
          Array<string>(i === 0 ? 0 : 100)
            .fill("")
            .concat(words),
        ),
    );
}

function isNear({ words, slop, isInOrder }: Condition & { kind: "near" }, text: readonly string[]): boolean {
  return text.some((_, start) => {
    const window = text.slice(start, start + words.length + slop);
    let next = 0;
    return words.every((word) => (next = window.indexOf(word.toLowerCase(), isInOrder ? next : 0) + 1) > 0);
  });
}

/** A word without a field finds its stem even in a NOSTEM field. */
const isStemOf = ({ fields, pattern }: Condition & { kind: "term" }, term: string): boolean =>
  fields === undefined &&
  pattern.match === "word" &&
  WORD_FAMILIES.some((family) => family[0] === term && family.includes(pattern.text.toLowerCase()));

/** Returns true if a word or a tag fits the pattern. */
function fits(pattern: Pattern, term: string, { flags }: Field): boolean {
  const text = flags.includes("CASESENSITIVE") ? pattern.text : pattern.text.toLowerCase();
  switch (pattern.match) {
    case "word":
      if (term === text || flags.includes("NOSTEM")) return term === text;
      return WORD_FAMILIES.some((family) => family.includes(term) && family.includes(text));
    case "exact":
      return term === text;
    case "prefix":
      return term.startsWith(text);
    case "suffix":
      return term.endsWith(text);
    case "infix":
      return term.includes(text);
    case "fuzzy":
      return isWithinEdits(term, text, pattern.edits);
    default:
      return pattern satisfies never;
  }
}

function isWithinEdits(a: string, b: string, edits: number): boolean {
  if (Math.abs(a.length - b.length) > edits) return false;
  if (a === "" || b === "") return true;
  const [restA, restB] = [a.slice(1), b.slice(1)];
  if (a[0] === b[0]) return isWithinEdits(restA, restB, edits);
  const fewer = edits - 1;
  return (
    isWithinEdits(restA, b, fewer) || isWithinEdits(a, restB, fewer) || isWithinEdits(restA, restB, fewer)
  );
}

const isBetween = (min: Bound, value: number, max: Bound): boolean =>
  (min.isExcluded ? value > min.value : value >= min.value) &&
  (max.isExcluded ? value < max.value : value <= max.value);

function isAtMost(value: number, limit: number, error: number): boolean {
  if (Math.abs(value - limit) < error) throw new TooClose();
  return value <= limit;
}

/** The haversine formula. A point is a longitude and a latitude in degrees. */
function kmBetween(a: readonly number[], b: readonly number[]): number {
  const [x1 = 0, y1 = 0, x2 = 0, y2 = 0] = [...a, ...b].map((degrees) => (degrees * Math.PI) / 180);
  const haversine = Math.sin((y2 - y1) / 2) ** 2 + Math.cos(y1) * Math.cos(y2) * Math.sin((x2 - x1) / 2) ** 2;
  return 2 * EARTH_RADIUS_KM * Math.asin(Math.sqrt(haversine));
}
