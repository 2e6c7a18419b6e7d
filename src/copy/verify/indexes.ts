// Compares the search indexes of the two sides by name, aliases and synonyms, and by definition if both sides are stored data.
import { aliasesIn, definitionWords, synonymClausesIn } from "../../search/definition/words.ts";
import { indexId, type IndexName, namesText } from "../index-names.ts";
import { type CopiedIndex, copiedText, type SourceIndexes } from "../source/indexes.ts";
import type { IndexComparison, IndexDifference, Side, SideName } from "./model.ts";

interface ComparedIndex extends IndexName {
  /** The definition. A live side has only the names. */
  readonly text?: string;
  /** The stored words after the name. Undefined for a live side that lists no definitions. */
  readonly options: readonly string[] | undefined;
}

/** Returns the indexes by `indexId`, or undefined if the side denies FT._LIST. */
function indexesOf(
  { masters, indexNames }: Side,
  stored: SourceIndexes,
): Map<string, ComparedIndex> | undefined {
  const copied = (index: CopiedIndex): ComparedIndex => ({
    ...index,
    options: definitionWords(index.definition).slice(1),
    text: copiedText(index),
  });
  const indexes = masters === undefined ? stored.copied().map(copied) : indexNames;
  return indexes && new Map(indexes.map((index) => [indexId(index), index]));
}

export function compareIndexes(
  sides: Record<SideName, Side>,
  stored: Record<SideName, SourceIndexes>,
): IndexComparison {
  const [a, b] = [indexesOf(sides.A, stored.A), indexesOf(sides.B, stored.B)];
  const notes = Object.entries(stored).flatMap(([side, { skipped }]) =>
    Array.from(skipped, (sentence) => `${side}: ${sentence}`),
  );
  const all = new Map([...(a ?? []), ...(b ?? [])].toSorted(([x], [y]) => (x < y ? -1 : 1)));
  if (all.size === 0) return { differences: [], notes };
  if (a === undefined || b === undefined)
    return {
      differences: [],
      notes: [...notes, "Search indexes are not compared: a server denies FT._LIST."],
    };
  const differences = [...all].flatMap(([id, { database, name }]): IndexDifference[] => {
    if (!a.has(id) || !b.has(id))
      return [{ database, name, kind: a.has(id) ? "missing in B" : "missing in A" }];
    const [ours, theirs] = [a.get(id)!.options, b.get(id)!.options];
    const differsIn = (part: (words: readonly string[]) => string[]): boolean =>
      ours !== undefined &&
      theirs !== undefined &&
      JSON.stringify(part(ours)) !== JSON.stringify(part(theirs));
    if (differsIn(aliasesIn)) return [{ database, name, kind: "aliases" }];
    if (differsIn(synonymClausesIn)) return [{ database, name, kind: "synonyms" }];
    const [x, y] = [a.get(id)!.text, b.get(id)!.text];
    return x === undefined || y === undefined || x === y ? [] : [{ database, name, kind: "definition" }];
  });
  if ([...a.values(), ...b.values()].some(({ options }) => options === undefined))
    notes.push(
      "The search indexes of a running server are compared only by name. On slotmesh, allow +ft.info to compare their aliases and synonyms.",
    );
  else if (sides.A.masters !== undefined || sides.B.masters !== undefined)
    notes.push("The search indexes of a running server are compared only by name, aliases and synonyms.");
  // A successful copy may have left out these indexes: see `indexesLeftOut` and `TargetIndexes`.
  const hasRediSearch = (side: Side): boolean => side.isForeign === true && side.indexNames?.length !== 0;
  const excusesAll = stored.A.skipsUnsupported || hasRediSearch(sides.A) || hasRediSearch(sides.B);
  const isExcused = ({ database }: IndexName): boolean =>
    excusesAll || (database > 0 && sides.B.indexesAnyDatabase === false);
  const sentences = differences
    .filter(isExcused)
    .map((index) => `The ${namesText(index)} differs: ${index.kind}.`);
  return { differences: differences.filter((index) => !isExcused(index)), notes: [...notes, ...sentences] };
}
