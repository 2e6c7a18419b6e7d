// The interface through which command handlers flush, swap and reload whole databases.

/** Which databases a node offers. */
export interface DatabaseScope {
  /** The `databases` directive. */
  readonly count: number;
  /** True on a standalone server and on a solo node. A cluster member has database 0 and any pinned databases. */
  hasAll: boolean;
  /**
   * True if a client, a data file or the replication stream may refer to a database other than 0. Set it
   * before any use of such a database.
   */
  hasUsedOthers: boolean;
}

/** Options of DEBUG RELOAD. */
export interface ReloadRequest {
  /** True to delete all keys before loading. Otherwise the file's keys are added to the existing ones. */
  readonly flushFirst: boolean;
  /** True if keys from the file may overwrite existing keys. */
  readonly overwriteKeys: boolean;
}

/** Operations on whole databases, used by FLUSHDB, FLUSHALL, SWAPDB and DEBUG RELOAD. */
export interface Databases {
  /**
   * Deletes all keys of one database, or of all databases if none is given. Returns the number of changes,
   * which is at least 1.
   */
  flush(database?: number): number;
  /** Deletes the keys of a slot in every database. Propagates the deletions as DEL, which every replica understands. */
  flushSlot(slot: number): void;
  /** Swaps the contents of two databases. */
  swap(a: number, b: number): void;
  /**
   * Loads the RDB file synchronously. On failure, logs the cause, leaves the dataset unchanged and returns
   * false.
   */
  reload(request: ReloadRequest): boolean;
}
