// Answers a query of the engine's index by testing every document.
import {
  type Filter,
  type IndexedDocument,
  type Point,
  type Query,
  type SortValue,
  type TermPattern,
  WORD_BITS,
} from "../../../../src/engine/search/model.ts";
import { toUnicode } from "../../../../src/resp/byte-text.ts";

export interface Match {
  readonly key: string;
  readonly score: number;
  readonly distance: number | undefined;
}

type Of<Kind> = Filter & { kind: Kind };

export const compare = (a: SortValue, b: SortValue): number => (a < b ? -1 : Number(a > b));

export class Scan {
  readonly #documents: readonly IndexedDocument[];
  readonly #averageLength: number;
  readonly #counts = new Map<string, number>();

  constructor(private readonly byKey: ReadonlyMap<string, IndexedDocument>) {
    this.#documents = [...byKey.values()];
    this.#averageLength = this.#documents.reduce((sum, { length }) => sum + length, 0) / byKey.size;
  }

  /** Returns all results, in no order. */
  run({ filter, nearest }: Query, isVisible: (key: string) => boolean): Match[] {
    const matches: Match[] = [];
    for (const [key, document] of this.byKey) {
      const score = isVisible(key) ? this.#score(filter, document) : undefined;
      const distance = nearest && distanceOf(document, nearest);
      if (score === undefined || distance === Infinity) continue;
      matches.push({ key, score: nearest && filter.kind === "all" ? 0 : score, distance });
    }
    if (nearest === undefined) return matches;
    return matches
      .toSorted((a, b) => a.distance! - b.distance! || compare(a.key, b.key))
      .slice(0, nearest.count);
  }

  #score(filter: Filter, document: IndexedDocument): number | undefined {
    const test = (isMatch: boolean): number | undefined => (isMatch ? 0 : undefined);
    const values = ("field" in filter && document.values[filter.field]) || [];
    switch (filter.kind) {
      case "all":
        return this.#bm25(1, document);
      case "none":
        return undefined;
      case "term":
        return this.#scoreTerm(filter, document);
      case "tag": {
        const tag = (values as string[]).toSorted().find((text) => matchesPattern(filter.pattern, text));
        if (tag === undefined) return undefined;
        const has = (other: IndexedDocument): boolean =>
          (other.values[filter.field] as string[]).includes(tag);
        return this.#idf(`tag ${tag}`, has) * this.#bm25(1, document);
      }
      case "phrase":
        return hasPhrase(filter, document) ? this.#score(wordsOf(filter), document) : undefined;
      case "range":
        return test((values as number[]).some((value) => isInRange(filter, value)));
      case "radius":
        return test(
          (values as Point[]).some((point) => metersBetween(filter.center, stored(point)) <= filter.meters),
        );
      case "within":
        return test(distanceOf(document, filter) <= filter.distance);
      case "not":
        return test(this.#score(filter.child, document) === undefined);
      case "optional":
        return this.#score(filter.child, document) ?? 0;
      default: {
        const scores = filter.children.flatMap((child) => this.#score(child, document) ?? []);
        const required = filter.kind === "and" ? filter.children.length : 1;
        return scores.length < required ? undefined : scores.reduce((sum, score) => sum + score, 0);
      }
    }
  }

  #scoreTerm({ pattern, fields, weight }: Of<"term">, document: IndexedDocument): number | undefined {
    const terms =
      pattern.kind === "exact" ? [pattern.text] : [...document.terms.keys()].filter((text) => text >= " ");
    const term = terms
      .toSorted()
      .find(
        (text) => ((document.terms.get(text)?.fields ?? 0) & fields) !== 0 && matchesPattern(pattern, text),
      );
    if (term === undefined) return undefined;
    const idf = this.#idf(`term ${term}`, (other) => other.terms.has(term));
    return weight * idf * this.#bm25(document.terms.get(term)!.frequency, document);
  }

  #idf(name: string, has: (document: IndexedDocument) => boolean): number {
    const count = this.#counts.get(name) ?? this.#documents.filter(has).length;
    this.#counts.set(name, count);
    return Math.log(1 + (this.byKey.size - count + 0.5) / (count + 0.5));
  }

  #bm25(frequency: number, { length }: IndexedDocument): number {
    return (frequency * 2.2) / (frequency + 1.2 * (0.25 + (length && (0.75 * length) / this.#averageLength)));
  }
}

function matchesPattern(pattern: TermPattern, text: string): boolean {
  switch (pattern.kind) {
    case "exact":
      return text === pattern.text;
    case "prefix":
      return text.startsWith(pattern.text);
    case "suffix":
      return text.endsWith(pattern.text);
    case "infix":
      return text.includes(pattern.text);
    default:
      return levenshtein(toUnicode(pattern.text), toUnicode(text)) <= pattern.distance;
  }
}

function levenshtein(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 0; i < a.length; i++) {
    const next = [i + 1];
    for (let j = 0; j < b.length; j++)
      next.push(Math.min(next[j]! + 1, row[j + 1]! + 1, row[j]! + Number(a[i] !== b[j])));
    row = next;
  }
  return row[b.length]!;
}

function wordsOf({ words, fields }: Of<"phrase">): Filter {
  const termOf = (text: string): Filter => ({
    kind: "term",
    pattern: { kind: "exact", text },
    fields,
    weight: 1,
  });
  return { kind: "and", children: words.map((terms) => ({ kind: "or", children: terms.map(termOf) })) };
}

function hasPhrase({ words, fields }: Of<"phrase">, { terms }: IndexedDocument): boolean {
  const places = words.map((texts) => texts.flatMap((text) => terms.get(text)?.positions ?? []));
  return places[0]!.some(
    (start) =>
      ((fields >> (start >>> WORD_BITS)) & 1) === 1 && places.every((list, i) => list.includes(start + i)),
  );
}

function isInRange({ min, max, isMinExcluded, isMaxExcluded }: Of<"range">, value: number): boolean {
  return (isMinExcluded ? value > min : value >= min) && (isMaxExcluded ? value < max : value <= max);
}

/** Returns the centre of a point's geohash cell. */
export function stored({ longitude, latitude }: Point): Point {
  const round = (value: number, limit: number): number =>
    ((Math.floor(((value + limit) / (2 * limit)) * 2 ** 26) + 0.5) / 2 ** 26) * 2 * limit - limit;
  return { longitude: round(longitude, 180), latitude: round(latitude, 85.05112878) };
}

export function metersBetween(a: Point, b: Point): number {
  const radian = Math.PI / 180;
  const haversine = (degrees: number): number => Math.sin((degrees * radian) / 2) ** 2;
  const cosines = Math.cos(a.latitude * radian) * Math.cos(b.latitude * radian);
  const sum = haversine(a.latitude - b.latitude) + cosines * haversine(a.longitude - b.longitude);
  return 2 * 6372797.560856 * Math.asin(Math.sqrt(sum));
}

/** Returns the least squared distance, or Infinity if the document has no vector. */
function distanceOf(
  document: IndexedDocument,
  { field, vector }: { field: number; vector: Float32Array },
): number {
  const vectors = (document.values[field] ?? []) as Float32Array[];
  return Math.min(
    ...vectors.map((other) => other.reduce((sum, value, i) => sum + (value - vector[i]!) ** 2, 0)),
  );
}
