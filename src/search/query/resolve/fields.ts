// Finds the fields of a schema by the names that a query uses.
import type { FieldMask } from "../../../engine/search/model.ts";
import type { Field, IndexDefinition, TextField } from "../../definition/model.ts";

export const commonFields = (a: FieldMask, b: FieldMask): FieldMask => (a & b) >>> 0;

export const maskOf = (fields: readonly TextField[]): FieldMask =>
  fields.reduce((mask, { textNumber }) => (mask | (1 << textNumber)) >>> 0, 0);

/** A field, and its position in the schema. */
export type NumberedField<Type extends Field["type"] = Field["type"]> = Field & {
  readonly type: Type;
  readonly position: number;
};

export interface FieldTable {
  readonly byName: ReadonlyMap<string, NumberedField>;
  readonly stemmed: FieldMask;
  readonly phonetic: FieldMask;
  readonly indexingEmpty: FieldMask;
  /**
   * The PHONETIC fields that follow only indexed TEXT fields in the schema. In RediSearch 8.0, `@field:word` matches
   * by sound only in these. For the others, a query needs `$phonetic: true`, or must name no field.
   */
  readonly phoneticByName: FieldMask;
}

const tables = new WeakMap<IndexDefinition, FieldTable>();

export function fieldTableOf(definition: IndexDefinition): FieldTable {
  let table = tables.get(definition);
  if (table === undefined) {
    const texts = definition.fields
      .filter((field) => field.type === "TEXT")
      .filter(({ isIndexed }) => isIndexed);
    const leadingTexts = texts.filter((field, at) => field === definition.fields[at]);
    table = {
      byName: new Map(definition.fields.map((field, position) => [field.name, { ...field, position }])),
      stemmed: maskOf(texts.filter(({ isStemmed }) => isStemmed)),
      phonetic: maskOf(texts.filter(({ isPhonetic }) => isPhonetic)),
      indexingEmpty: maskOf(texts.filter(({ indexesEmpty }) => indexesEmpty)),
      phoneticByName: maskOf(leadingTexts.filter(({ isPhonetic }) => isPhonetic)),
    };
    tables.set(definition, table);
  }
  return table;
}
