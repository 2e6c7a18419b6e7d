// Encodes a query for the engine. assembly/search/query/run.ts describes the request, and filter.ts there the filter.
import * as abi from "../../../assembly/abi.ts";
import type { Corpus } from "./corpora.ts";
import { type Input, rangeOfTags, rangeOfTerm } from "./input.ts";
import {
  ALL_FIELDS,
  type FieldLayout,
  type FieldMask,
  type Filter,
  type Scan,
  SCORERS,
  type Statistics,
  TERM_COUNT_WORDS,
  type TermPattern,
  type Visibility,
} from "./model.ts";

/** More than an index can have documents. The sum of two such counts fits in a u32. */
const MAX_COUNT = 2 ** 30;

/** `isInOrder`, in the word of a node's kind. */
const IN_ORDER = 1 << 16;

const ORDERS = {
  score: abi.ORDER_BY_SCORE,
  distance: abi.ORDER_BY_DISTANCE,
  field: abi.ORDER_BY_FIELD,
  none: abi.ORDER_NONE,
};
const PATTERNS = {
  exact: abi.PATTERN_EXACT,
  prefix: abi.PATTERN_PREFIX,
  suffix: abi.PATTERN_SUFFIX,
  infix: abi.PATTERN_INFIX,
  fuzzy: abi.PATTERN_FUZZY,
};

type Leaf = Extract<Filter, { kind: "term" | "tag" }>;

const count = (value: number): number => Math.min(value, MAX_COUNT);

/** What the index adds to a query. */
export interface QueryContext {
  readonly permitted: Corpus;
  readonly hiddenSlots: Uint8Array | undefined;
}

/** @param idOf returns the id of a key's document, or a negative number */
export function encodeQuery(
  input: Input,
  layouts: readonly FieldLayout[],
  query: Scan,
  { slots, keyPatterns }: Visibility,
  { permitted, hiddenSlots }: QueryContext,
  idOf: (key: string) => number,
): void {
  const { order, nearest, statistics } = query;
  input.u32(ORDERS[order.by]);
  input.u32(order.by === "field" ? order.field : 0);
  input.u32(Number("isDescending" in order && order.isDescending));
  input.u32(count(query.offset));
  input.u32(count(query.limit));
  input.u32(Number(query.needsScores));
  input.u32(nearest?.field ?? 0);
  input.u32(count(nearest?.count ?? 0));
  input.u32(count(nearest?.efRuntime ?? 0));
  const offsets = input.skip(20);
  input.u32(permitted.documents);
  input.u32(SCORERS[query.scorer ?? "BM25STD"]);
  input.f64(permitted.length);
  const statisticsAt = input.skip(4);
  input.u32(Number(query.ignoresFrequencies === true));
  input.setU32(offsets, nearest === undefined ? 0 : input.length);
  if (nearest !== undefined) input.vector(nearest.vector, dimensionsOf(layouts[nearest.field]));
  input.setU32(offsets + 4, slots === undefined ? 0 : input.length);
  if (slots !== undefined) input.bytes(slots);
  input.setU32(offsets + 8, keyPatterns === undefined ? 0 : input.length);
  if (keyPatterns !== undefined) writeKeyPatterns(input, keyPatterns);
  input.setU32(offsets + 12, hiddenSlots === undefined ? 0 : input.length);
  if (hiddenSlots !== undefined) input.bytes(hiddenSlots);
  input.setU32(offsets + 16, input.length);
  new FilterWriter(input, layouts, idOf).write(query.filter);
  input.setU32(statisticsAt, statistics === undefined ? 0 : input.length);
  if (statistics !== undefined) writeStatistics(input, statistics);
}

function writeStatistics(input: Input, { documents, length, terms }: Statistics): void {
  input.f64(length);
  input.u32(count(documents));
  input.u32(terms.length / TERM_COUNT_WORDS);
  input.bytes(terms);
}

const dimensionsOf = (layout: FieldLayout | undefined): number | undefined =>
  layout?.type === "VECTOR" ? layout.dimensions : undefined;

function writeKeyPatterns(input: Input, patterns: readonly string[]): void {
  input.u32(patterns.length);
  for (const pattern of patterns) {
    input.u32(pattern.length);
    input.paddedText(pattern);
  }
}

class FilterWriter {
  constructor(
    private readonly input: Input,
    private readonly layouts: readonly FieldLayout[],
    private readonly idOf: (key: string) => number,
  ) {}

  write(filter: Filter): void {
    const { input } = this;
    switch (filter.kind) {
      case "all":
        return this.#node(abi.FILTER_ALL, 0, () => {});
      case "none":
        return this.#parent(abi.FILTER_OR, []);
      case "term":
      case "tag":
        return this.#terms(fieldsOf(filter), [filter]);
      case "phrase":
        return this.#phrase(filter.words, filter.fields, filter.weight ?? 1);
      case "range":
        return this.#node(abi.FILTER_RANGE, filter.field, () => {
          input.f64(filter.min);
          input.f64(filter.max);
          input.u32(Number(filter.isMinExcluded));
          input.u32(Number(filter.isMaxExcluded));
        });
      case "radius":
        return this.#node(abi.FILTER_RADIUS, filter.field, () => {
          input.f64(filter.center.longitude);
          input.f64(filter.center.latitude);
          input.f64(filter.meters);
        });
      case "within":
        return this.#node(abi.FILTER_WITHIN, filter.field, () => {
          input.f32(filter.distance);
          input.vector(filter.vector, dimensionsOf(this.layouts[filter.field]));
        });
      case "keys": {
        const ids = Uint32Array.from(filter.keys.map(this.idOf).filter((id) => id >= 0));
        return this.#node(abi.FILTER_DOCUMENTS, 0, () => input.bytes(ids.toSorted()));
      }
      case "and":
        return this.#intersection(filter);
      case "or":
        return this.#union(filter.children);
      case "not":
        return this.#parent(abi.FILTER_NOT, [filter.child]);
      case "optional":
        return this.#parent(abi.FILTER_OPTIONAL, [filter.child]);
      default:
        return filter satisfies never;
    }
  }

  #node(kind: number, field: number, writeBody: () => void): void {
    const { input } = this;
    const at = input.length;
    for (const word of [kind, 0, field, 0, 0, 0]) input.u32(word);
    writeBody();
    input.setU32(at + 4, input.length - at);
  }

  #parent(kind: number, children: readonly Filter[]): void {
    this.#node(kind, 0, () => children.forEach((child) => this.write(child)));
  }

  #intersection({ children, slop = Infinity, isInOrder = false }: Extract<Filter, { kind: "and" }>): void {
    if (children.length <= 1) return this.write(children[0] ?? { kind: "all" });
    // The engine tests the children in order, and a distance costs most.
    const cost = (child: Filter): number => Number(child.kind === "within");
    const kind = abi.FILTER_AND | (isInOrder ? IN_ORDER : 0);
    this.#node(kind, isInOrder || slop < Infinity ? count(slop) + 1 : 0, () =>
      children.toSorted((a, b) => cost(a) - cost(b)).forEach((child) => this.write(child)),
    );
  }

  /** Joins the terms and tags of a union in one node per field mask, whose test does not slow down with their number. */
  #union(children: readonly Filter[]): void {
    const leaves = new Map<FieldMask, Leaf[]>();
    const others: Filter[] = [];
    const add = (child: Filter): void => {
      if (child.kind === "or") child.children.forEach(add);
      else if (child.kind !== "term" && child.kind !== "tag") others.push(child);
      else if (leaves.has(fieldsOf(child))) leaves.get(fieldsOf(child))!.push(child);
      else leaves.set(fieldsOf(child), [child]);
    };
    children.forEach(add);
    const writeChildren = (): void => {
      for (const [fields, group] of leaves) this.#terms(fields, group);
      for (const child of others) this.write(child);
    };
    if (leaves.size + others.length === 1) writeChildren();
    else this.#node(abi.FILTER_OR, 0, writeChildren);
  }

  #phrase(words: readonly (readonly string[])[], fields: FieldMask, weight: number): void {
    if (words.length === 0) return this.write({ kind: "none" });
    const leafOf = (text: string): Leaf => ({
      kind: "term",
      pattern: { kind: "exact", text },
      fields,
      weight,
    });
    this.#node(abi.FILTER_PHRASE, fields, () =>
      words.forEach((terms) => this.#terms(fields, terms.map(leafOf))),
    );
  }

  #terms(fields: FieldMask, leaves: readonly Leaf[]): void {
    const { input } = this;
    this.#node(abi.FILTER_TERMS, fields, () => {
      for (const leaf of leaves) {
        const { pattern } = leaf;
        input.f64(leaf.weight ?? 1);
        input.u32(PATTERNS[pattern.kind]);
        input.u32(pattern.kind === "fuzzy" ? pattern.distance : 0);
        input.term(leaf.kind === "term" ? rangeOfPattern(pattern) : rangeOfTags(leaf.field), pattern.text);
      }
    });
  }
}

const fieldsOf = (leaf: Leaf): FieldMask => (leaf.kind === "term" ? leaf.fields >>> 0 : ALL_FIELDS);

const rangeOfPattern = ({ kind, text }: TermPattern): number =>
  kind === "exact" ? rangeOfTerm(text) : abi.SEARCH_WORD_RANGE;
