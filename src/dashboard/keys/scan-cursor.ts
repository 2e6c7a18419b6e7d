// The position of a scan across masters. As text, it is a fingerprint of the masters' names, followed by each
// master's SCAN cursor in the order of the names. A finished master has an empty cursor.
import { OperatorError } from "../../client/errors.ts";
import { digest } from "../../io/hash.ts";
import type { NamedNode } from "./node-queries.ts";

/** The SCAN cursor of each unfinished master, by name. */
export type Positions = Map<string, string>;

const CURSOR = /^[\da-f]{8}(?:\.\d{0,20})+$/;

const namesOf = (masters: readonly NamedNode[]): string[] => masters.map(({ name }) => name).toSorted();

const fingerprintOf = (names: readonly string[]): string => digest("sha1", names.join("\n")).slice(0, 8);

/** Returns undefined if all masters are finished. */
export function formatCursor(masters: readonly NamedNode[], positions: Positions): string | undefined {
  if (positions.size === 0) return undefined;
  const names = namesOf(masters);
  return [fingerprintOf(names), ...names.map((name) => positions.get(name) ?? "")].join(".");
}

/** Rejects the cursor of other masters, because a SCAN cursor is valid only on the node that returned it. */
export function parseCursor(masters: readonly NamedNode[], cursor: string | undefined): Positions {
  const names = namesOf(masters);
  if (cursor === undefined) return new Map(names.map((name) => [name, "0"]));
  const [fingerprint, ...cursors] = cursor.split(".");
  const isWellFormed = CURSOR.test(cursor) && cursors.every((each) => BigInt(each) < 2n ** 64n);
  if (isWellFormed && fingerprint !== fingerprintOf(names))
    throw new OperatorError("the masters have changed since the scan began; start the scan again");
  if (!isWellFormed || cursors.length !== names.length)
    throw new OperatorError("invalid cursor; start the scan again");
  return new Map(names.flatMap((name, i) => (cursors[i] ? [[name, cursors[i]]] : [])));
}
