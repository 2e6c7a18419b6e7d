// Parses what follows VECTOR in a schema: the algorithm, and its counted list of parameters.
import type { VectorLayout } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import { type Cursor, unsupported } from "./cursor.ts";
import { MAX_DIMENSIONS, MAX_GRAPH_PARAMETER } from "./limits.ts";
import type { ElementType, VectorField } from "./model.ts";

type Algorithm = keyof typeof PARAMETERS;
type VectorOptions = VectorLayout & Pick<VectorField, "elementType" | "efRuntime" | "vamana">;
type VamanaOptions = Record<string, string | number>;

const ELEMENT_TYPES: readonly ElementType[] = ["FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16", "INT8", "UINT8"];

const COMPRESSIONS = ["LVQ8", "LVQ4", "LVQ4x4", "LVQ4x8", "LeanVec4x8", "LeanVec8x8"];

/** The least and the greatest value of each integer of SVS-VAMANA. */
const VAMANA_RANGES = {
  GRAPH_MAX_DEGREE: [1, MAX_GRAPH_PARAMETER],
  CONSTRUCTION_WINDOW_SIZE: [1, MAX_GRAPH_PARAMETER],
  SEARCH_WINDOW_SIZE: [1, MAX_GRAPH_PARAMETER],
  TRAINING_THRESHOLD: [1024, 100 * 1024],
  REDUCE: [1, MAX_DIMENSIONS],
} as const;
const VAMANA_INTEGERS = Object.keys(VAMANA_RANGES) as (keyof typeof VAMANA_RANGES)[];

const PARAMETERS = {
  FLAT: ["TYPE", "DIM", "DISTANCE_METRIC", "INITIAL_CAP", "BLOCK_SIZE"],
  HNSW: ["TYPE", "DIM", "DISTANCE_METRIC", "INITIAL_CAP", "M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON"],
  "SVS-VAMANA": ["TYPE", "DIM", "DISTANCE_METRIC", "EPSILON", "COMPRESSION", ...VAMANA_INTEGERS],
} as const;

export function parseVectorOptions(cursor: Cursor): VectorOptions {
  const algorithm = cursor.choice("vector similarity algorithm", ["FLAT", "HNSW", "SVS-VAMANA"]);
  const count = parseCount(cursor, algorithm);
  let elementType: ElementType | undefined;
  let dimensions: number | undefined;
  let metric: VectorLayout["metric"] | undefined;
  let [m, efConstruction, efRuntime] = [16, 200, 10];
  const vamana: VamanaOptions = {};

  for (let read = 0; read < count; read += 2) {
    if (cursor.isAtEnd) throw new ReplyError(`Expected ${count} parameters but got ${read}`);
    if (algorithm === "HNSW" && cursor.accept("RERANK"))
      throw unsupported("RERANK, which is an option of disk-based indexes");
    const parameter = cursor.accept(...PARAMETERS[algorithm]);
    const subject = `vector similarity ${algorithm} index \`${parameter}\``;
    if (parameter === "TYPE") elementType = cursor.choice(subject, ELEMENT_TYPES);
    else if (parameter === "DIM") dimensions = cursor.integer(subject, 1, MAX_DIMENSIONS);
    else if (parameter === "DISTANCE_METRIC") metric = cursor.choice(subject, ["L2", "IP", "COSINE"]);
    else if (parameter === "M") m = cursor.integer(subject, 1, MAX_GRAPH_PARAMETER);
    else if (parameter === "EF_CONSTRUCTION")
      efConstruction = cursor.integer(subject, 1, MAX_GRAPH_PARAMETER);
    else if (parameter === "EF_RUNTIME") efRuntime = cursor.integer(subject, 1, MAX_GRAPH_PARAMETER);
    // An index grows as needed, and a range query is exact, so these three have no effect.
    else if (parameter === "INITIAL_CAP") cursor.integer(subject, 0);
    else if (parameter === "BLOCK_SIZE") cursor.integer(subject, 1);
    else if (parameter === "EPSILON") cursor.number(subject, 0, Infinity);
    else if (parameter === "COMPRESSION") vamana[parameter] = cursor.choice(subject, COMPRESSIONS);
    else if (parameter !== undefined) {
      const [min, max] = VAMANA_RANGES[parameter];
      vamana[parameter] = cursor.integer(subject, min, max);
    } else throw new ReplyError(`Bad arguments for algorithm ${algorithm}: ${cursor.word(algorithm)}`);
  }

  if (elementType === undefined) throw missing(algorithm, "TYPE");
  if (dimensions === undefined) throw missing(algorithm, "DIM");
  if (metric === undefined) throw missing(algorithm, "DISTANCE_METRIC");
  const options = { elementType, dimensions, metric, m, efConstruction, efRuntime };
  if (algorithm !== "SVS-VAMANA") return { algorithm, ...options };
  checkVamana(options, vamana);
  return { algorithm: "HNSW", ...options, efRuntime: Number(vamana.SEARCH_WINDOW_SIZE ?? efRuntime), vamana };
}

function checkVamana(
  { elementType, dimensions }: Pick<VectorField, "elementType" | "dimensions">,
  { COMPRESSION, TRAINING_THRESHOLD, REDUCE }: VamanaOptions,
): void {
  if (elementType !== "FLOAT32" && elementType !== "FLOAT16")
    throw new ReplyError("ERR SVS-VAMANA needs the TYPE FLOAT32 or FLOAT16");
  if (TRAINING_THRESHOLD !== undefined && COMPRESSION === undefined)
    throw new ReplyError("ERR TRAINING_THRESHOLD needs a COMPRESSION");
  if (REDUCE !== undefined && !(String(COMPRESSION).startsWith("LeanVec") && Number(REDUCE) < dimensions))
    throw new ReplyError("ERR REDUCE needs a LeanVec COMPRESSION, and must be less than DIM");
}

function parseCount(cursor: Cursor, algorithm: Algorithm): number {
  const count = cursor.integer("vector similarity number of parameters", 0);
  if (count % 2 === 0) return count;
  const advice =
    algorithm === "FLAT"
      ? "as algorithm parameters (should be submitted as named arguments)"
      : "(as algorithm parameters should be submitted as named arguments)";
  throw new ReplyError(
    `Bad number of arguments for vector similarity index: got ${count} but expected even number ${advice}`,
  );
}

const missing = (algorithm: Algorithm, parameter: string): ReplyError =>
  new ReplyError(
    `Missing mandatory parameter: cannot create ${algorithm} index without specifying ${parameter} argument`,
  );
