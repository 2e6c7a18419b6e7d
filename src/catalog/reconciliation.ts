// The rules by which the catalogs of a cluster's nodes converge: the greatest version of each name wins.
import { type Entry, supersedes, type VersionedCatalog } from "./catalog.ts";

/** A node that returns after this many other indexes were dropped can bring a dropped index back. */
export const MAX_TOMBSTONES = 1024;

const isTombstone = ({ definition }: Entry): boolean => definition === undefined;

export const tombstoneOf = <D>(entry: Entry<D>): Entry<D> => ({ ...entry, definition: undefined });

/** Returns the entry that wins among entries of one name. */
export const newestOf = <D>(entries: readonly Entry<D>[]): Entry<D> | undefined =>
  entries.reduce<Entry<D> | undefined>((best, each) => (supersedes(each, best) ? each : best), undefined);

/**
 * Returns a text that is equal for catalogs with the same definitions. It omits the tombstones, so that nodes need not
 * agree on the tombstones that they forget.
 */
export const summaryOf = (entries: readonly Entry[]): string =>
  entries
    .filter((entry) => !isTombstone(entry))
    .map(({ name, version }) => JSON.stringify([name, version.counter, version.origin]))
    .toSorted()
    .join();

/**
 * Stores the entries that are newer than the catalog's.
 * @param keepsDefinitions true if only a tombstone may replace a definition
 */
export function adoptEntries<D>(
  catalog: VersionedCatalog<D>,
  entries: readonly Entry<D>[],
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

/** Forgets the oldest tombstones above the limit. */
export function pruneTombstones<D>(catalog: VersionedCatalog<D>): void {
  for (const { name } of catalog.entries().filter(isTombstone).slice(0, -MAX_TOMBSTONES))
    catalog.forget(name, "local");
}

/** Returns the entries of the catalog that a peer with the entries `theirs` lacks. */
export function entriesNewerThan<D>(catalog: VersionedCatalog<D>, theirs: readonly Entry<D>[]): Entry<D>[] {
  const byName = new Map(theirs.map((entry) => [entry.name, entry]));
  return catalog.entries().filter((entry) => supersedes(entry, byName.get(entry.name)));
}
