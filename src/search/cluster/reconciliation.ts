// The rules by which the catalogs of a cluster's masters converge: the greatest version of each name wins.
import { type Catalog, type CatalogEntry, supersedes } from "../catalog.ts";

/** A node that returns after this many other indexes were dropped can bring a dropped index back. */
export const MAX_TOMBSTONES = 1024;

const isTombstone = ({ definition }: CatalogEntry): boolean => definition === undefined;

export const tombstoneOf = (entry: CatalogEntry): CatalogEntry => ({ ...entry, definition: undefined });

/** Returns the entry that wins among entries of one name. */
export const newestOf = (entries: readonly CatalogEntry[]): CatalogEntry | undefined =>
  entries.reduce<CatalogEntry | undefined>((best, each) => (supersedes(each, best) ? each : best), undefined);

/**
 * Returns a text that is equal for catalogs with the same definitions. It omits the tombstones, so that nodes need not
 * agree on the tombstones that they forget.
 */
export const summaryOf = (catalog: Catalog): string =>
  catalog
    .entries()
    .filter((entry) => !isTombstone(entry))
    .map(({ name, version }) => JSON.stringify([name, version.counter, version.origin]))
    .toSorted()
    .join();

/**
 * Stores the entries that are newer than the catalog's. Call it on a master, in an execution frame.
 * @param keepsDefinitions true if only a tombstone may replace a definition
 */
export function adoptEntries(
  catalog: Catalog,
  entries: readonly CatalogEntry[],
  keepsDefinitions = false,
): void {
  let room = MAX_TOMBSTONES - catalog.entries().filter(isTombstone).length;
  for (const entry of entries) {
    const known = catalog.get(entry.name);
    // A peer's old tombstones must not displace recent ones.
    if (known === undefined && isTombstone(entry) && room-- <= 0) continue;
    if (keepsDefinitions && known?.definition !== undefined && !isTombstone(entry)) continue;
    if (supersedes(entry, known)) catalog.put(entry, "local");
  }
}

/** Forgets the oldest tombstones above the limit. Call it on a master, in an execution frame. */
export function pruneTombstones(catalog: Catalog): void {
  for (const { name } of catalog.entries().filter(isTombstone).slice(0, -MAX_TOMBSTONES))
    catalog.forget(name, "local");
}

/** Returns the entries of the catalog that a peer with the entries `theirs` lacks. */
export function entriesNewerThan(catalog: Catalog, theirs: readonly CatalogEntry[]): CatalogEntry[] {
  const byName = new Map(theirs.map((entry) => [entry.name, entry]));
  return catalog.entries().filter((entry) => supersedes(entry, byName.get(entry.name)));
}
