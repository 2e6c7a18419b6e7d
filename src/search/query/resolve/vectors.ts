// Resolves KNN clauses and VECTOR_RANGE conditions.
import { lowerAscii } from "../../../base/ascii.ts";
import type { Filter, Nearest } from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { formatG } from "../../../scripting/values/number-text.ts";
import { parseNumeric } from "../../analysis/numbers.ts";
import { decodeVector, vectorBytes } from "../../analysis/vectors.ts";
import type { VectorField } from "../../definition/model.ts";
import { echo } from "../errors.ts";
import type { Token } from "../syntax/lexer.ts";
import type { Attribute, FieldCondition, KnnClause } from "../syntax/tree.ts";
import { readAttributes } from "./attributes.ts";
import type { Bindings } from "./bindings.ts";

/** `hybrid` is KNN with a filter. */
type SearchKind = "knn" | "hybrid" | "range";

/** More documents than an index can contain. Larger counts are reduced to this one. */
const ALL_DOCUMENTS = 2 ** 30;

const VAMANA_OPTIONS = ["search_window_size", "search_buffer_capacity", "use_search_history"];

const queryError = (problem: string): ReplyError =>
  new ReplyError(`Error parsing vector similarity query: ${problem}`);

const optionError = (problem: string): ReplyError =>
  new ReplyError(`Error parsing vector similarity parameters: ${problem}`);

export function resolveKnn(
  bindings: Bindings,
  clause: KnnClause,
  hasFilter: boolean,
): { nearest: Nearest; distanceName: string } {
  const field = bindings.field(clause.field, "VECTOR")!;
  const attributes = readAttributes(bindings, clause.attributes, true);
  const count = bindings.text(clause.count);
  if (!/^\+?\d+$/.test(count)) throw bindings.invalidNumber(clause.count);
  const vector = readVector(bindings, field, clause.vector);

  const defaultName = `__${field.name}_score`;
  const alias = clause.alias ? bindings.text(clause.alias) : defaultName;
  if (attributes.distanceName !== undefined && alias !== defaultName) {
    const names = `${echo(alias)} and ${echo(attributes.distanceName)}`;
    throw new ReplyError(`Distance field was specified twice for vector query: ${names}`);
  }
  const options = [...clause.options, ...attributes.vectorOptions];
  const efRuntime = readOptions(bindings, field, options, hasFilter ? "hybrid" : "knn") ?? field.efRuntime;
  return {
    nearest: {
      field: field.position,
      vector,
      count: Math.min(Number(count), ALL_DOCUMENTS),
      efRuntime: Math.min(efRuntime, ALL_DOCUMENTS),
    },
    distanceName: attributes.distanceName ?? alias,
  };
}

export function vectorRangeFilter(
  bindings: Bindings,
  condition: Extract<FieldCondition, { kind: "vectorRange" }>,
  options: readonly Attribute[],
): Filter {
  const field = bindings.field(condition.field, "VECTOR")!;
  const distance = bindings.number(condition.radius);
  const vector = readVector(bindings, field, condition.vector);
  if (distance < 0) throw queryError(`negative radius (${formatG(distance, 6)}) given in a range query`);
  readOptions(bindings, field, options, "range");
  return { kind: "within", field: field.position, vector, distance };
}

const readVector = (bindings: Bindings, field: VectorField, parameter: Token): Float32Array =>
  queryVector(field, bindings.parameter(parameter));

export function queryVector(field: VectorField, bytes: string): Float32Array {
  const expected = vectorBytes(field);
  if (bytes.length === expected) return decodeVector(field, bytes);
  throw queryError(
    `query vector blob size (${bytes.length}) does not match index's expected size (${expected}).`,
  );
}

/** Validates the options, and returns EF_RUNTIME or SEARCH_WINDOW_SIZE. The engine needs none of the other hints. */
function readOptions(
  bindings: Bindings,
  field: VectorField,
  options: readonly Attribute[],
  kind: SearchKind,
): number | undefined {
  const values = new Map<string, string>();
  for (const option of options) {
    const [name, value] = [lowerAscii(option.name), lowerAscii(bindings.text(option.value))];
    const problem =
      misplacement(name, field, kind) ??
      (values.has(name) ? "Parameter was specified twice" : valueProblem(name, value));
    if (problem !== undefined) throw optionError(problem);
    values.set(name, value);
  }
  if (values.get("hybrid_policy") === "adhoc_bf") {
    if (values.has("batch_size")) throw optionError("'batch size' is irrelevant for 'ADHOC_BF' policy");
    if (values.has("ef_runtime")) throw optionError("'EF_RUNTIME' is irrelevant for 'ADHOC_BF' policy");
  }
  const candidates = values.get("ef_runtime") ?? values.get("search_window_size");
  return candidates === undefined ? undefined : Number(candidates);
}

/** Returns why the search cannot have the option, or undefined if it can. */
function misplacement(
  name: string,
  { algorithm, vamana }: VectorField,
  kind: SearchKind,
): string | undefined {
  if (name === "hybrid_policy" || name === "batch_size") {
    return kind === "hybrid" ? undefined : "hybrid query attributes were sent for a non-hybrid query";
  }
  if (name === "epsilon" && algorithm === "HNSW") {
    return kind === "range" ? undefined : "range query attributes were sent for a non-range query";
  }
  const graphOptions = vamana === undefined ? ["ef_runtime"] : VAMANA_OPTIONS;
  const isKnown = name === "shard_k_ratio" || (algorithm === "HNSW" && graphOptions.includes(name));
  return isKnown && kind !== "range" ? undefined : "Invalid option";
}

function valueProblem(name: string, value: string): string | undefined {
  if (name === "hybrid_policy") {
    return value === "batches" || value === "adhoc_bf" ? undefined : "invalid hybrid policy was given";
  }
  return isValid(name, value) ? undefined : "Invalid value was given";
}

function isValid(name: string, value: string): boolean {
  if (name === "use_search_history") return ["on", "off", "auto"].includes(value);
  const number = parseNumeric(value);
  if (name === "shard_k_ratio") return number > 0 && number <= 1;
  return number > 0 && (name === "epsilon" || /^\+?\d+$/.test(value));
}
