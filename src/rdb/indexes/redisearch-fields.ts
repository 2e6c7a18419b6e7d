// Converts a field of a RediSearch index to the arguments of FT.CREATE.
//
//   | name | path, if it differs | type | options | sort position | the parameters of the type |
import type { Parse } from "../value-parser.ts";
import { LayoutError, type ModuleFields } from "./module-fields.ts";
import { counted } from "./stored-index.ts";

/** The first encoding version with each addition. */
export const SINCE = {
  oldest: 17,
  paths: 18,
  vectorSize: 20,
  multipleVectors: 21,
  coordinates: 23,
  indexAll: 24,
  epsilon: 25,
  reranking: 27,
} as const;

const TYPES = new Map([[1, "TEXT"], [2, "NUMERIC"], [4, "GEO"], [8, "TAG"], [16, "VECTOR"], [32, "GEOSHAPE"]]); // prettier-ignore
/** The option bits, in the order in which FT.CREATE accepts them. */
const OPTIONS: readonly (readonly [bit: number, ...words: string[]])[] = [
  [0x02, "NOSTEM"],
  [0x08, "PHONETIC", "dm:en"], // the language of the matcher is not saved, and has no effect
  [0x40, "WITHSUFFIXTRIE"],
  [0x100, "INDEXEMPTY"],
  [0x200, "INDEXMISSING"],
  [0x01, "SORTABLE"],
  [0x20, "UNF"],
  [0x04, "NOINDEX"],
];
const CASE_SENSITIVE = 1;

const ALGORITHMS = ["FLAT", "HNSW", "TIERED", "SVS-VAMANA"];
const ELEMENT_TYPES = ["FLOAT32", "FLOAT64", "BFLOAT16", "FLOAT16", "INT8", "UINT8"];
const METRICS = ["L2", "IP", "COSINE"];

export function* readField(input: ModuleFields): Parse<string[]> {
  const name = yield* input.name();
  const path = input.version >= SINCE.paths ? yield* input.optionalName() : undefined;
  const type = known(TYPES.get(yield* input.integer()), "field type");
  const options = yield* input.integer();
  yield* input.skipIntegers(1);
  return [
    ...(path === undefined ? [name] : [path, "AS", name]),
    type,
    ...(yield* readParameters(input, type)),
    ...OPTIONS.flatMap(([bit, ...words]) => ((options & bit) === 0 ? [] : words)),
  ];
}

function* readParameters(input: ModuleFields, type: string): Parse<string[]> {
  switch (type) {
    case "TEXT":
      yield* input.skipIntegers(1); // the field's number
      return ["WEIGHT", String(yield* input.double())];
    case "TAG": {
      const flags = yield* input.integer();
      const separator = yield* input.text();
      return [
        ...(separator === "\0" ? [] : ["SEPARATOR", separator]),
        ...((flags & CASE_SENSITIVE) === 0 ? [] : ["CASESENSITIVE"]),
      ];
    }
    case "VECTOR":
      return yield* readVector(input);
    case "GEOSHAPE":
      if (input.version >= SINCE.coordinates) yield* input.skipIntegers(1);
      return [];
    default:
      return [];
  }
}

/** Leaves out what affects only RediSearch's memory, or range queries. */
function* readVector(input: ModuleFields): Parse<string[]> {
  const { version } = input;
  const hasEpsilon = version >= SINCE.epsilon;
  if (version >= SINCE.vectorSize) yield* input.skipIntegers(1);
  let algorithm = known(ALGORITHMS[yield* input.integer()], "vector algorithm");
  if (algorithm === "TIERED") {
    algorithm = known(ALGORITHMS[yield* input.integer()], "vector algorithm");
    yield* input.skipIntegers(1); // a threshold for background work
  }
  const words = ["TYPE", known(ELEMENT_TYPES[yield* input.integer()], "vector type")];
  words.push("DIM", String(yield* input.integer()));
  words.push("DISTANCE_METRIC", known(METRICS[yield* input.integer()], "distance metric"));
  if (version >= SINCE.multipleVectors) yield* input.skipIntegers(1); // follows from the path
  if (!hasEpsilon) yield* input.skipIntegers(algorithm === "FLAT" ? 2 : 1); // INITIAL_CAP and BLOCK_SIZE
  if (algorithm === "HNSW") {
    for (const parameter of ["M", "EF_CONSTRUCTION", "EF_RUNTIME"]) {
      const value = yield* input.integer();
      if (value !== 0) words.push(parameter, String(value)); // 0 selects the default
    }
  } else if (algorithm !== "FLAT") yield* input.skipIntegers(5);
  if (hasEpsilon && algorithm !== "FLAT") yield* input.double();
  if (version >= SINCE.reranking && algorithm === "HNSW") yield* input.skipIntegers(1);
  return [algorithm, ...counted(words)];
}

function known(name: string | undefined, what: string): string {
  if (name === undefined) throw new LayoutError(`a search index has an unknown ${what}`);
  return name;
}
