// The interface through which the search commands of one node reach the whole cluster. Apart from cursors,
// it concerns only the indexes of database 0.
import type { Reply } from "../../resp/reply.ts";
import type { AliasCommand } from "../../search/aliases.ts";
import type { Catalog } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { AggregationKind } from "./aggregations.ts";
import type { Profile } from "./profile.ts";

/**
 * Returns true if it has blocked the client, and false if this node must act alone. May throw a
 * ReplyError. `words` start with the name of the index, which this node may lack.
 */
type Request = (client: ClientConnection, words: readonly string[]) => boolean;

/** A change of existing definitions. */
export interface Revision {
  readonly command: AliasCommand | "ft.alter" | "ft.synupdate";
  /** The indexes and aliases that the command names. */
  readonly names: readonly string[];
  /** Returns the changed definitions, at least one, and leaves the catalog as it is. Throws a ReplyError. */
  readonly changesIn: (catalog: Catalog) => readonly IndexDefinition[];
}

export interface ClusterSearch {
  revise(client: ClientConnection, revision: Revision): boolean;
  /** `write` receives a catalog with the newest entries that concern the name. It may throw a ReplyError. */
  describe(client: ClientConnection, name: string, write: (reply: Reply, catalog: Catalog) => void): boolean;
  readonly create: Request;
  readonly drop: Request;
  readonly info: Request;
  query(
    client: ClientConnection,
    kind: "search" | "tagvals" | AggregationKind,
    words: readonly string[],
    profile?: Profile,
  ): boolean;
  /** `words` are the arguments of FT.CURSOR. */
  cursor(client: ClientConnection, database: number, words: readonly string[]): boolean;
  /** Called on a master while a TEMPORARY index is idle there. Returns false if this node must drop it alone. */
  expire(definition: IndexDefinition): boolean;
  /** Called before a flush of database 0 removes the definitions from this node's catalog. */
  beforeFlush(): void;
  /** Serves REPLCONF SEARCH, another node's request. */
  serve(client: ClientConnection, words: readonly string[], reply: Reply): void;
  /** True until the node joins a cluster or gets a slot. */
  readonly isSolo: boolean;
  /** True if the node knows another node, which could bring back a definition that leaves no tombstone. */
  readonly hasPeers: boolean;
}
