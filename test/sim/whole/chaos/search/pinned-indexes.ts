// The search indexes of the pinned databases that are in use from the start. They have the name of database 0's index.
import { type Cluster, untilSolved } from "../../cluster.ts";
import { Router } from "../../router.ts";
import type { Server } from "../../server.ts";
import type { TagHistory } from "../history.ts";
import { DOCUMENT_PREFIX, type Indexes, PERMANENT } from "./indexes.ts";

const MAX_DOCUMENTS = 10_000;

/** Reads the catalogs, because a node redirects FT._LIST and hides its staging databases. */
const indexedDatabasesOf = ({ node }: Server): number[] =>
  node?.layers.base.catalogs.databases.filter((database) => database > 0) ?? [];

export class PinnedIndexes {
  readonly #histories: readonly TagHistory[];

  constructor(
    private readonly cluster: Cluster,
    histories: readonly TagHistory[],
  ) {
    this.#histories = histories.filter(({ isPinned, usedFromMs }) => isPinned && usedFromMs === 0);
  }

  /** Resolves when the replicas have the indexes too. The cluster must be healthy. */
  async create(indexes: Indexes): Promise<void> {
    const router = new Router(this.cluster);
    for (const { slot, database } of this.#histories)
      await untilSolved(this.cluster.sim, 10_000, async () => {
        const reply = await router.send(slot, [indexes.creation(PERMANENT)], database);
        return reply === "OK" ? undefined : `FT.CREATE in database ${database} gets ${reply}`;
      });
    router.close();
    await untilSolved(this.cluster.sim, 10_000, () => this.problem());
  }

  /** Only the owner's shard may have an index, which must find exactly the documents. The cluster must be healthy and idle. */
  async problem(): Promise<string | undefined> {
    const { cluster } = this;
    const shards = new Map<number, readonly Server[]>();
    for (const { slot, database, isDurable } of this.#histories) {
      const owner = await cluster.ownerOf(slot);
      if (owner === undefined) return `slot ${slot} does not have exactly one owner`;
      if (indexedDatabasesOf(owner).includes(database)) shards.set(database, cluster.shardOf(owner));
      else if (isDurable) return `the index of database ${database} is lost`;
    }
    for (const server of cluster.servers) {
      const foreign = indexedDatabasesOf(server).find((database) => !shards.get(database)?.includes(server));
      if (foreign !== undefined) return `${server.name} has an index of database ${foreign}`;
    }
    const searches = [...shards].flatMap(([database, shard]) =>
      shard.map((each) => searchProblem(each, database)),
    );
    return (await Promise.all(searches)).find((problem) => problem !== undefined);
  }
}

async function searchProblem(server: Server, database: number): Promise<string | undefined> {
  const connection = server.connect();
  const [keys, found] = (
    await connection.pipeline([
      ["READONLY"],
      ["SELECT", database],
      ["KEYS", `${DOCUMENT_PREFIX}*`],
      ["FT.SEARCH", PERMANENT, "*", "NOCONTENT", "LIMIT", 0, MAX_DOCUMENTS],
    ])
  ).slice(2);
  connection.close();
  const isExact =
    Array.isArray(keys) &&
    Array.isArray(found) &&
    String(keys.toSorted()) === String(found.slice(1).toSorted());
  return isExact
    ? undefined
    : `a search of database ${database} on ${server.name} gets ${found}, but the documents are ${keys}`;
}
