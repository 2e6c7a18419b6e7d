// The synonym groups of an index. They expand the words of a query, so the index's entries do not depend on them.
import { ReplyError } from "../../resp/errors.ts";
import { lowerCase } from "../analysis/terms.ts";
import { MAX_SYNONYMS } from "./limits.ts";
import type { Synonyms } from "./model.ts";

export type SynonymList = readonly [id: string, words: readonly string[]];

/** Adds the words of each list to the group with its ID. Throws a ReplyError. */
export function mergeSynonyms(lists: readonly SynonymList[], base: Synonyms = new Map()): Synonyms {
  const groups = new Map<string, Set<string>>();
  let count = base.values().reduce((sum, words) => sum + words.length, 0);
  for (const [id, words] of lists)
    for (const word of words.map(lowerCase)) {
      const group = groups.get(id) ?? new Set(base.get(id));
      if (!group.has(word) && ++count > MAX_SYNONYMS)
        throw new ReplyError(`Index is limited to ${MAX_SYNONYMS} words in synonym groups`);
      groups.set(id, group.add(word));
    }
  const ids = [...base.keys(), ...groups.keys()].toSorted();
  return new Map(ids.map((id) => [id, groups.has(id) ? [...groups.get(id)!].toSorted() : base.get(id)!]));
}

/** Returns the words of each group that `others` lacks. */
export function synonymsMissingFrom(others: Synonyms | undefined, synonyms: Synonyms): SynonymList[] {
  const lists: SynonymList[] = [];
  for (const [id, words] of synonyms) {
    if (others?.get(id) === words) continue;
    const known = new Set(others?.get(id));
    const missing = words.filter((word) => !known.has(word));
    if (missing.length > 0) lists.push([id, missing]);
  }
  return lists;
}

const groupTables = new WeakMap<Synonyms, ReadonlyMap<string, readonly string[]>>();

/** Returns the IDs of each word's groups. */
export function groupsByWord(synonyms: Synonyms): ReadonlyMap<string, readonly string[]> {
  const known = groupTables.get(synonyms);
  if (known !== undefined) return known;
  const table = new Map<string, string[]>();
  for (const [id, words] of synonyms) for (const word of words) table.getOrInsert(word, []).push(id);
  groupTables.set(synonyms, table);
  return table;
}

/** Returns the other words of all groups that contain a lower-case word. */
export function synonymsOf(synonyms: Synonyms, word: string): string[] {
  const ids = groupsByWord(synonyms).get(word);
  if (ids === undefined) return [];
  return [...new Set(ids.flatMap((id) => synonyms.get(id)!))].filter((other) => other !== word);
}
