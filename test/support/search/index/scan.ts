// Answers a query of the engine's index by testing every document.
import { toUnicode } from "../../../../src/base/byte-text.ts";
import {
  type Filter,
  type IndexedDocument,
  type Point,
  type Query,
  type Scorer,
  type SortValue,
  type TermPattern,
  WORD_BITS,
} from "../../../../src/engine/search/model.ts";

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
  #scorer: Scorer = "BM25STD";

  constructor(private readonly byKey: ReadonlyMap<string, IndexedDocument>) {
    this.#documents = [...byKey.values()];
    this.#averageLength = this.#documents.reduce((sum, { length }) => sum + length, 0) / byKey.size;
  }

  /** Returns all results, in no order. */
  run({ filter, nearest, scorer = "BM25STD" }: Query, isVisible: (key: string) => boolean): Match[] {
    this.#scorer = scorer;
    const matches: Match[] = [];
    for (const [key, document] of this.byKey) {
      const score = isVisible(key) ? this.#score(filter, document) : undefined;
      const distance = nearest && distanceOf(document, nearest);
      if (score === undefined || distance === Infinity) continue;
      const sum = nearest && filter.kind === "all" ? 0 : score;
      matches.push({ key, score: this.#total(sum, filter, document), distance });
    }
    if (nearest === undefined) return matches;
    return matches
      .toSorted((a, b) => a.distance! - b.distance! || compare(a.key, b.key))
      .slice(0, nearest.count);
  }

  #total(sum: number, filter: Filter, document: IndexedDocument): number {
    const operands = flattened(filter)
      .map((operand) => this.#places(operand, document))
      .filter((places) => places.length > 0);
    const distances = operands
      .slice(1)
      .map((places, i) =>
        Math.max(1, Math.min(...places.flatMap((a) => operands[i]!.map((b) => Math.abs(a - b))))),
      );
    const penalized = sum / Math.max(1, Math.hypot(...distances));
    return {
      BM25STD: sum,
      "BM25STD.TANH": Math.tanh(sum / 4),
      BM25: penalized,
      TFIDF: penalized / Math.max(1, ...document.terms.values().map(({ frequency }) => frequency)),
      "TFIDF.DOCNORM": penalized / Math.max(1, document.length),
      DISMAX: sum,
      DOCSCORE: document.score,
      HAMMING: 0,
    }[this.#scorer];
  }

  /** Returns the numbers of the words by which a document matches a filter. They run through both TEXT fields. */
  #places(filter: Filter, document: IndexedDocument): number[] {
    if (this.#score(filter, document) === undefined) return [];
    if (filter.kind === "phrase") return this.#places(wordsOf(filter), document);
    if (filter.kind === "optional") return this.#places(filter.child, document);
    if ("children" in filter) return filter.children.flatMap((child) => this.#places(child, document));
    if (filter.kind !== "term") return [];
    const all = [...document.terms.values()].flatMap(({ positions }) => positions).toSorted((a, b) => a - b);
    return termsOf(filter, document)
      .flatMap((term) => document.terms.get(term)!.positions)
      .filter((position) => (filter.fields >> (position >>> WORD_BITS)) & 1)
      .map((position) => all.indexOf(position));
  }

  /** Tries every choice of one word for each operand. */
  #isClose({ children, slop = Infinity, isInOrder }: Of<"and">, document: IndexedDocument): boolean {
    if (slop === Infinity && !isInOrder) return true;
    const operands = children
      .map((child) => [...new Set(this.#places(child, document))])
      .filter(({ length }) => length > 0);
    const extend = (chosen: readonly number[]): boolean =>
      chosen.length === operands.length
        ? Math.max(...chosen) - Math.min(...chosen) + 1 - chosen.length <= slop
        : operands[chosen.length]!.some(
            (place) => (!isInOrder || place > (chosen.at(-1) ?? -1)) && extend([...chosen, place]),
          );
    return extend([]);
  }

  #score(filter: Filter, document: IndexedDocument): number | undefined {
    const test = (isMatch: boolean): number | undefined => (isMatch ? 0 : undefined);
    const values = ("field" in filter && document.values[filter.field]) || [];
    switch (filter.kind) {
      case "all":
        return this.#share(1, document);
      case "none":
        return undefined;
      case "term":
        return this.#scoreTerm(filter, document);
      case "tag": {
        const tag = (values as string[]).toSorted().find((text) => matchesPattern(filter.pattern, text));
        if (tag === undefined) return undefined;
        const has = (other: IndexedDocument): boolean =>
          (other.values[filter.field] as string[]).includes(tag);
        return this.#idf(`tag ${tag}`, has) * this.#share(1, document);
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
      case "keys":
        return test(filter.keys.some((key) => this.byKey.get(key) === document));
      case "not":
        return test(this.#score(filter.child, document) === undefined);
      case "optional":
        return this.#score(filter.child, document) ?? 0;
      default: {
        const scores = filter.children.flatMap((child) => this.#score(child, document) ?? []);
        const required = filter.kind === "and" ? filter.children.length : 1;
        if (scores.length < required || (filter.kind === "and" && !this.#isClose(filter, document)))
          return undefined;
        if (filter.kind === "or" && this.#scorer === "DISMAX") return Math.max(...scores);
        return scores.reduce((sum, score) => sum + score, 0);
      }
    }
  }

  #scoreTerm(filter: Of<"term">, document: IndexedDocument): number | undefined {
    const { weight } = filter;
    const terms = termsOf(filter, document);
    const [term] = terms;
    if (term === undefined) return undefined;
    if (this.#scorer === "DISMAX")
      return weight * Math.max(...terms.map((each) => document.terms.get(each)!.frequency));
    const idf = this.#idf(`term ${term}`, (other) => other.terms.has(term));
    return weight * idf * this.#share(document.terms.get(term)!.frequency, document);
  }

  #idf(name: string, has: (document: IndexedDocument) => boolean): number {
    const count = this.#counts.get(name) ?? this.#documents.filter(has).length;
    this.#counts.set(name, count);
    if (this.#scorer === "DISMAX") return 1;
    if (!this.#scorer.startsWith("BM25STD")) return Math.floor(Math.log2(1 + this.byKey.size / count));
    return Math.log(1 + (this.byKey.size - count + 0.5) / (count + 0.5));
  }

  #share(frequency: number, { length }: IndexedDocument): number {
    if (this.#scorer === "BM25") return frequency / (frequency + 1.2 * (0.5 + 0.5 * this.#averageLength));
    if (!this.#scorer.startsWith("BM25STD")) return frequency;
    return (frequency * 2.2) / (frequency + 1.2 * (0.25 + (length && (0.75 * length) / this.#averageLength)));
  }
}

function termsOf({ pattern, fields }: Of<"term">, { terms }: IndexedDocument): string[] {
  const texts = pattern.kind === "exact" ? [pattern.text] : [...terms.keys()].filter((text) => text >= " ");
  return texts
    .toSorted()
    .filter((text) => ((terms.get(text)?.fields ?? 0) & fields) !== 0 && matchesPattern(pattern, text));
}

/** Returns the operands between which a scorer measures distances. */
function flattened(filter: Filter): readonly Filter[] {
  if (filter.kind === "phrase") return flattened(wordsOf(filter));
  return filter.kind === "and" ? filter.children.flatMap(flattened) : [filter];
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
