// An engine with search indexes and no keyspace, and short ways to write documents and queries for it.
import "../../debug-engine.ts";
import type { Checks } from "../../../../src/engine/checked.ts";
import { Memory } from "../../../../src/engine/memory.ts";
import { EngineIndex } from "../../../../src/engine/search/index.ts";
import {
  type FieldLayout,
  type FieldValues,
  type Filter,
  type Hits,
  type IndexedDocument,
  type Occurrences,
  type Query,
  type SortValue,
  type TermPattern,
  type Visibility,
  positionOf,
} from "../../../../src/engine/search/model.ts";

/** Fields 0 and 1 are TEXT. */
export const FIELD = { tag: 2, number: 3, place: 4, flat: 5, graph: 6 } as const;

const VECTORS = { type: "VECTOR", metric: "L2", dimensions: 2, m: 8, efConstruction: 20 } as const;

export const LAYOUTS: readonly FieldLayout[] = [
  { type: "TEXT" },
  { type: "TEXT" },
  { type: "TAG" },
  { type: "NUMERIC" },
  { type: "GEO" },
  { ...VECTORS, algorithm: "FLAT" },
  { ...VECTORS, algorithm: "HNSW" },
];

export const EVERYTHING: Visibility = { slots: undefined, keyPatterns: undefined };

export class IndexFixture {
  readonly memory: Memory = new Memory({ seed: [1, 2, 3, 4] });
  readonly checks: Checks = this.memory.wasm as unknown as Checks;
  readonly #bytesAtStart = this.memory.usedBytes;
  readonly index: EngineIndex = new EngineIndex(this.memory, LAYOUTS);

  get usedBytes(): number {
    return this.memory.usedBytes - this.#bytesAtStart;
  }

  add(key: string, content: Content): void {
    if (!this.index.put(key, documentOf(content), 0)) throw new Error(`no memory for ${key}`);
  }

  search(filter: Filter, options: Partial<Query> = {}, visibility = EVERYTHING): Hits {
    return this.index.search(queryOf(filter, options), visibility, () => false);
  }

  keys(filter: Filter, options: Partial<Query> = {}): string[] {
    return this.search(filter, options).hits.map((hit) => hit.key);
  }
}

export interface Content {
  /** The words of each TEXT field. */
  readonly texts?: readonly (readonly string[])[];
  readonly values?: { readonly [name in keyof typeof FIELD]?: FieldValues };
}

/** The first tag and the first number are sort values. Words of the second TEXT field have a weight of 1.5. */
export function documentOf({ texts = [], values = {} }: Content): IndexedDocument {
  const terms = new Map<string, Occurrences>();
  for (const [field, words] of texts.entries()) {
    for (const [place, word] of words.entries()) {
      const occurrences = terms.get(word) ?? { fields: 0, frequency: 0, positions: [] };
      terms.set(word, occurrences);
      occurrences.fields |= 1 << field;
      occurrences.frequency += field === 1 ? 1.5 : 1;
      occurrences.positions.push(positionOf(field, place + 1));
    }
  }
  const { tag, number, place, flat, graph } = values;
  return {
    terms,
    length: texts.flat().length,
    score: 1,
    values: [undefined, undefined, tag, number, place, flat, graph],
    sortValues: [undefined, undefined, tag?.[0] as SortValue, number?.[0] as SortValue],
  };
}

export function queryOf(filter: Filter, options: Partial<Query> = {}): Query {
  return {
    filter,
    nearest: undefined,
    order: { by: "score" },
    offset: 0,
    limit: 1e6,
    needsScores: true,
    ...options,
  };
}

export const ALL: Filter = { kind: "all" };

export const term = (text: string, kind: Exclude<TermPattern["kind"], "fuzzy"> = "exact"): Filter => ({
  kind: "term",
  pattern: { kind, text },
  fields: -1,
  weight: 1,
});

export const tag = (text: string): Filter => ({
  kind: "tag",
  field: FIELD.tag,
  pattern: { kind: "exact", text },
});

export const range = (min: number, max: number): Filter => ({
  kind: "range",
  field: FIELD.number,
  min,
  max,
  isMinExcluded: false,
  isMaxExcluded: false,
});

export const and = (...children: Filter[]): Filter => ({ kind: "and", children });
export const or = (...children: Filter[]): Filter => ({ kind: "or", children });
export const not = (child: Filter): Filter => ({ kind: "not", child });
