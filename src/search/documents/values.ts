// Reads the values of one field from a document, and checks their types. A value that does not fit its field
// causes a ReplyError, whose text becomes the indexing error in FT.INFO.
import type { Point } from "../../engine/search/model.ts";
import type { JsonCell, JsonSource, JsonType, Source } from "../../engine/search/source.ts";
import { ReplyError } from "../../resp/errors.ts";
import { isOnMap, parseNumeric, parsePoint } from "../analysis/numbers.ts";
import type { Quota } from "../analysis/quotas.ts";
import { decodeVector, roundElement, vectorBytes } from "../analysis/vectors.ts";
import type { Field, VectorField } from "../definition/model.ts";

const MAX_QUOTED_BYTES = 128;

/** As in RediSearch, a JSON null and an empty array are not missing. */
export const isMissing = (source: Source, { identifier }: Field): boolean =>
  source.type === "HASH"
    ? source.getBytes(identifier) === undefined
    : source.match(identifier, 1).length === 0;

/** Returns the values of a TEXT, TAG or GEO field. */
export function readTexts(source: Source, field: Field): string[] {
  if (source.type === "HASH") {
    const text = source.get(field.identifier);
    return text === undefined ? [] : [text];
  }
  const matches = source.match(field.identifier);
  if (field.type === "TAG" && matches.length === 1 && source.typeOf(matches[0]!) === "boolean")
    return [source.text(matches[0]!)];
  return scalars(source, field, matches, "string").map((cell) => source.string(cell));
}

export function readNumbers(source: Source, field: Field): number[] {
  if (source.type === "JSON")
    return scalars(source, field, source.match(field.identifier), "number").map((cell) =>
      source.number(cell),
    );
  return readTexts(source, field).map((text) => {
    const value = parseNumeric(text);
    if (Number.isNaN(value))
      throw new ReplyError(`Invalid numeric value: '${text.slice(0, MAX_QUOTED_BYTES)}'`);
    return value;
  });
}

export function pointOf(text: string): Point {
  const point = parsePoint(text);
  if (point === undefined) throw new ReplyError("Invalid geo string");
  if (!isOnMap(point)) throw new ReplyError(`Invalid geo coordinates: ${point.longitude}, ${point.latitude}`);
  return point;
}

export function readVectors(source: Source, field: VectorField, quota: Quota): Float32Array[] {
  if (source.type === "JSON") return readJsonVectors(source, field, quota);
  const [bytes, expected] = [source.getBytes(field.identifier), vectorBytes(field)];
  if (bytes === undefined) return [];
  if (bytes.length !== expected)
    throw new ReplyError(`Could not add vector with blob size ${bytes.length} (expected size ${expected})`);
  return [decodeVector(field, bytes)];
}

/** A path yields several values either as its matches, or as the items of its only match. Nulls are skipped. */
function scalars(
  source: JsonSource,
  field: Field,
  matches: JsonCell[],
  type: "string" | "number",
): JsonCell[] {
  const isArray = matches.length === 1 && source.typeOf(matches[0]!) === "array";
  return ofType(source, field, isArray ? source.items(matches[0]!) : matches, type);
}

function ofType(source: JsonSource, field: Field, cells: JsonCell[], type: JsonType): JsonCell[] {
  return cells.filter((cell) => {
    const actual = source.typeOf(cell);
    if (actual === type || actual === "null") return actual === type;
    throw new ReplyError(`Invalid JSON type: a ${field.type} field needs the type ${type}, not ${actual}`);
  });
}

function readJsonVectors(source: JsonSource, field: VectorField, quota: Quota): Float32Array[] {
  const matches = source.match(field.identifier);
  let arrays = ofType(source, field, matches, "array");
  if (matches.length === 1 && arrays.length === 1) {
    const first = source.firstItem(arrays[0]!);
    if (first === undefined) throw new ReplyError("Empty array for vector field on JSON document");
    if (source.typeOf(first) === "array") arrays = ofType(source, field, source.items(arrays[0]!), "array");
  }
  quota.spend(arrays.length);
  return arrays.map((array) => readJsonVector(source, field, source.items(array)));
}

function readJsonVector(source: JsonSource, field: VectorField, items: readonly JsonCell[]): Float32Array {
  if (items.length !== field.dimensions)
    throw new ReplyError(`Invalid vector length. Expected ${field.dimensions}, got ${items.length}`);
  const vector = new Float32Array(items.length);
  for (let i = 0; i < items.length; i++) {
    const value = source.typeOf(items[i]!) === "number" ? source.number(items[i]!) : NaN;
    vector[i] = roundElement(field.elementType, value);
    if (Number.isNaN(vector[i])) throw new ReplyError(`Invalid vector element at index ${i}`);
  }
  return vector;
}
