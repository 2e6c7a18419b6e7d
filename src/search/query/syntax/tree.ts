// The syntax tree of a query string. Its field names and parameters are not resolved yet.
import type { AffixKind, Token } from "./lexer.ts";

/** A number or a parameter, with the signs before it. */
export interface Bound {
  readonly value: Token;
  readonly isNegated: boolean;
  /** True after `(`. */
  readonly isExcluded: boolean;
}

/** `$name: value` after `=>`, or `NAME value` in a KNN clause. */
export interface Attribute {
  readonly name: string;
  readonly value: Token;
}

/** `ab*`, `*ab` or `*ab*`. */
export interface Affix {
  readonly kind: AffixKind;
  readonly value: Token;
}

/** One alternative between braces. The words of a tag are joined with spaces. */
export type Tag = Affix | { readonly kind: "exact"; readonly words: readonly Token[] };

/** A condition on the words of TEXT fields. */
export type TextCondition =
  | { readonly kind: "word"; readonly value: Token }
  | { readonly kind: "phrase"; readonly words: readonly string[] }
  | { readonly kind: "fuzzy"; readonly value: Token; readonly distance: number }
  | Affix;

/** A condition on one field of another type. */
export type FieldCondition = { readonly field: Token } & (
  | { readonly kind: "tags"; readonly tags: readonly Tag[] }
  /** A missing bound is infinite. */
  | { readonly kind: "range"; readonly min?: Bound; readonly max?: Bound }
  | {
      readonly kind: "radius";
      readonly longitude: Bound;
      readonly latitude: Bound;
      readonly radius: Bound;
      readonly unit: Token;
    }
  | { readonly kind: "vectorRange"; readonly radius: Bound; readonly vector: Token }
);

export type Expression =
  | TextCondition
  | FieldCondition
  | { readonly kind: "all" }
  /** `ismissing(@field)` */
  | { readonly kind: "missing"; readonly field: Token }
  | { readonly kind: "and" | "or"; readonly children: Expression[] }
  | { readonly kind: "not" | "optional"; readonly child: Expression }
  /** `@a|b:child` */
  | { readonly kind: "inFields"; readonly fields: readonly Token[]; readonly child: Expression }
  | { readonly kind: "attributed"; readonly attributes: Attribute[]; readonly child: Expression };

/** `=>[KNN count @field $vector option value AS alias]=>{attributes}` */
export interface KnnClause {
  readonly count: Token;
  readonly field: Token;
  readonly vector: Token;
  readonly options: readonly Attribute[];
  readonly alias: Token | undefined;
  readonly attributes: readonly Attribute[];
}

export interface QueryTree {
  /** Undefined if the query string has no token. */
  readonly expression: Expression | undefined;
  readonly knn: KnnClause | undefined;
}
