// Where a pinned database lives, as `status`, `doctor` and the dashboard's page show it.
import { count } from "../../base/numbers.ts";

/** Scripts depend on these key names. */
export interface DatabaseLocation {
  readonly database: number;
  readonly slot: number;
  readonly masterId: string;
  /** Undefined if the master does not answer, or lacks the directive. */
  readonly keys: number | undefined;
}

/** Such as `1 (20 keys)`, or only the number of an empty database. */
export const databaseText = (database: number, keys = 0): string =>
  keys === 0 ? String(database) : `${database} (${count(keys, "key")})`;

/** Returns one line for each master. */
export function locationLines(
  locations: readonly DatabaseLocation[],
  nameOf: (id: string) => string,
): string[] {
  return Array.from(new Set(locations.map(({ masterId }) => masterId)), (id) => {
    const own = locations.filter(({ masterId }) => masterId === id);
    const list = own.map(({ database, keys }) => databaseText(database, keys)).join(", ");
    return `databases on ${nameOf(id)}${own[0]!.keys === undefined ? " (unavailable)" : ""}: ${list}`;
  });
}
