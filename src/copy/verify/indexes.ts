// Compares the search indexes of the two sides by name, and by definition if both sides are stored data.
import { indexText } from "../../rdb/indexes/stored-index.ts";
import type { SourceIndexes } from "../source/indexes.ts";
import { copiedWords } from "../target/indexes.ts";
import type { IndexComparison, IndexDifference, Side, SideName } from "./model.ts";

/** The definitions by name. A live side has only the names. Undefined if the side denies FT._LIST. */
function indexesOf(
  { masters, indexNames }: Side,
  stored: SourceIndexes,
): Map<string, string | undefined> | undefined {
  if (masters !== undefined) return indexNames && new Map(indexNames.map((name) => [name, undefined]));
  return new Map(stored.definitions.map((one) => [one.name, JSON.stringify(copiedWords(one))]));
}

export function compareIndexes(
  sides: Record<SideName, Side>,
  stored: Record<SideName, SourceIndexes>,
): IndexComparison {
  if (!sides.A.selection.includesIndexes) return { differences: [], notes: [] };
  const notes = Object.entries(stored).flatMap(([side, { skipped }]) =>
    Array.from(skipped, (sentence) => `${side}: ${sentence}`),
  );
  const [a, b] = [indexesOf(sides.A, stored.A), indexesOf(sides.B, stored.B)];
  const names = [...new Set([...(a?.keys() ?? []), ...(b?.keys() ?? [])])].toSorted();
  if (names.length === 0) return { differences: [], notes };
  if (a === undefined || b === undefined)
    return {
      differences: [],
      notes: [...notes, "Search indexes are not compared: a server denies FT._LIST."],
    };
  const differences = names.flatMap((name): IndexDifference[] => {
    if (!a.has(name) || !b.has(name)) return [{ name, kind: a.has(name) ? "missing in B" : "missing in A" }];
    const [x, y] = [a.get(name), b.get(name)];
    return x === undefined || y === undefined || x === y ? [] : [{ name, kind: "definition" }];
  });
  if (sides.A.masters !== undefined || sides.B.masters !== undefined)
    notes.push("The search indexes of a running server are compared only by name.");
  // A successful copy may have left out these indexes: see `indexesLeftOut` and `TargetIndexes`.
  const hasRediSearch = (side: Side): boolean => side.isForeign === true && side.indexNames?.length !== 0;
  if (!stored.A.skipsUnsupported && !hasRediSearch(sides.A) && !hasRediSearch(sides.B))
    return { differences, notes };
  const sentences = differences.map(({ name, kind }) => `The ${indexText(name)} differs: ${kind}.`);
  return { differences: [], notes: [...notes, ...sentences] };
}
