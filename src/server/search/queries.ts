// Runs the search commands that take a query. In a cluster, a query of database 0 first goes to the module that asks the
// other nodes. The owner of a pinned database answers alone.
import type { Client } from "../../commands/client.ts";
import type { ExplainCommand, QueryKind, SearchQueries } from "../../commands/search-indexes.ts";
import type { Scan } from "../../engine/search/model.ts";
import { monotonicMs } from "../../io/clock.ts";
import { LOADING, ReplyError } from "../../resp/errors.ts";
import type { Reply } from "../../resp/reply.ts";
import { parseCursorRequest } from "../../search/aggregate/plan/cursor.ts";
import { writeCursorReply } from "../../search/aggregate/reply.ts";
import type { Catalog, Catalogs } from "../../search/catalog.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { explain, linesOf } from "../../search/query/explanation.ts";
import { parseSearch } from "../../search/query/parse.ts";
import { DATABASE_LEAVING } from "../../search/results/errors.ts";
import { writeResults } from "../../search/results/reply.ts";
import { tagFieldOf, writeTags } from "../../search/results/tags.ts";
import type { Conditions } from "../base/conditions.ts";
import { connectionOf } from "../connections/client.ts";
import type { Router } from "../execution/router.ts";
import type { BlockedClients } from "../pubsub/blocked-clients.ts";
import type { SearchAccess } from "./access.ts";
import type { AggregationKind, Aggregations } from "./aggregations.ts";
import type { ClusterSearch } from "./cluster-link.ts";
import type { Cursors } from "./cursors.ts";
import { deferReply } from "./deferred-reply.ts";
import { deadline, type Indexes } from "./indexes.ts";
import { Profile } from "./profile.ts";
import type { IndexScope } from "./scope.ts";

interface ParsedQuery {
  readonly queries?: readonly Scan[];
  readonly limitMs: number;
  /** Writes the reply, or throws a ReplyError. */
  readonly run: (reply: Reply, isOverdue: () => boolean) => void;
}

function profiled(profile: Profile, parse: (definition: IndexDefinition) => ParsedQuery): typeof parse {
  return profile.parser((definition) => {
    const query = parse(definition);
    return { ...query, run: (reply, isOverdue) => profile.write(reply, (out) => query.run(out, isOverdue)) };
  });
}

export interface QueryParts {
  readonly access: SearchAccess;
  readonly aggregations: Aggregations;
  readonly blockedClients: BlockedClients;
  readonly catalogs: Catalogs;
  readonly conditions: Conditions;
  readonly cursors: Cursors;
  readonly indexes: Indexes;
  readonly router: Pick<Router, "serves">;
  readonly scope: IndexScope;
  readonly scripting: { readonly busy: ReplyError | undefined };
}

export class NodeQueries implements SearchQueries {
  /** @param cluster returns the module that asks the other nodes, in a cluster */
  constructor(
    private readonly parts: QueryParts,
    private readonly cluster: () => ClusterSearch | undefined,
  ) {}

  search(client: Client, words: readonly string[], reply: Reply, profile?: Profile): void {
    const database = this.parts.scope.ofQuery(client, "ft.search", words[0]!);
    if (this.#clusterOf(database)?.query(connectionOf(client), "search", words, profile) === true) return;
    const indexes = this.parts.indexes.of(database);
    this.#whenReady(client, database, words[0]!, reply, profile, (definition) => {
      const visibility = this.parts.access.visibility(client, "ft.search", definition, database);
      const request = parseSearch(definition, words.slice(1));
      return {
        queries: [request],
        limitMs: indexes.timeLimitMs(request, visibility),
        run: (out, isOverdue) =>
          writeResults(out, request, indexes.search(definition.name, request, visibility, isOverdue)),
      };
    });
  }

  aggregate(
    client: Client,
    kind: AggregationKind,
    words: readonly string[],
    reply: Reply,
    profile?: Profile,
  ): void {
    const { aggregations, indexes, scope } = this.parts;
    const database = scope.ofQuery(client, `ft.${kind}`, words[0]!);
    if (this.#clusterOf(database)?.query(connectionOf(client), kind, words, profile) === true) return;
    const startedAtMs = monotonicMs();
    this.#whenReady(client, database, words[0]!, reply, profile, (definition) => {
      const request = aggregations.parse(client.user, kind, definition, words.slice(1), database);
      const { plan, visibility } = request;
      return {
        queries: plan.queries,
        limitMs: indexes.timeLimitMs(plan, visibility),
        run: (out, isOverdue) => {
          const part = aggregations.part(definition.name, plan, visibility, isOverdue, database);
          aggregations.reply(out, request, [part], startedAtMs, isOverdue);
        },
      };
    });
  }

  profile(client: Client, kind: QueryKind, isLimited: boolean, words: readonly string[], reply: Reply): void {
    const profile = new Profile(isLimited);
    if (kind === "search") this.search(client, words, reply, profile);
    else this.aggregate(client, kind, words, reply, profile);
  }

  tagValues(client: Client, words: readonly string[], reply: Reply): void {
    const database = this.parts.scope.ofQuery(client, "ft.tagvals", words[0]!);
    if (this.#clusterOf(database)?.query(connectionOf(client), "tagvals", words) === true) return;
    const indexes = this.parts.indexes.of(database);
    this.#whenReady(client, database, words[0]!, reply, undefined, (definition) => {
      const visibility = this.parts.access.visibility(client, "ft.tagvals", definition, database);
      const field = tagFieldOf(definition, words[1]);
      return {
        limitMs: indexes.timeLimitMs(),
        run: (out, isOverdue) =>
          writeTags(out, [indexes.tags(definition.name, field, visibility, isOverdue)]),
      };
    });
  }

  explain(
    client: Client,
    command: ExplainCommand,
    [name = "", ...words]: readonly string[],
    reply: Reply,
  ): void {
    const database = this.parts.scope.ofQuery(client, command, name);
    const write = (out: Reply, catalog: Catalog): void => {
      const definition = catalog.definitionOf(name);
      this.parts.access.visibility(client, command, definition, database);
      // RediSearch ends every line with a line break, and FT.EXPLAINCLI splits that text.
      const lines = [...linesOf(explain(definition, parseSearch(definition, words))), ""];
      if (command === "ft.explain") return out.bulkLatin1(lines.join("\n"));
      out.array(lines.length);
      for (const line of lines) out.simple(line);
    };
    if (this.#clusterOf(database)?.describe(connectionOf(client), name, write) !== true)
      write(reply, this.parts.catalogs.of(database));
  }

  cursor(client: Client, words: readonly string[], reply: Reply): void {
    const request = parseCursorRequest(words);
    const database = this.parts.scope.ofQuery(client, "ft.cursor", request.name);
    if (this.cluster()?.cursor(connectionOf(client), database, words) === true) return;
    writeCursorReply(reply, request, this.parts.cursors.run(client.user, database, request));
  }

  /** Runs a query at once, or blocks the client until the index is ready. `parse` may throw a ReplyError. */
  #whenReady(
    client: Client,
    database: number,
    name: string,
    reply: Reply,
    profile: Profile | undefined,
    parseQuery: (definition: IndexDefinition) => ParsedQuery,
  ): void {
    const parse = profile === undefined ? parseQuery : profiled(profile, parseQuery);
    const { blockedClients, conditions, router, scripting } = this.parts;
    const indexes = this.parts.indexes.of(database);
    const definition = this.parts.catalogs.of(database).definitionOf(name);
    const { limitMs, run } = parse(definition);
    const isOverdue = deadline(limitMs);
    if (
      indexes.prepare(definition.name, undefined, client.cannotBlock ? isOverdue : undefined) ||
      client.cannotBlock
    )
      return run(reply, isOverdue);

    const isOwner = database !== 0 && router.serves(database, 0);
    const write = (later: Reply): void => {
      if (isOwner && !router.serves(database, 0)) throw DATABASE_LEAVING;
      if (scripting.busy !== undefined) throw scripting.busy;
      if (conditions.isLoading) throw LOADING; // a full sync has emptied the catalog
      // The index and the user's rules may have changed while the client waited.
      const current = parse(this.parts.catalogs.of(database).definitionOf(name));
      current.run(later, deadline(current.limitMs));
    };
    const cancel = indexes.whenReady(definition.name, () => answer(write));
    const answer = deferReply(blockedClients, connectionOf(client), limitMs, write, cancel);
  }

  #clusterOf(database: number): ClusterSearch | undefined {
    return database === 0 ? this.cluster() : undefined;
  }
}
