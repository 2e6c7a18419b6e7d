// Runs the search commands that create, change, describe and drop indexes. In a cluster, a request for an index of
// database 0 first goes to the module that asks the other nodes. The owner of a pinned database answers alone.
import { lowerAscii } from "../../base/ascii.ts";
import { tombstoneOf } from "../../catalog/reconciliation.ts";
import type { Client } from "../../commands/client.ts";
import type { Search } from "../../commands/search-indexes.ts";
import { stageOf } from "../../engine/keyspace/staging.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Visibility } from "../../engine/search/model.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import { nameText } from "../../rdb/indexes/stored-index.ts";
import { NOT_IN_STREAM, READ_ONLY_REPLICA, ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { type AliasCommand, aliasChanges } from "../../search/aliases.ts";
import type { Catalog } from "../../search/catalog.ts";
import { parseAlteration, parseSynonymUpdate } from "../../search/definition/alteration.ts";
import { writeAliases, writeInfo, writeSynonyms } from "../../search/definition/info.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { parseDefinition } from "../../search/definition/parse.ts";
import { definitionWords } from "../../search/definition/words.ts";
import { checkPaths } from "../../search/documents/paths.ts";
import { DocumentRules } from "../../search/documents/rules.ts";
import {
  INDEX_EXISTS,
  indexNotFound,
  indexOfDatabaseZero,
  UNKNOWN_INDEX,
} from "../../search/results/errors.ts";
import type { NodeRole } from "../base/role.ts";
import { connectionOf } from "../connections/client.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { SearchCommand } from "./access.ts";
import type { ClusterSearch, Revision } from "./cluster-link.ts";
import { deferReply } from "./deferred-reply.ts";
import type { DocumentDeletions } from "./deletions.ts";
import { deadline } from "./indexes.ts";
import type { IndexMaintenance } from "./maintenance.ts";
import { NodeQueries, type QueryParts } from "./queries.ts";

/** FT.CREATE refuses more indexes in a database, because every write is compared with the prefixes of each. */
const MAX_INDEXES = 1000;
/** A DD that needs at most this many steps is atomic. */
const ATOMIC_DELETION_STEPS = 32;

const TEMPORARY_DENIED = new ReplyError(
  "NOPERM a TEMPORARY index deletes its documents, so it needs DEL or FT.DROPINDEX, " +
    "and read and write access to all keys with its prefixes",
);
const ALTER_DENIED = new ReplyError(
  "NOPERM FT.ALTER needs read and write access to all keys with the prefixes of the index, " +
    "and for a TEMPORARY index also DEL or FT.DROPINDEX",
);
const revisionDenied = (command: string): ReplyError =>
  new ReplyError(
    `NOPERM ${command.toUpperCase()} needs read and write access to all keys with the prefixes of each index that it changes`,
  );
const MAY_HAVE_SKIPPED = new ReplyError(
  "ERR DD would also delete the keys that SKIPINITIALSCAN has skipped; drop the index without DD",
);
const CANNOT_DELETE_AT_ONCE = new ReplyError(
  "ERR the documents cannot be deleted at once; run FT.DROPINDEX outside a transaction or a script",
);

interface SearchParts extends QueryParts {
  readonly deletions: DocumentDeletions;
  readonly log: Log;
  readonly maintenance: IndexMaintenance;
  readonly memory: Memory;
  readonly pauses: Pauses;
  readonly role: NodeRole;
}

export class NodeSearch implements Search {
  /** Upward link. */
  cluster: ClusterSearch | undefined;
  readonly queries: NodeQueries;

  constructor(private readonly parts: SearchParts) {
    this.queries = new NodeQueries(parts, () => this.cluster);
  }

  names(client: Client, isOwn: boolean): { database: number; names: string[] } {
    const database = isOwn ? client.database : this.parts.scope.ofDescription(client, "ft._list");
    return {
      database,
      names: this.parts.catalogs
        .of(database)
        .definitions()
        .map(({ name }) => name),
    };
  }

  definitionFor(client: Client, database: number, name: string): readonly string[] | undefined {
    const definition = this.#definition(database, name);
    for (const command of ["ft.info", "ft.dropindex"] as const)
      try {
        this.parts.access.visibility(client, command, definition, database);
        return definitionWords(definition);
      } catch (error) {
        if (!(error instanceof ReplyError)) throw error;
      }
    return undefined;
  }

  requireIndex(client: Client, name: string): void {
    this.#definition(client.database, name);
  }

  create(client: Client, words: readonly string[], reply: Reply): void {
    if (this.#clusterOf(client.database)?.create(connectionOf(client), words) === true) return;
    const catalog = this.#writableCatalog(client);
    const name = words[0]!;
    if (catalog.resolve(name) !== undefined) throw INDEX_EXISTS;
    const definition = this.parseCreate(client, words);
    // When a solo node joins a cluster, its definition must not replace the cluster's index of that name.
    const version = catalog.nextVersion(name, this.cluster?.isSolo === true ? 0 : nowMs(), randomHex(8));
    catalog.put({ name, version, definition }, "local");
    if (definition.skipsInitialScan && client.kind !== "master")
      this.parts.maintenance.skipScan(name, client.database);
    this.parts.indexes.of(client.database).prepare(name, undefined);
    reply.ok();
  }

  /** Returns the definition, if the client may create it. Otherwise throws a ReplyError. */
  parseCreate(client: Client, words: readonly string[]): IndexDefinition {
    const definition = parseDefinition(words);
    if (definition.aliases.length > 0) throw new ReplyError("Unknown argument `ALIASES`: use FT.ALIASADD");
    if (definition.synonyms.size > 0) throw new ReplyError("Unknown argument `SYNONYMS`: use FT.SYNUPDATE");
    DocumentRules.check(definition);
    checkPaths(this.parts.memory, definition);
    const { keyPatterns } = this.parts.access.visibility(client, "ft.create", definition);
    if (definition.idleSeconds !== undefined && keyPatterns !== undefined) throw TEMPORARY_DENIED;
    if (this.parts.catalogs.count(client.database) >= MAX_INDEXES)
      throw new ReplyError(`Maximum number of indexes (${MAX_INDEXES}) reached`);
    return definition;
  }

  alter(client: Client, [name = "", ...words]: readonly string[], reply: Reply): void {
    const database = this.parts.scope.ofDefinition(client, "ft.alter");
    const changesIn = (catalog: Catalog): IndexDefinition[] => {
      const definition = catalog.definitionOf(name);
      // A new field removes the documents whose values do not fit it, for all users.
      if (this.parts.access.visibility(client, "ft.alter", definition, database).keyPatterns !== undefined)
        throw ALTER_DENIED;
      const altered = parseAlteration(definition, words);
      checkPaths(this.parts.memory, altered);
      return [altered];
    };
    this.#revise(client, database, { command: "ft.alter", names: [name], changesIn }, reply);
  }

  alias(client: Client, command: AliasCommand, names: readonly string[], reply: Reply): void {
    const changesIn = (catalog: Catalog): IndexDefinition[] => {
      const changes = aliasChanges(catalog, command, names);
      for (const each of changes) this.#requireAllKeys(client, command, { ...each, aliases: [names[0]!] });
      return changes;
    };
    this.#revise(client, client.database, { command, names, changesIn }, reply);
  }

  updateSynonyms(client: Client, [name = "", ...words]: readonly string[], reply: Reply): void {
    const changesIn = (catalog: Catalog): IndexDefinition[] => {
      const definition = catalog.definitionOf(name);
      this.#requireAllKeys(client, "ft.synupdate", definition);
      return [parseSynonymUpdate(definition, words)];
    };
    this.#revise(client, client.database, { command: "ft.synupdate", names: [name], changesIn }, reply);
  }

  /** Aliases and synonyms change the results of all users. */
  #requireAllKeys(client: Client, command: SearchCommand, definition: IndexDefinition): void {
    if (this.parts.access.visibility(client, command, definition).keyPatterns !== undefined)
      throw revisionDenied(command);
  }

  #revise(client: Client, database: number, revision: Revision, reply: Reply): void {
    if (this.#clusterOf(database)?.revise(connectionOf(client), revision) === true) return;
    const catalog = this.#writableCatalog(client, database);
    const changes = revision.changesIn(catalog);
    const tieBreaker = randomHex(8);
    for (const definition of changes) catalog.put(catalog.revised(definition, tieBreaker), "local");
    if (revision.command === "ft.alter") this.parts.indexes.of(database).prepare(changes[0]!.name, undefined);
    reply.ok();
  }

  describe(client: Client, command: "ft.aliaslist" | "ft.syndump", name: string, reply: Reply): void {
    const database = this.parts.scope.ofQuery(client, command, name);
    const write = (out: Reply, catalog: Catalog): void => {
      const definition =
        command === "ft.syndump" ? catalog.definitionOf(name) : catalog.get(name)?.definition;
      if (definition === undefined) throw indexNotFound(name);
      this.parts.access.visibility(client, command, definition, database);
      (command === "ft.syndump" ? writeSynonyms : writeAliases)(out, definition);
    };
    if (this.#clusterOf(database)?.describe(connectionOf(client), name, write) !== true)
      write(reply, this.parts.catalogs.of(database));
  }

  drop(client: Client, words: readonly string[], reply: Reply): void {
    if (this.#clusterOf(client.database)?.drop(connectionOf(client), words) === true) return;
    const { blockedClients, deletions, indexes } = this.parts;
    const { database } = client;
    const catalog = this.#writableCatalog(client);
    const definition = catalog.resolve(words[0]!)?.definition;
    if (definition === undefined) throw UNKNOWN_INDEX;
    const visibility = this.parseDrop(client, definition, words);
    let steps = 0;
    const mustStop = client.cannotBlock
      ? deadline(indexes.timeLimitMs())
      : () => ++steps > ATOMIC_DELETION_STEPS;
    const documents =
      visibility === undefined ? [] : deletions.list(definition, visibility, mustStop, database);
    if (documents === undefined && client.cannotBlock) throw CANNOT_DELETE_AT_ONCE;
    if (this.#clusterOf(database)?.hasPeers === true)
      catalog.put(tombstoneOf(catalog.get(definition.name)!), "local");
    else catalog.forget(definition.name, "local");
    if (documents !== undefined) {
      deletions.delete(documents, database);
      return reply.ok();
    }
    const answer = deferReply(blockedClients, connectionOf(client), 0, undefined);
    const done = (error: ReplyError | undefined): void =>
      answer((later) => {
        if (error !== undefined) throw error;
        later.ok();
      });
    deletions.start(definition, visibility!, done, database);
  }

  /** Returns the documents that FT.DROPINDEX deletes, or undefined for none. Throws a ReplyError. */
  parseDrop(client: Client, definition: IndexDefinition, words: readonly string[]): Visibility | undefined {
    const option = words[1] === undefined ? undefined : lowerAscii(words[1]);
    if (option === "_forcekeepdocs") return undefined;
    if (option !== undefined && option !== "dd") throw new ReplyError("Unknown argument");
    if (option === undefined && definition.idleSeconds === undefined) return undefined;
    if (definition.skipsInitialScan) throw MAY_HAVE_SKIPPED;
    return this.parts.access.visibility(client, "ft.dropindex", definition);
  }

  info(client: Client, words: readonly string[], reply: Reply): void {
    const { scope } = this.parts;
    const database = scope.ofDescription(client, "ft.info");
    if (database !== 0 && scope.ofQuery(client, "ft.info", words[0]!) === 0)
      throw indexOfDatabaseZero(words[0]!);
    if (this.#clusterOf(database)?.info(connectionOf(client), words) === true) return;
    const definition = this.#definition(database, words[0]!);
    const visibility = this.parts.access.visibility(client, "ft.info", definition, database);
    writeInfo(reply, definition, this.parts.indexes.of(database).stats(definition.name, visibility));
  }

  serve(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster === undefined) throw SYNTAX;
    this.cluster.serve(connectionOf(client), words, reply);
  }

  #clusterOf(database: number): ClusterSearch | undefined {
    return database === 0 ? this.cluster : undefined;
  }

  #definition(database: number, name: string): IndexDefinition {
    return this.parts.catalogs.of(database).definitionOf(name);
  }

  /** Throws on a writable replica, which must keep its master's definitions. */
  #writableCatalog(client: Client, database = client.database): Catalog {
    if (this.parts.role.isReplica && client.kind !== "master") throw READ_ONLY_REPLICA;
    if (stageOf(client.database) !== 0) throw NOT_IN_STREAM; // a migration sends definitions as records
    return this.parts.catalogs.of(database);
  }

  /**
   * Call before a flush. A replica and the AOF loader repeat the flush, so nothing is logged.
   * @param flushed undefined for all databases
   */
  beforeFlush(flushed: number | undefined): void {
    const { catalogs, deletions } = this.parts;
    deletions.onFlush(flushed);
    this.#clusterOf(flushed ?? 0)?.beforeFlush();
    for (const database of flushed === undefined ? catalogs.databases : [flushed]) {
      const catalog = catalogs.of(database);
      for (const { name } of catalog.definitions()) catalog.forget(name, "replayed");
    }
  }

  /** The periodic task. Closes idle cursors, and drops the TEMPORARY indexes that are idle, with their documents. */
  tick(): void {
    const { catalogs, cursors, deletions, log, maintenance, pauses, router } = this.parts;
    cursors.closeIdle();
    for (const index of maintenance.all()) {
      const { database, definition } = index;
      if (definition.idleSeconds === undefined) continue;
      // A replica does not see the searches on its master, and searches may be waiting for an index that is being built.
      const isServed = !index.isStaged && (database === 0 || router.serves(database, 0));
      if (!isServed || !pauses.allowsLocalDeletions || (!index.unready.isEmpty && !index.isOutOfMemory)) {
        index.usedAtMs = undefined;
        continue;
      }
      index.usedAtMs ??= monotonicMs();
      if (!index.isIdle || this.#clusterOf(database)?.expire(definition) === true) continue;
      log.warn(`Dropping the idle TEMPORARY index ${nameText(definition.name)} and its documents`);
      catalogs.of(database).forget(definition.name, "local");
      const done = (error: ReplyError | undefined): void => error && log.warn(error.message);
      deletions.start(definition, { slots: undefined, keyPatterns: undefined }, done, database);
    }
  }
}
