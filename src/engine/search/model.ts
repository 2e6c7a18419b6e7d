// What the engine's search indexes store, and what they can be asked. Keys, terms, tags and patterns are byte
// strings (base/byte-text.ts). A field is identified by its position in the schema.
import {
  SCORER_BM25,
  SCORER_BM25STD,
  SCORER_BM25STD_TANH,
  SCORER_DISMAX,
  SCORER_DOCSCORE,
  SCORER_HAMMING,
  SCORER_TFIDF,
  SCORER_TFIDF_DOCNORM,
  SEARCH_GROUPS,
  SEARCH_PHONETIC_MARK,
  SEARCH_STEM_MARK,
  SEARCH_WORD_BITS,
} from "../../../assembly/abi.ts";

/** A vector index stores 32-bit floats, whatever type the client sends. */
export interface VectorLayout {
  readonly algorithm: "FLAT" | "HNSW";
  readonly metric: "L2" | "IP" | "COSINE";
  readonly dimensions: number;
  /** HNSW only: the links per node and level, and the candidates that an insertion considers. */
  readonly m: number;
  readonly efConstruction: number;
}

export type FieldLayout =
  { readonly type: "TEXT" | "TAG" | "NUMERIC" | "GEO" } | ({ readonly type: "VECTOR" } & VectorLayout);

/** A set of TEXT fields. Bit n stands for the schema's TEXT field number n, of at most 32. */
export type FieldMask = number;

export const ALL_FIELDS: FieldMask = 0xffff_ffff;

export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

/** The occurrences of one term in all TEXT fields of a document. */
export interface Occurrences {
  fields: FieldMask;
  /** Weighted by the fields' weights. */
  frequency: number;
  /**
   * Ascending word numbers: see `positionOf`. The values of a JSON array are more than one word apart, so that no
   * phrase spans two.
   */
  readonly positions: number[];
  /** Defined for a term that has no positions, and belongs to this field of the schema as a whole. */
  readonly owner?: number;
}

/** Bits of a position that number the words within a field. The TEXT field's number is above them. */
export const WORD_BITS: number = SEARCH_WORD_BITS;

export const positionOf = (textField: number, word: number): number => (textField << WORD_BITS) | word;

/** The values of one field, by its type. A JSON field can have several. TEXT fields have `terms` instead. */
export type FieldValues = readonly string[] | readonly number[] | readonly Point[] | readonly Float32Array[];

/** Numbers sort by value, and byte strings by their bytes. */
export type SortValue = number | string;

/** What an index stores about one key. */
export interface IndexedDocument {
  /** Words, and terms derived from them. A derived term starts with a mark: see `DERIVED_MARKS`. */
  readonly terms: ReadonlyMap<string, Occurrences>;
  /** The document's length for BM25. */
  readonly length: number;
  /** Multiplies the document's text score. */
  readonly score: number;
  /** By field. Undefined if the document lacks the field, or if the field is TEXT or NOINDEX. */
  readonly values: readonly (FieldValues | undefined)[];
  /** By field. Defined for the NUMERIC and SORTABLE fields that the document has. */
  readonly sortValues: readonly (SortValue | undefined)[];
  /** Without it, the next change cannot be a patch. */
  readonly revision?: Revision | undefined;
  /** Requires that the index has a revision of the key. */
  readonly patch?: Patch | undefined;
}

/** Returns the group of a field. The fields of a group share a fingerprint, and are analysed together. */
export const groupOf = (field: number): number => field % SEARCH_GROUPS;

/** What an index knows of the values from which it has built a document. */
export interface Revision {
  /** By group. */
  readonly fingerprints: readonly number[];
  /** An upper bound of the share of the limits that the document uses, as an integer of 32 bits. */
  readonly usage: number;
}

/** Names the only fields that an `IndexedDocument` has. The other fields stay as they are in the index. */
export interface Patch {
  /** A mask of groups. */
  readonly groups: number;
  /** The TEXT fields in those groups. */
  readonly textFields: FieldMask;
  /** Two for each TEXT field: what an occurrence adds to the frequency of a word, and of a stem. */
  readonly weights: readonly number[];
}

export const hasField = (patch: Patch | undefined, field: number): boolean =>
  patch === undefined || (patch.groups & (1 << groupOf(field))) !== 0;

/**
 * The first byte of a stem, of a phonetic code, and of a term that stands for an empty or a missing value. No word
 * starts with a control character, and prefixes and fuzzy terms match words only.
 */
export const DERIVED_MARKS = {
  stem: String.fromCharCode(SEARCH_STEM_MARK),
  phonetic: String.fromCharCode(SEARCH_PHONETIC_MARK),
  absence: "\x03",
} as const;

export const isDerived = (term: string): boolean =>
  term[0] === DERIVED_MARKS.stem || term[0] === DERIVED_MARKS.phonetic || term[0] === DERIVED_MARKS.absence;

/** Selects terms of the dictionary: the words of the TEXT fields, or the tags of one field. */
export type TermPattern =
  | { readonly kind: "exact" | "prefix" | "suffix" | "infix"; readonly text: string }
  /** `distance` is the Levenshtein distance in code points, from 1 to 3. */
  | { readonly kind: "fuzzy"; readonly text: string; readonly distance: number };

export interface NumericRange {
  readonly min: number;
  readonly max: number;
  readonly isMinExcluded: boolean;
  readonly isMaxExcluded: boolean;
}

/** Where the operands of an intersection must occur. It concerns only those that match by a word. */
export interface Proximity {
  /** The most other words between the first operand and the last. Default: Infinity. */
  readonly slop?: number | undefined;
  readonly isInOrder?: boolean | undefined;
}

/** A condition on a document. `weight` multiplies the text score of a match. Default: 1. */
export type Filter =
  | { readonly kind: "all" | "none" }
  | {
      readonly kind: "term";
      readonly pattern: TermPattern;
      readonly fields: FieldMask;
      readonly weight: number;
    }
  /** Consecutive words in one field. Each word is a list of terms, any of which may be at its position. */
  | {
      readonly kind: "phrase";
      readonly words: readonly (readonly string[])[];
      readonly fields: FieldMask;
      readonly weight?: number;
    }
  | { readonly kind: "tag"; readonly field: number; readonly pattern: TermPattern; readonly weight?: number }
  | ({ readonly kind: "range"; readonly field: number } & NumericRange)
  | { readonly kind: "radius"; readonly field: number; readonly center: Point; readonly meters: number }
  | {
      readonly kind: "within";
      readonly field: number;
      readonly vector: Float32Array;
      readonly distance: number;
    }
  | { readonly kind: "keys"; readonly keys: readonly string[] }
  | ({ readonly kind: "and"; readonly children: readonly Filter[] } & Proximity)
  | { readonly kind: "or"; readonly children: readonly Filter[] }
  /** `optional` matches every document, and adds to the score of those that match its child. */
  | { readonly kind: "not" | "optional"; readonly child: Filter };

/** Of the documents that match the filter, only the `count` nearest are results. */
export interface Nearest {
  readonly field: number;
  readonly vector: Float32Array;
  readonly count: number;
  /** HNSW only: the candidates that the search keeps. */
  readonly efRuntime: number;
}

/**
 * The order of the results. The highest score comes first, and a document without a sort value comes last. Keys
 * break ties, in the order's direction (ascending for `score`), so every node and replica pages alike.
 */
export type Order =
  | { readonly by: "score" }
  | { readonly by: "distance"; readonly isDescending: boolean }
  | { readonly by: "field"; readonly field: number; readonly isDescending: boolean };

/** The documents that a query may see. No other document is counted, or takes the place of a neighbour. */
export interface Visibility {
  /** A bitmap of hash slots. Undefined: all slots. */
  readonly slots: Uint8Array | undefined;
  /** Glob patterns, one of which the key must match. Undefined: all keys. */
  readonly keyPatterns: readonly string[] | undefined;
}

export const SCORERS = {
  BM25STD: SCORER_BM25STD as number,
  "BM25STD.TANH": SCORER_BM25STD_TANH as number,
  BM25: SCORER_BM25 as number,
  TFIDF: SCORER_TFIDF as number,
  "TFIDF.DOCNORM": SCORER_TFIDF_DOCNORM as number,
  DISMAX: SCORER_DISMAX as number,
  DOCSCORE: SCORER_DOCSCORE as number,
  HAMMING: SCORER_HAMMING as number,
} as const;

export type Scorer = keyof typeof SCORERS;

export const usesStatistics = (scorer: Scorer = "BM25STD"): boolean => SCORERS[scorer] < SCORER_DISMAX;

/** The size of one entry of `Statistics.terms`. */
export const TERM_COUNT_WORDS = 3;

/** What a score needs to know about all documents. */
export interface Statistics {
  readonly documents: number;
  /** The sum of the documents' lengths. */
  readonly length: number;
  /** For each term: the low and the high half of its hash, and the number of documents that contain it. Sorted by hash. */
  readonly terms: Uint32Array;
}

export interface Query {
  readonly filter: Filter;
  readonly nearest: Nearest | undefined;
  readonly order: Order;
  /** The page of the ordered results to return. */
  readonly offset: number;
  readonly limit: number;
  /** True if the hits need their scores although the order does not. */
  readonly needsScores: boolean;
  /** Default: BM25STD. */
  readonly scorer?: Scorer | undefined;
  /** True if a term scores as if it occurred once, with the weight 1. */
  readonly ignoresFrequencies?: boolean | undefined;
  /** Default: those of the permitted documents in this index. */
  readonly statistics?: Statistics | undefined;
}

/** Without an order, a query has no `nearest`, and its page has all results. */
export type Scan = Omit<Query, "order"> & { readonly order: Order | { readonly by: "none" } };

export const hasScores = ({ limit, needsScores, order }: Scan): boolean =>
  limit > 0 && (needsScores || order.by === "score");

export interface Hit {
  readonly key: string;
  readonly score: number;
  /** Defined if the query has `nearest` or a `within` filter that the document matches. */
  readonly distance: number | undefined;
  /** Defined if the order is by a field for which the document has a sort value. */
  readonly sortValue: SortValue | undefined;
}

export interface Hits {
  readonly total: number;
  readonly hits: readonly Hit[];
}

export interface EngineIndexStats {
  /** Does not count excluded keys. */
  readonly documents: number;
  /** The number of document ids in use or free for reuse. */
  readonly documentIds: number;
  /** The distinct words and derived terms of the TEXT fields. */
  readonly terms: number;
  /** The entries of all posting lists. */
  readonly records: number;
  /** The size of the dictionary and the posting lists. */
  readonly postingBytes: number;
  /** The size of the documents' keys and records. */
  readonly documentBytes: number;
  /** By field. 0 unless the field is a VECTOR. */
  readonly vectorBytes: readonly number[];
  /** The size of the whole index, which includes the other sizes. */
  readonly totalBytes: number;
}
