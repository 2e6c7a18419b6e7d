// With `cluster-pinned-databases yes`, each database from 1 up belongs whole to one fixed slot.

/**
 * The slots of databases 1 to 15. If n masters own equal ranges, databases 1 to n are on n different masters, for
 * every n. Stored data depends on this table, so it must never change.
 */
export const PINNED_SLOTS: readonly number[] = [
  545, 8878, 12672, 4232, 14449, 6923, 10332, 2115, 15837, 5655, 11522, 3003, 7918, 13574, 4914,
];

const DATABASE_BY_SLOT: ReadonlyMap<number, number> = new Map(PINNED_SLOTS.map((slot, i) => [slot, i + 1]));

/** The field of INFO cluster with the highest pinned database. It is absent if the databases are not pinned. */
export const PINNED_DATABASES_FIELD = "cluster_pinned_databases";

/** Returns undefined for database 0, which is sharded by key, and for a number that is out of range. */
export function pinnedSlotOf(database: number): number | undefined {
  return database > 0 ? PINNED_SLOTS[database - 1] : undefined;
}

/** Returns the database that belongs to a slot, if there is one. */
export function pinnedDatabaseOf(slot: number): number | undefined {
  return DATABASE_BY_SLOT.get(slot);
}
