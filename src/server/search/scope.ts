// Decides which database's index a request names. An index belongs to one database, but Redis
// has indexes only in database 0, and serves them to the clients of every database. Such programs keep working:
//
// - A query for a name that the selected database lacks reaches the index of database 0.
// - FT.INFO and FT._LIST show the indexes of database 0 in a database that has none and is not pinned. Applications
//   use them to decide whether to create an index, and those on a pinned database have neighbours.
// - FT.ALTER reaches the indexes of database 0 from a database that has none.
// - The other writes never leave the selected database. Libraries drop a name before they first create it.
// - A user that may not run the command in database 0 sees none of its indexes.
import { READ, READ_WRITE } from "../../acl/pattern-set.ts";
import type { User } from "../../acl/users.ts";
import type { Client } from "../../commands/client.ts";
import type { CommandTable } from "../../commands/table.ts";
import type { PinnedDatabases } from "../../engine/keyspace/pinned-databases.ts";
import type { Catalogs } from "../../search/catalog.ts";
import { connectionOf } from "../connections/client.ts";

export class IndexScope {
  constructor(
    private readonly catalogs: Catalogs,
    private readonly pinned: PinnedDatabases,
    private readonly commands: CommandTable,
  ) {}

  /** Returns the database of the index for a query or a cursor. */
  ofQuery(
    client: Client,
    command: `ft.${"aggregate" | "aliaslist" | "cursor" | "explain" | "explaincli" | "hybrid" | "info" | "search" | "tagvals" | "syndump"}`,
    name: string,
  ): number {
    const { database } = client;
    const hasIndex = (each: number): boolean => this.catalogs.of(each).resolve(name) !== undefined;
    return database === 0 || (!hasIndex(database) && hasIndex(0) && this.#mayFallBack(client, command))
      ? 0
      : database;
  }

  /** Returns the database whose indexes the command shows. */
  ofDescription(client: Client, command: "ft._list" | "ft.info"): number {
    return this.pinned.isOn ? client.database : this.ofDefinition(client, command);
  }

  /** Returns database 0 in place of a database without indexes. */
  ofDefinition(client: Client, command: "ft._list" | "ft.alter" | "ft.info"): number {
    const { database } = client;
    return database === 0 || this.catalogs.count(database) > 0 || !this.#mayFallBack(client, command)
      ? database
      : 0;
  }

  /** The rules of a proxy's client count too. They must allow all keys, because only `user` limits the results. */
  #mayFallBack(client: Client, command: string): boolean {
    const { user, scriptUser } = connectionOf(client);
    const { id, command: row } = this.commands.named(command)!;
    const access = row.flags.includes("write") ? READ_WRITE : READ;
    const isAllowed = ({ rules }: User, needsAllKeys: boolean): boolean =>
      !rules.hasDatabaseRules ||
      rules.selectors.some(
        (selector) =>
          selector.allowsDatabase(0) &&
          selector.commands.allowed[id] === 1 &&
          (!needsAllKeys || (selector.commands.trusts(command) && selector.keys.includes("*", access))),
      );
    return (
      isAllowed(user, false) &&
      (scriptUser === undefined || scriptUser === user || isAllowed(scriptUser, true))
    );
  }
}
