// Random searches, as trees. printing.ts turns them into requests, and evaluator.ts answers them.
import type { Random } from "../../../support/random.ts";
import type { Documents } from "./documents.ts";
import { type Field, SCALAR_ATTRIBUTES, type Schema } from "./schemas.ts";
import { distanceBetween } from "./vectors.ts";

export type Pattern =
  | { readonly match: "word" | "exact" | "prefix" | "suffix" | "infix"; readonly text: string }
  | { readonly match: "fuzzy"; readonly text: string; readonly edits: number };

export interface Bound {
  readonly value: number;
  readonly isExcluded: boolean;
}

/** A text condition without `fields` applies to all TEXT fields. */
export type Condition =
  | { readonly kind: "all" }
  | { readonly kind: "term"; readonly fields: readonly Field[] | undefined; readonly pattern: Pattern }
  | {
      readonly kind: "phrase";
      readonly fields: readonly Field[] | undefined;
      readonly words: readonly string[];
    }
  /** Words in any TEXT fields, with `$slop` and `$inorder`. */
  | {
      readonly kind: "near";
      readonly words: readonly string[];
      readonly slop: number;
      readonly isInOrder: boolean;
    }
  | { readonly kind: "tags"; readonly field: Field; readonly patterns: readonly Pattern[] }
  | { readonly kind: "missing" | "empty"; readonly field: Field }
  | { readonly kind: "range"; readonly field: Field; readonly min: Bound; readonly max: Bound }
  | {
      readonly kind: "radius";
      readonly field: Field;
      readonly center: readonly number[];
      readonly km: number;
    }
  | {
      readonly kind: "within";
      readonly field: Field;
      readonly vector: readonly number[];
      readonly distance: number;
    }
  | { readonly kind: "and" | "or"; readonly children: readonly Condition[] }
  | { readonly kind: "not" | "optional"; readonly child: Condition };

export interface Search {
  readonly schema: Schema;
  readonly dialect: 1 | 2;
  readonly condition: Condition;
  readonly nearest:
    { readonly field: Field; readonly vector: readonly number[]; readonly count: number } | undefined;
  /** True if HNSW keeps its default number of candidates, and so may miss neighbours. Such a search has one page. */
  readonly isApproximate: boolean;
  /** Undefined: by score. */
  readonly order: { readonly by: Field | "distance"; readonly isDescending: boolean } | undefined;
  readonly offset: number;
  readonly limit: number;
}

/** More results than any run has documents. */
export const ALL_RESULTS = 10_000;

const ABSENCE_KINDS = new Map([["INDEXMISSING", "missing"], ["INDEXEMPTY", "empty"]] as const); // prettier-ignore

function needsDialect2(condition: Condition): boolean {
  if ("children" in condition) return condition.children.some(needsDialect2);
  if ("child" in condition) return needsDialect2(condition.child);
  return condition.kind === "missing" || condition.kind === "empty";
}

export class Queries {
  constructor(
    private readonly random: Random,
    private readonly documents: Documents,
    private readonly schema: Schema,
  ) {}

  /** Returns the search for all documents. */
  listing(): Search {
    const { schema } = this;
    const plain = { nearest: undefined, isApproximate: false, order: undefined, offset: 0 };
    return { ...plain, schema, dialect: 1, condition: { kind: "all" }, limit: ALL_RESULTS };
  }

  search(): Search {
    const { random, schema } = this;
    const field = schema.fields.find(({ type }) => type === "VECTOR");
    const count = random.pick([1, 3, 10, 50]);
    const nearest =
      field && random.chance(0.3) ? { field, vector: this.documents.vector(), count } : undefined;
    let condition = random.chance(nearest ? 0.3 : 0.1) ? ({ kind: "all" } as const) : this.#condition(3);
    const isRange = field !== undefined && nearest === undefined && random.chance(0.1);
    if (isRange) condition = this.#within(field, condition);
    const sortable = schema.fields.filter(({ attribute }) => SCALAR_ATTRIBUTES.includes(attribute));
    const orders = nearest && random.chance(0.7) ? ["distance" as const] : sortable;
    const isSorted = orders.length > 0 && random.chance(0.6);
    const isApproximate = nearest?.field.algorithm === "HNSW" && random.chance(0.5);
    const isPaged = !isApproximate && random.chance(isSorted ? 0.7 : 0.2);
    return {
      schema,
      dialect: nearest || isRange || needsDialect2(condition) || random.chance(0.5) ? 2 : 1,
      condition,
      nearest,
      isApproximate,
      order: isSorted
        ? { by: random.pick<Field | "distance">(orders), isDescending: random.chance(0.4) }
        : undefined,
      offset: isPaged ? random.pick([0, 0, 1, 7, this.documents.size >> 3]) : 0,
      limit: isPaged ? random.pick([1, 3, 10, 40]) : ALL_RESULTS,
    };
  }

  #condition(depth: number): Condition {
    const { random } = this;
    if (depth === 0 || random.chance(0.4)) return this.#leaf();
    const child = (): Condition => this.#condition(depth - 1);
    const children = (): Condition[] => Array.from({ length: random.between(2, 3) }, child);
    return random.weighted<Condition>([
      [3, () => ({ kind: "and", children: children() })],
      // After two text alternatives, dialect 2 accepts only text as a third.
      [3, () => ({ kind: "or", children: [child(), child()] })],
      [2, () => ({ kind: "not", child: child() })],
      [0.5, () => ({ kind: "and", children: [child(), { kind: "optional", child: child() }] })],
    ]);
  }

  #leaf(): Condition {
    const { random, documents } = this;
    const absences = this.schema.fields
      .filter(({ flags }) => !flags.includes("NOINDEX"))
      .flatMap((field) =>
        [...ABSENCE_KINDS].flatMap(([flag, kind]) => (field.flags.includes(flag) ? { kind, field } : [])),
      );
    if (absences.length > 0 && random.chance(0.15)) return random.pick(absences);
    const fields = this.schema.fields.filter(
      ({ type, flags }) => type !== "VECTOR" && !flags.includes("NOINDEX"),
    );
    if (fields.length === 0)
      return { kind: "term", fields: undefined, pattern: { match: "word", text: "walk" } };
    const field = random.pick(fields);
    if (field.type === "TEXT") return this.#text(fields.filter(({ type }) => type === "TEXT"));
    if (field.type === "GEO")
      return { kind: "radius", field, center: documents.point(), km: random.pick([5, 30, 60, 6000]) };
    if (field.type === "TAG") {
      const patterns = Array.from({ length: random.between(1, 3) }, () => this.#pattern(documents.tag()));
      return { kind: "tags", field, patterns };
    }
    const [min, max] = [documents.number(), documents.number()].toSorted((a, b) => a - b);
    const bound = (value: number, infinity: number): Bound =>
      random.chance(0.2) ? { value: infinity, isExcluded: false } : { value, isExcluded: random.chance(0.3) };
    return { kind: "range", field, min: bound(min!, -Infinity), max: bound(max!, Infinity) };
  }

  #text(textFields: readonly Field[]): Condition {
    const { random } = this;
    const fields = random.chance(0.3) ? undefined : random.shuffle(textFields).slice(0, random.between(1, 2));
    const word = (): string => {
      const text = this.documents.word();
      return this.schema.stopWords?.includes(text.toLowerCase()) ? word() : text;
    };
    if (random.chance(0.2)) return { kind: "phrase", fields, words: [word(), word()] };
    if (random.chance(0.25)) {
      const words = Array.from({ length: random.between(2, 3) }, word);
      return { kind: "near", words, slop: random.pick([0, 1, 3, 99, 110]), isInOrder: random.chance(0.5) };
    }
    const pattern = random.weighted<Pattern>([
      [4, () => ({ match: "word", text: word() })],
      [3, () => this.#pattern(word())],
      [1, () => ({ match: "fuzzy", text: `${word()}x`, edits: random.between(1, 2) })],
    ]);
    return { kind: "term", fields, pattern };
  }

  /** Returns a pattern that matches `text`. */
  #pattern(text: string): Pattern {
    const { random } = this;
    if (!/^\p{L}\w{2,}$/u.test(text) || random.chance(0.5)) return { match: "exact", text };
    const match = random.pick(["prefix", "prefix", "suffix", "infix"] as const);
    return {
      match,
      text: match === "prefix" ? text.slice(0, 3) : text.slice(1, match === "infix" ? 4 : undefined),
    };
  }

  /** Restricts a condition to the vectors in a random range. */
  #within(field: Field, condition: Condition): Condition {
    const vector = this.documents.vector();
    const distance = Math.abs(distanceBetween(vector, this.documents.vector(), field));
    const within = { kind: "within", field, vector, distance } as const;
    return condition.kind === "all" ? within : { kind: "and", children: [within, condition] };
  }
}
