// Encodes a document for the engine. assembly/search/store/record.ts describes the record, and `searchPut` in
// assembly/search/exports.ts what follows it.
import * as abi from "../../../assembly/abi.ts";
import type { Memory } from "../memory.ts";
import { type Input, rangeOfTags, rangeOfTerm } from "./input.ts";
import type { FieldLayout, IndexedDocument, Occurrences, Patch, Point, SortValue } from "./model.ts";
import { hasField } from "./model.ts";

const HEADER_BYTES = 8;
const ENTRY_BYTES = 8;
const INLINE_FLAG = 1 << 31;
const INLINE_FREQUENCY_SHIFT = 31 - abi.SEARCH_INLINE_FREQUENCY_BITS;

/** Returns the `data` of a tag, or another term without positions. It counts as a word that occurs once. */
const ownedData = (field: number): number =>
  INLINE_FLAG | (1 << INLINE_FREQUENCY_SHIFT) | (abi.SEARCH_FIRST_OWNER_WORD + field);

/** Where the parts of an encoded document end. */
export interface DocumentParts {
  readonly recordBytes: number;
  readonly vectorsAt: number;
  /** 0 without a patch. */
  readonly patchAt: number;
}

/** The distinct values of a field. */
interface Values<T> {
  readonly field: number;
  readonly values: readonly T[];
}

const isNumber = (value: number): boolean => !Number.isNaN(value);

const distinct = <T>(values: readonly T[]): readonly T[] =>
  values.length > 1 ? [...new Set(values)] : values;

/** Writes everything but the key. */
export function encodeDocument(
  input: Input,
  memory: Memory,
  layouts: readonly FieldLayout[],
  document: IndexedDocument,
  recheckAtMs: number,
): DocumentParts {
  const tags: Values<string>[] = [];
  const numbers: Values<number>[] = [];
  let terms = document.terms.size;
  let sortValues = 0;
  for (let field = 0; field < layouts.length; field++) {
    const { type } = layouts[field]!;
    const values = document.values[field];
    if (document.sortValues[field] !== undefined) sortValues++;
    if (values === undefined) continue;
    if (type === "TAG") {
      tags.push({ field, values: distinct(values as string[]) });
      terms += tags.at(-1)!.values.length;
    } else if (type === "NUMERIC") {
      numbers.push({ field, values: distinct((values as number[]).filter(isNumber)) });
    } else if (type === "GEO") {
      const hashes = (values as Point[]).map((point) =>
        memory.wasm.searchGeohash(point.longitude, point.latitude),
      );
      numbers.push({ field, values: distinct(hashes) });
    }
  }
  if (recheckAtMs > 0) numbers.push({ field: layouts.length, values: [recheckAtMs] });

  const entries = terms + numbers.length + sortValues;
  input.u32(entries);
  input.u32(terms);
  input.skip(entries * ENTRY_BYTES);
  let entry = 0;
  for (const occurrences of document.terms.values())
    setData(input, entry++, inlineData(occurrences) ?? writeOccurrences(input, occurrences));
  for (const { field, values } of tags)
    for (let i = 0; i < values.length; i++) setData(input, entry++, ownedData(field));
  writeValues(input, entry, numbers, document.sortValues);

  const recordBytes = input.length;
  writeTerms(input, document, tags);
  const vectorsAt = input.length;
  writeVectors(input, layouts, document);
  const patchAt = document.patch === undefined ? 0 : writePatch(input, document.patch);
  const groups = Math.min(layouts.length, abi.SEARCH_GROUPS);
  for (let group = 0; group < groups; group++) input.f64(document.revision?.fingerprints[group] ?? NaN);
  return { recordBytes, vectorsAt, patchAt };
}

/** Returns the offset of the patch. */
function writePatch(input: Input, { groups, textFields, weights }: Patch): number {
  const at = input.length;
  input.u32(groups);
  input.u32(textFields);
  if (textFields !== 0) for (const weight of weights) input.f32(weight);
  return at;
}

function setId(input: Input, entry: number, id: number): void {
  input.setU32(HEADER_BYTES + entry * ENTRY_BYTES, id);
}

function setData(input: Input, entry: number, data: number): void {
  input.setU32(HEADER_BYTES + entry * ENTRY_BYTES + 4, data);
}

/** Returns the `data` of a term that needs no details. */
function inlineData({ fields, frequency, positions, owner }: Occurrences): number | undefined {
  if (owner !== undefined) return ownedData(owner);
  if (positions.length !== 1) return undefined;
  const field = positions[0]! >>> abi.SEARCH_WORD_BITS;
  const word = positions[0]! & ((1 << abi.SEARCH_WORD_BITS) - 1);
  const fits =
    (fields | 0) === 1 << field &&
    word < abi.SEARCH_FIRST_OWNER_WORD &&
    frequency === (frequency & ((1 << abi.SEARCH_INLINE_FREQUENCY_BITS) - 1));
  if (!fits) return undefined;
  return INLINE_FLAG | (frequency << INLINE_FREQUENCY_SHIFT) | (field << abi.SEARCH_INLINE_WORD_BITS) | word;
}

/** Returns the offset of the details. */
function writeOccurrences(input: Input, { fields, frequency, positions }: Occurrences): number {
  const at = input.length;
  input.u32(fields);
  input.f32(frequency);
  input.u32(positions.length);
  for (const position of positions) input.u32(position);
  return at;
}

function writeValues(
  input: Input,
  firstEntry: number,
  numbers: readonly Values<number>[],
  sortValues: readonly (SortValue | undefined)[],
): void {
  let entry = firstEntry;
  // A number that is also a sort value is stored once.
  const offsets: number[] = [];
  for (const { field, values } of numbers) {
    if (values.length > 0 && Object.is(values[0], sortValues[field])) offsets[field] = input.length;
    setId(input, entry, abi.SEARCH_NUMBERS_ID + field);
    setData(input, entry++, input.length);
    writeNumbers(input, values);
  }
  for (let field = 0; field < sortValues.length; field++) {
    const value = sortValues[field];
    if (value === undefined) continue;
    const shared = offsets[field];
    setId(input, entry, abi.SEARCH_SORT_VALUE_ID + field);
    setData(input, entry++, shared ?? input.length);
    if (typeof value === "string") {
      input.u32(abi.SEARCH_TEXT_FLAG + value.length);
      input.paddedText(value);
    } else if (shared === undefined) {
      writeNumbers(input, [value]);
    }
  }
}

function writeNumbers(input: Input, values: readonly number[]): void {
  input.u32(values.length);
  for (const value of values) input.f64(value);
}

/** Writes the texts of the terms. Until the engine has looked a term up, its entry's id is the text's offset. */
function writeTerms(input: Input, document: IndexedDocument, tags: readonly Values<string>[]): void {
  let entry = 0;
  const write = (range: number, text: string): void => {
    setId(input, entry++, input.length);
    input.term(range, text);
  };
  for (const term of document.terms.keys()) write(rangeOfTerm(term), term);
  for (const { field, values } of tags) for (const tag of values) write(rangeOfTags(field), tag);
}

function writeVectors(input: Input, layouts: readonly FieldLayout[], document: IndexedDocument): void {
  for (let field = 0; field < layouts.length; field++) {
    const layout = layouts[field]!;
    if (layout.type !== "VECTOR" || !hasField(document.patch, field)) continue;
    const vectors = (document.values[field] ?? []) as readonly Float32Array[];
    input.u32(vectors.length);
    for (const vector of vectors) input.vector(vector, layout.dimensions);
  }
}
