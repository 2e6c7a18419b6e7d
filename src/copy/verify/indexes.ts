// Compares the search indexes of the two sides. A running Redis lists only their names.
import { aliasesIn, definitionWords, synonymClausesIn } from "../../search/definition/words.ts";
import { indexId, type IndexName, namesText } from "../index-names.ts";
import { type CopiedIndex, copiedText, SourceIndexes } from "../source/indexes.ts";
import { storedFormOf } from "../source/live/indexes.ts";
import type { IndexComparison, IndexDifference, Side, SideName } from "./model.ts";

const NAMES_ONLY =
  "The search indexes of a running server are compared only by name. On slotmesh, allow +ft.info to compare their definitions.";

interface ComparedIndex extends IndexName {
  /** The definition. Undefined for a live side that lists only the names. */
  readonly text?: string;
  /** The stored words after the name. Undefined like `text`. */
  readonly options: readonly string[] | undefined;
}

const compared = (index: CopiedIndex): ComparedIndex => ({
  ...index,
  options: definitionWords(index.definition).slice(1),
  text: copiedText(index),
});

/** Returns the indexes by `indexId`, or undefined if the side denies FT._LIST. */
function indexesOf(
  { masters, indexNames }: Side,
  stored: SourceIndexes,
): Map<string, ComparedIndex> | undefined {
  const byId = (indexes: readonly ComparedIndex[]): Map<string, ComparedIndex> =>
    new Map(indexes.map((index) => [indexId(index), index]));
  if (masters === undefined) return byId(stored.copied().map(compared));
  if (indexNames === undefined) return undefined;
  const listed = new SourceIndexes(true);
  listed.replace(storedFormOf(indexNames));
  return byId([...indexNames, ...listed.copied().map(compared)]);
}

export function compareIndexes(
  sides: Record<SideName, Side>,
  stored: Record<SideName, SourceIndexes>,
): IndexComparison {
  const [a, b] = [indexesOf(sides.A, stored.A), indexesOf(sides.B, stored.B)];
  const notes = Object.entries(stored).flatMap(([side, { skipped }]) =>
    Array.from(skipped, (sentence) => `${side}: ${sentence}`),
  );
  if (a === undefined || b === undefined)
    return { differences: [], notes, gaps: ["Search indexes are not compared: a server denies FT._LIST."] };
  const all = new Map([...a, ...b].toSorted(([x], [y]) => (x < y ? -1 : 1)));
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
  const isByName = [...a].some(
    ([id, { text }]) => b.has(id) && (text === undefined || b.get(id)!.text === undefined),
  );
  const gaps = isByName ? [NAMES_ONLY] : [];
  if (!stored.A.skipsUnsupported) return { differences, notes, gaps };
  // A copy with --skip-unsupported may have left out any index.
  const sentences = differences.map((index) => `The ${namesText(index)} differs: ${index.kind}.`);
  return { differences: [], notes: [...notes, ...sentences], gaps };
}
