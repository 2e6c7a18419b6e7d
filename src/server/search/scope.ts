// Decides which database's index a request names. An index belongs to one database, but Redis and earlier releases
// have indexes only in database 0, and serve them to the clients of every database. Such programs keep working:
//
// - A query for a name that the selected database lacks reaches the index of database 0.
// - FT.INFO and FT._LIST show the indexes of database 0 in a database that has none and is not pinned. Applications
//   use them to decide whether to create an index, and those on a pinned database have neighbours.
// - FT.CREATE, FT.ALTER and FT.DROPINDEX never leave the selected database.
import type { Client } from "../../commands/context.ts";
import type { PinnedDatabases } from "../../engine/keyspace/pinned-databases.ts";
import type { Catalogs } from "../../search/catalog.ts";

export class IndexScope {
  constructor(
    private readonly catalogs: Catalogs,
    private readonly pinned: PinnedDatabases,
  ) {}

  /** Returns the database of the index for a query or a cursor. */
  ofQuery({ database, user }: Client, name: string): number {
    const hasIndex = (each: number): boolean => this.catalogs.of(each).get(name)?.definition !== undefined;
    return database === 0 || (!hasIndex(database) && hasIndex(0) && user.canAccessDatabase(0)) ? 0 : database;
  }

  /** Returns the database whose indexes FT.INFO and FT._LIST show. */
  ofDescription({ database, user }: Client): number {
    const showsOwn = this.pinned.isOn || this.catalogs.count(database) > 0 || !user.canAccessDatabase(0);
    return showsOwn ? database : 0;
  }
}
