// Random index definitions over the attributes that documents.ts writes.
import type { Random } from "../../../support/random.ts";
import type { Argument } from "../../../support/resp.ts";

export const ELEMENT_TYPES = ["FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16", "INT8", "UINT8"] as const;

/** The form of the vectors in all documents of a run. */
export interface VectorFormat {
  readonly elementType: (typeof ELEMENT_TYPES)[number];
  readonly dimensions: number;
}

export type FieldType = "TEXT" | "TAG" | "NUMERIC" | "GEO" | "VECTOR";

/** The types as which each attribute can be indexed. */
const ATTRIBUTE_TYPES = {
  title: ["TEXT"],
  body: ["TEXT"],
  kind: ["TAG", "TAG", "TEXT"],
  tags: ["TAG"],
  price: ["NUMERIC"],
  sizes: ["NUMERIC"],
  place: ["GEO"],
  vector: ["VECTOR"],
} as const satisfies Record<string, readonly FieldType[]>;

export type Attribute = keyof typeof ATTRIBUTE_TYPES;
export const ATTRIBUTES = Object.keys(ATTRIBUTE_TYPES) as Attribute[];

/** The attributes that have one value in a JSON document too, so that their order is defined. */
export const SCALAR_ATTRIBUTES: readonly Attribute[] = ["title", "kind", "price"];

/** Each key starts with one of these, so an index can cover part of another index's keys. */
export const PREFIXES = ["a:", "a:b:", "b:", "c"];

export interface Field {
  readonly attribute: Attribute;
  /** The name in queries. */
  readonly name: string;
  readonly type: FieldType;
  /** The options that have no value, such as NOSTEM and SORTABLE. */
  readonly flags: readonly string[];
  /** TAG only. */
  readonly separator?: string;
  /** VECTOR only. */
  readonly metric?: "L2" | "IP" | "COSINE";
  readonly algorithm?: "FLAT" | "HNSW";
}

export interface Schema extends VectorFormat {
  readonly name: string;
  readonly keyType: "HASH" | "JSON";
  /** Empty if the index covers all keys. */
  readonly prefixes: readonly string[];
  /** Undefined for the default list. */
  readonly stopWords: readonly string[] | undefined;
  readonly fields: readonly Field[];
}

/**
 * Indexes with even numbers cover hashes, and the others JSON documents. Index 0 is as large as possible: it has all
 * hashes, all attributes and an HNSW graph.
 */
export function randomSchema(random: Random, number: number, format: VectorFormat): Schema {
  const isLargest = number === 0;
  const attributes = random.shuffle(ATTRIBUTES).slice(0, isLargest ? Infinity : random.pick([2, 5, 8, 8]));
  return {
    ...format,
    name: `index${number}`,
    keyType: number % 2 === 0 ? "HASH" : "JSON",
    prefixes: random.shuffle(PREFIXES).slice(0, isLargest ? 0 : random.below(4)),
    stopWords: random.chance(0.6) ? undefined : random.pick([[], ["of", "river"]]),
    fields: attributes.map((attribute) => randomField(random, attribute, isLargest)),
  };
}

function randomField(random: Random, attribute: Attribute, needsGraph: boolean): Field {
  const type = random.pick<FieldType>(ATTRIBUTE_TYPES[attribute]);
  const sometimes = (flag: string, probability: number): string[] =>
    random.chance(probability) ? [flag] : [];
  const flags = [
    ...sometimes("NOSTEM", type === "TEXT" ? 0.3 : 0),
    ...sometimes("CASESENSITIVE", type === "TAG" ? 0.3 : 0),
    ...sometimes("INDEXEMPTY", type === "TEXT" || type === "TAG" ? 0.4 : 0),
    ...sometimes("INDEXMISSING", 0.4),
  ];
  if (SCALAR_ATTRIBUTES.includes(attribute) && random.chance(0.5)) {
    flags.push("SORTABLE", ...sometimes("UNF", type === "NUMERIC" ? 0 : 0.3));
    flags.push(...sometimes("NOINDEX", flags.includes("INDEXMISSING") ? 0 : 0.25));
  }
  return {
    attribute,
    name: random.chance(0.7) ? attribute : `my_${attribute}`,
    type,
    flags,
    ...(type === "TAG" && random.chance(0.5) && { separator: random.pick([",", "|"]) }),
    ...(type === "VECTOR" && {
      metric: random.pick(["L2", "IP", "COSINE"] as const),
      algorithm: needsGraph || random.chance(0.3) ? "HNSW" : "FLAT",
    }),
  };
}

/** Returns the FT.CREATE request. */
export function creationOf(schema: Schema): Argument[] {
  const { name, keyType, prefixes, stopWords, fields } = schema;
  return [
    "FT.CREATE",
    name,
    "ON",
    keyType,
    ...(prefixes.length === 0 ? [] : ["PREFIX", prefixes.length, ...prefixes]),
    ...(stopWords === undefined ? [] : ["STOPWORDS", stopWords.length, ...stopWords]),
    "SCHEMA",
    ...fields.flatMap((field) => fieldWords(schema, field)),
  ];
}

/** Returns the FT.ALTER request that adds the fields from position `start` on. */
export function alterationOf(schema: Schema, start: number): Argument[] {
  const words = schema.fields.slice(start).flatMap((field) => fieldWords(schema, field));
  return ["FT.ALTER", schema.name, "SCHEMA", "ADD", ...words];
}

function fieldWords({ keyType, elementType, dimensions }: Schema, field: Field): Argument[] {
  const { attribute, name, type, flags, separator, metric, algorithm } = field;
  const path = attribute === "tags" ? "$.tags[*]" : `$.${attribute}`;
  const words: Argument[] = [keyType === "HASH" ? attribute : path, "AS", name, type];
  if (separator !== undefined) words.push("SEPARATOR", separator);
  if (algorithm !== undefined)
    words.push(algorithm, 6, "TYPE", elementType, "DIM", dimensions, "DISTANCE_METRIC", metric!);
  return [...words, ...flags];
}
