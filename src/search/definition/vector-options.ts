// Parses what follows VECTOR in a schema: the algorithm, and its counted list of parameters.
import type { VectorLayout } from "../../engine/search/model.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Cursor } from "./cursor.ts";
import { MAX_DIMENSIONS, MAX_GRAPH_PARAMETER } from "./limits.ts";
import type { ElementType, VectorField } from "./model.ts";

type Algorithm = VectorLayout["algorithm"];
type VectorOptions = VectorLayout & Pick<VectorField, "elementType" | "efRuntime">;

const ELEMENT_TYPES: readonly ElementType[] = ["FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16", "INT8", "UINT8"];

const PARAMETERS = {
  FLAT: ["TYPE", "DIM", "DISTANCE_METRIC", "INITIAL_CAP", "BLOCK_SIZE"],
  HNSW: ["TYPE", "DIM", "DISTANCE_METRIC", "INITIAL_CAP", "M", "EF_CONSTRUCTION", "EF_RUNTIME", "EPSILON"],
} as const;

export function parseVectorOptions(cursor: Cursor): VectorOptions {
  cursor.refuse("SVS-VAMANA");
  const algorithm = cursor.choice("vector similarity algorithm", ["FLAT", "HNSW"]);
  const count = parseCount(cursor, algorithm);
  let elementType: ElementType | undefined;
  let dimensions: number | undefined;
  let metric: VectorLayout["metric"] | undefined;
  let [m, efConstruction, efRuntime] = [16, 200, 10];

  for (let read = 0; read < count; read += 2) {
    if (cursor.isAtEnd) throw new ReplyError(`Expected ${count} parameters but got ${read}`);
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
    else throw new ReplyError(`Bad arguments for algorithm ${algorithm}: ${cursor.word(algorithm)}`);
  }

  if (elementType === undefined) throw missing(algorithm, "TYPE");
  if (dimensions === undefined) throw missing(algorithm, "DIM");
  if (metric === undefined) throw missing(algorithm, "DISTANCE_METRIC");
  return { algorithm, elementType, dimensions, metric, m, efConstruction, efRuntime };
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
