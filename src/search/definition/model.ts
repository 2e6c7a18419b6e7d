// The definition of a search index, as FT.CREATE states it. All texts are byte strings (base/byte-text.ts).
import type { VectorLayout } from "../../engine/search/model.ts";
import type { Language } from "../analysis/languages.ts";

interface CommonField {
  /** A field of the hash, or a JSON path. */
  readonly identifier: string;
  /** The name in queries: the alias after AS, or else the identifier. */
  readonly name: string;
  readonly isSortable: boolean;
  /** UNF: sorts by the text as stored, not by its lower case. */
  readonly isUnnormalized: boolean;
  /** False for NOINDEX. */
  readonly isIndexed: boolean;
  /** INDEXMISSING: `ismissing()` finds the documents that lack the field. */
  readonly indexesMissing: boolean;
}

export interface TextField extends CommonField {
  readonly type: "TEXT";
  /** The field's bit in a FieldMask. */
  readonly textNumber: number;
  readonly weight: number;
  readonly isStemmed: boolean;
  readonly isPhonetic: boolean;
  /** WITHSUFFIXTRIE, which changes only FT.INFO. */
  readonly hasSuffixTrie: boolean;
  /** INDEXEMPTY: `""` finds the empty values. */
  readonly indexesEmpty: boolean;
}

export interface TagField extends CommonField {
  readonly type: "TAG";
  /** Empty if a value is one tag, which is the default for JSON. */
  readonly separator: string;
  readonly isCaseSensitive: boolean;
  readonly hasSuffixTrie: boolean;
  readonly indexesEmpty: boolean;
}

export interface ScalarField extends CommonField {
  readonly type: "NUMERIC" | "GEO";
}

export type ElementType = "FLOAT32" | "FLOAT64" | "FLOAT16" | "BFLOAT16" | "INT8" | "UINT8";

export interface VectorField extends CommonField, VectorLayout {
  readonly type: "VECTOR";
  readonly elementType: ElementType;
  readonly efRuntime: number;
  /** Defined for SVS-VAMANA, which an HNSW graph serves: the further parameters that FT.CREATE has stated. */
  readonly vamana?: Readonly<Record<string, string | number>> | undefined;
}

/** Returns the algorithm as FT.CREATE names it. */
export const algorithmOf = ({ algorithm, vamana }: VectorField): string =>
  vamana === undefined ? algorithm : "SVS-VAMANA";

export type Field = TextField | TagField | ScalarField | VectorField;

export const STORAGE_HINTS = ["NOFREQS", "NOOFFSETS", "NOHL", "NOFIELDS", "MAXTEXTFIELDS"] as const;

export type StorageHint = (typeof STORAGE_HINTS)[number];

/** The words of each group by its ID. The IDs are sorted, and the words are in lower case, sorted and distinct. */
export type Synonyms = ReadonlyMap<string, readonly string[]>;

export interface IndexDefinition {
  readonly name: string;
  /** Sorted and distinct. */
  readonly aliases: readonly string[];
  readonly synonyms: Synonyms;
  readonly keyType: "HASH" | "JSON";
  /** `[""]` if the index covers all keys. */
  readonly prefixes: readonly string[];
  /** An expression that a document must satisfy. */
  readonly filter: string | undefined;
  readonly defaultScore: number;
  /** The hash fields or JSON paths that override `defaultScore` and `language` for a document. */
  readonly scoreField: string | undefined;
  readonly languageField: string | undefined;
  /** The hash field or JSON path whose value WITHPAYLOADS returns. */
  readonly payloadField: string | undefined;
  readonly skipsInitialScan: boolean;
  /** Selects the stemmer, but not the stop words. */
  readonly language: Language;
  /** Options that do not change what the index stores, in the order of `STORAGE_HINTS`. */
  readonly hints: readonly StorageHint[];
  /** In lower case, sorted and distinct. Undefined for the default list. */
  readonly stopWords: readonly string[] | undefined;
  /** TEMPORARY: the index is dropped after this many seconds without use. */
  readonly idleSeconds: number | undefined;
  readonly fields: readonly Field[];
}
