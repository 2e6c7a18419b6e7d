// Parses FT.ALTER, which appends fields to a schema.
import { ReplyError } from "../../resp/errors.ts";
import { Cursor } from "./cursor.ts";
import type { IndexDefinition } from "./model.ts";
import { parseDefinition } from "./parse.ts";
import { optionsAfter } from "./schema.ts";
import { definitionWords } from "./words.ts";

/**
 * Returns the definition with the new fields. Throws a ReplyError.
 * @param words the arguments of FT.ALTER after the name of the index
 */
export function parseAlteration(definition: IndexDefinition, words: readonly string[]): IndexDefinition {
  const cursor = new Cursor(words);
  if (cursor.accept("SKIPINITIALSCAN")) throw new ReplyError("ERR FT.ALTER does not support SKIPINITIALSCAN");
  if (!cursor.accept("SCHEMA")) throw new ReplyError("ALTER must be followed by SCHEMA");
  if (!cursor.accept("ADD")) throw new ReplyError("Unknown action passed to ALTER SCHEMA");
  if (cursor.isAtEnd) throw new ReplyError("No fields provided");
  const added = words.slice(cursor.position);
  // A definition is stored as the arguments of FT.CREATE, in which nothing separates two fields.
  const option = cursor.accept(...optionsAfter(definition.fields.at(-1)!));
  if (option !== undefined)
    throw new ReplyError(
      `ERR ${option} would be read as an option of the last field; add another field before it`,
    );
  return parseDefinition([...definitionWords(definition), ...added]);
}

/** True if `definition` equals `base`, or only has further fields. */
export function extendsDefinition(definition: IndexDefinition, base: IndexDefinition): boolean {
  const start = { ...definition, fields: definition.fields.slice(0, base.fields.length) };
  return JSON.stringify(definitionWords(start)) === JSON.stringify(definitionWords(base));
}
