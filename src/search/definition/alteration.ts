// Parses FT.ALTER, which appends fields to a schema, and FT.SYNUPDATE, which adds words to a synonym group.
import { ReplyError } from "../../resp/errors.ts";
import { Cursor } from "./cursor.ts";
import type { IndexDefinition } from "./model.ts";
import { parseDefinition, withSynonyms } from "./parse.ts";
import { optionsAfter } from "./schema.ts";
import { definitionWords, hasSameEntries } from "./words.ts";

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

/**
 * Returns the definition with the new words. Throws a ReplyError.
 * @param words the arguments of FT.SYNUPDATE after the name of the index
 */
export function parseSynonymUpdate(definition: IndexDefinition, words: readonly string[]): IndexDefinition {
  const cursor = new Cursor(words);
  const id = cursor.word("the synonym group");
  cursor.accept("SKIPINITIALSCAN"); // synonyms never need a scan
  return withSynonyms(definition, [id, words.slice(cursor.position)]);
}

/** True if a later definition contains the change from `base` to `changed`: its fields, synonyms and aliases. */
export function containsChange(
  later: IndexDefinition,
  base: IndexDefinition,
  changed: IndexDefinition,
): boolean {
  const movedAliases = new Set(base.aliases).symmetricDifference(new Set(changed.aliases));
  return (
    hasSameEntries({ ...later, fields: later.fields.slice(0, changed.fields.length) }, changed) &&
    [...changed.synonyms].every(([id, words]) =>
      new Set(words).isSubsetOf(new Set(later.synonyms.get(id))),
    ) &&
    [...movedAliases].every((alias) => later.aliases.includes(alias) === changed.aliases.includes(alias))
  );
}
