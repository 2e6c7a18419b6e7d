// The interface through which command handlers flush and swap whole databases.

/** Operations on whole databases, used by FLUSHDB, FLUSHALL and SWAPDB. */
export interface Databases {
  /**
   * Deletes all keys of one database, or of all databases if none is given. Returns the number of changes,
   * which is at least 1.
   */
  flush(database?: number): number;
  /** Swaps the contents of two databases. */
  swap(a: number, b: number): void;
}
