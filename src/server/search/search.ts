// Runs the search commands. In a cluster, a request first goes to the module that asks the other nodes.
import type { Client, Search } from "../../commands/context.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Visibility } from "../../engine/search/model.ts";
import { monotonicMs, nowMs } from "../../io/clock.ts";
import { randomHex } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import { nameText } from "../../rdb/indexes/stored-index.ts";
import { lowerAscii } from "../../resp/ascii.ts";
import { LOADING, READ_ONLY_REPLICA, ReplyError, SYNTAX } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { parseCursorRequest } from "../../search/aggregate/plan/cursor.ts";
import { writeCursorReply } from "../../search/aggregate/reply.ts";
import type { Catalog } from "../../search/catalog.ts";
import { revisionOf } from "../../catalog/catalog.ts";
import { tombstoneOf } from "../../catalog/reconciliation.ts";
import { parseAlteration } from "../../search/definition/alteration.ts";
import { writeInfo } from "../../search/definition/info.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { parseDefinition } from "../../search/definition/parse.ts";
import { definitionWords } from "../../search/definition/words.ts";
import { checkPaths } from "../../search/documents/paths.ts";
import { parseSearch } from "../../search/query/parse.ts";
import { INDEX_EXISTS, noSuchIndex, UNKNOWN_INDEX } from "../../search/results/errors.ts";
import { writeResults } from "../../search/results/reply.ts";
import type { Conditions } from "../base/conditions.ts";
import type { NodeRole } from "../base/role.ts";
import { connectionOf } from "../connections/client.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { Pauses } from "../writes/pauses.ts";
import type { SearchAccess, SearchCommand } from "./access.ts";
import type { AggregationKind, Aggregations } from "./aggregations.ts";
import type { ClusterSearch } from "./cluster-link.ts";
import type { Cursors } from "./cursors.ts";
import { deferReply } from "./deferred-reply.ts";
import type { DocumentDeletions } from "./deletions.ts";
import { deadline, type Indexes } from "./indexes.ts";
import type { IndexMaintenance } from "./maintenance.ts";

/** FT.CREATE refuses more indexes, because every write is compared with the prefixes of each. */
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
const CANNOT_DELETE_AT_ONCE = new ReplyError(
  "ERR the documents cannot be deleted at once; run FT.DROPINDEX outside a transaction or a script",
);

interface ParsedQuery {
  readonly limitMs: number;
  /** Writes the reply, or throws a ReplyError. */
  readonly run: (reply: Reply, isOverdue: () => boolean) => void;
}

interface SearchParts {
  readonly access: SearchAccess;
  readonly aggregations: Aggregations;
  readonly blockedClients: BlockedClients;
  readonly catalog: Catalog;
  readonly conditions: Conditions;
  readonly cursors: Cursors;
  readonly deletions: DocumentDeletions;
  readonly indexes: Indexes;
  readonly log: Log;
  readonly maintenance: IndexMaintenance;
  readonly memory: Memory;
  readonly pauses: Pauses;
  readonly role: NodeRole;
  readonly scripting: { readonly busy: ReplyError | undefined };
}

export class NodeSearch implements Search {
  /** Upward link. */
  cluster: ClusterSearch | undefined;

  constructor(private readonly parts: SearchParts) {}

  names(): string[] {
    return this.parts.catalog.definitions().map(({ name }) => name);
  }

  definitionFor(client: Client, name: string): readonly string[] | undefined {
    const definition = this.#definition(name);
    for (const command of ["ft.info", "ft.dropindex"] as const)
      try {
        this.#visibility(client, command, definition);
        return definitionWords(definition);
      } catch (error) {
        if (!(error instanceof ReplyError)) throw error;
      }
    return undefined;
  }

  create(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster?.create(connectionOf(client), words) === true) return;
    const { catalog, indexes } = this.parts;
    this.#requireOwnCatalog(client);
    const name = words[0]!;
    if (catalog.get(name)?.definition !== undefined) throw INDEX_EXISTS;
    const definition = this.parseCreate(client, words);
    // When a solo node joins a cluster, its definition must not replace the cluster's index of that name.
    const version = catalog.nextVersion(name, this.cluster?.isSolo === true ? 0 : nowMs(), randomHex(8));
    catalog.put({ name, version, definition }, "local");
    indexes.prepare(name, undefined);
    reply.ok();
  }

  /** Returns the definition, if the client may create it. Otherwise throws a ReplyError. */
  parseCreate(client: Client, words: readonly string[]): IndexDefinition {
    const definition = parseDefinition(words);
    checkPaths(this.parts.memory, definition);
    const { keyPatterns } = this.#visibility(client, "ft.create", definition);
    if (definition.idleSeconds !== undefined && keyPatterns !== undefined) throw TEMPORARY_DENIED;
    if (this.names().length >= MAX_INDEXES)
      throw new ReplyError(`Maximum number of indexes (${MAX_INDEXES}) reached`);
    return definition;
  }

  alter(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster?.alter(connectionOf(client), words) === true) return;
    const { catalog, indexes } = this.parts;
    this.#requireOwnCatalog(client);
    const name = words[0]!;
    const definition = this.parseAlter(client, this.#definition(name), words);
    catalog.put({ name, version: revisionOf(catalog.get(name)!.version, randomHex(8)), definition }, "local");
    indexes.prepare(name, undefined);
    reply.ok();
  }

  /** Returns the definition with the new fields, if the client may add them. Otherwise throws a ReplyError. */
  parseAlter(client: Client, definition: IndexDefinition, words: readonly string[]): IndexDefinition {
    // A new field removes the documents whose values do not fit it, for all users.
    if (this.#visibility(client, "ft.alter", definition).keyPatterns !== undefined) throw ALTER_DENIED;
    const altered = parseAlteration(definition, words.slice(1));
    checkPaths(this.parts.memory, altered);
    return altered;
  }

  drop(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster?.drop(connectionOf(client), words) === true) return;
    const { blockedClients, catalog, deletions, indexes } = this.parts;
    this.#requireOwnCatalog(client);
    const definition = catalog.get(words[0]!)?.definition;
    if (definition === undefined) throw UNKNOWN_INDEX;
    const visibility = this.parseDrop(client, definition, words);
    let steps = 0;
    const mustStop = client.cannotBlock
      ? deadline(indexes.timeLimitMs())
      : () => ++steps > ATOMIC_DELETION_STEPS;
    const documents = visibility === undefined ? [] : deletions.list(definition, visibility, mustStop);
    if (documents === undefined && client.cannotBlock) throw CANNOT_DELETE_AT_ONCE;
    if (this.cluster?.hasPeers === true) catalog.put(tombstoneOf(catalog.get(definition.name)!), "local");
    else catalog.forget(definition.name, "local");
    if (documents !== undefined) {
      deletions.delete(documents);
      return reply.ok();
    }
    const answer = deferReply(blockedClients, connectionOf(client), 0, undefined);
    deletions.start(definition, visibility!, (error) =>
      answer((later) => {
        if (error !== undefined) throw error;
        later.ok();
      }),
    );
  }

  /** Returns the documents that FT.DROPINDEX deletes, or undefined for none. Throws a ReplyError. */
  parseDrop(client: Client, definition: IndexDefinition, words: readonly string[]): Visibility | undefined {
    const option = words[1] === undefined ? undefined : lowerAscii(words[1]);
    if (option === "_forcekeepdocs") return undefined;
    if (option !== undefined && option !== "dd") throw new ReplyError("Unknown argument");
    if (option === undefined && definition.idleSeconds === undefined) return undefined;
    return this.#visibility(client, "ft.dropindex", definition);
  }

  info(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster?.info(connectionOf(client), words) === true) return;
    const definition = this.#definition(words[0]!);
    const visibility = this.#visibility(client, "ft.info", definition);
    writeInfo(reply, definition, this.parts.indexes.stats(definition.name, visibility));
  }

  search(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster?.query(connectionOf(client), "search", words) === true) return;
    const { indexes } = this.parts;
    this.#whenReady(client, words[0]!, reply, (definition) => {
      const visibility = this.#visibility(client, "ft.search", definition);
      const request = parseSearch(definition, words.slice(1));
      return {
        limitMs: indexes.timeLimitMs(request, visibility),
        run: (out, isOverdue) =>
          writeResults(out, request, indexes.search(definition.name, request, visibility, isOverdue)),
      };
    });
  }

  aggregate(client: Client, kind: AggregationKind, words: readonly string[], reply: Reply): void {
    if (this.cluster?.query(connectionOf(client), kind, words) === true) return;
    const { aggregations, indexes } = this.parts;
    const startedAtMs = monotonicMs();
    this.#whenReady(client, words[0]!, reply, (definition) => {
      const request = aggregations.parse(client.user, kind, definition, words.slice(1));
      const { plan, visibility } = request;
      return {
        limitMs: indexes.timeLimitMs(plan, visibility),
        run: (out, isOverdue) => {
          const part = aggregations.part(definition.name, plan, visibility, isOverdue);
          aggregations.reply(out, request, [part], startedAtMs, isOverdue);
        },
      };
    });
  }

  cursor(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster?.cursor(connectionOf(client), words) === true) return;
    const request = parseCursorRequest(words);
    writeCursorReply(reply, request, this.parts.cursors.run(client.user, request));
  }

  /** Runs a query at once, or blocks the client until the index is ready. `parse` may throw a ReplyError. */
  #whenReady(
    client: Client,
    name: string,
    reply: Reply,
    parse: (definition: IndexDefinition) => ParsedQuery,
  ): void {
    const { blockedClients, conditions, indexes, scripting } = this.parts;
    const { limitMs, run } = parse(this.#definition(name));
    const isOverdue = deadline(limitMs);
    if (indexes.prepare(name, undefined, client.cannotBlock ? isOverdue : undefined) || client.cannotBlock)
      return run(reply, isOverdue);

    const write = (later: Reply): void => {
      if (scripting.busy !== undefined) throw scripting.busy;
      if (conditions.isLoading) throw LOADING; // a full sync has emptied the catalog
      // The index and the user's rules may have changed while the client waited.
      const current = parse(this.#definition(name));
      current.run(later, deadline(current.limitMs));
    };
    const cancel = indexes.whenReady(name, () => answer(write));
    const answer = deferReply(blockedClients, connectionOf(client), limitMs, write, cancel);
  }

  serve(client: Client, words: readonly string[], reply: Reply): void {
    if (this.cluster === undefined) throw SYNTAX;
    this.cluster.serve(connectionOf(client), words, reply);
  }

  #definition(name: string): IndexDefinition {
    const definition = this.parts.catalog.get(name)?.definition;
    if (definition === undefined) throw noSuchIndex(name);
    return definition;
  }

  #visibility(client: Client, command: SearchCommand, definition: IndexDefinition): Visibility {
    const isReplayed = client.kind === "master";
    const keyPatterns = isReplayed ? undefined : this.parts.access.patterns(client.user, command, definition);
    return { slots: undefined, keyPatterns };
  }

  /** Throws for a client of a writable replica, whose catalog must stay that of its master. */
  #requireOwnCatalog(client: Client): void {
    if (this.parts.role.isReplica && client.kind !== "master") throw READ_ONLY_REPLICA;
  }

  /** Call before database 0 is flushed. A replica and the AOF loader repeat the flush, so nothing is logged. */
  beforeFlush(): void {
    this.parts.deletions.onFlush();
    this.cluster?.beforeFlush();
    for (const name of this.names()) this.parts.catalog.forget(name, "replayed");
  }

  /** The periodic task. Closes idle cursors, and drops the TEMPORARY indexes that are idle, with their documents. */
  tick(): void {
    const { catalog, cursors, deletions, log, maintenance, pauses } = this.parts;
    cursors.closeIdle();
    for (const index of maintenance.all()) {
      const { definition } = index;
      if (definition.idleSeconds === undefined) continue;
      // A replica does not see the searches on its master, and searches may be waiting for an index that is being built.
      if (!pauses.allowsLocalDeletions || (!index.unready.isEmpty && !index.isOutOfMemory)) {
        index.usedAtMs = undefined;
        continue;
      }
      index.usedAtMs ??= monotonicMs();
      if (!index.isIdle || this.cluster?.expire(definition) === true) continue;
      log.warn(`Dropping the idle TEMPORARY index ${nameText(definition.name)} and its documents`);
      catalog.forget(definition.name, "local");
      deletions.start(definition, { slots: undefined, keyPatterns: undefined }, (error) => {
        if (error !== undefined) log.warn(error.message);
      });
    }
  }
}
