// Runs a search command on all shards, for a client of this node.
import type { User, Users } from "../../../acl/users.ts";
import { isMaster } from "../../../cluster/node.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import type { Scan } from "../../../engine/search/model.ts";
import { monotonicMs, nowMs } from "../../../io/clock.ts";
import { randomHex } from "../../../io/random.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { isSameLineage, isSameVersion, supersedes } from "../../../catalog/catalog.ts";
import type { Catalog, CatalogEntry } from "../../../search/catalog.ts";
import type { Table } from "../../../search/aggregate/run/execution.ts";
import type { Answer } from "../../../search/cluster/coverage.ts";
import type { Question } from "../../../search/cluster/messages.ts";
import { tombstoneOf } from "../../../catalog/reconciliation.ts";
import { countShardsWithSlots } from "../../../search/cluster/shard-slots.ts";
import { STATISTICS, statisticsFor, sumStatistics } from "../../../search/cluster/statistics.ts";
import { TABLE } from "../../../search/cluster/tables.ts";
import { NOTHING, RESULTS, STATS, TAGS } from "../../../search/cluster/words.ts";
import { writeInfo } from "../../../search/definition/info.ts";
import { type IndexDefinition, isExtended } from "../../../search/definition/model.ts";
import { addStats, type IndexStats, NO_STATS } from "../../../search/definition/stats.ts";
import { parseSearch } from "../../../search/query/parse.ts";
import { INDEX_EXISTS, noSuchIndex, UNKNOWN_INDEX } from "../../../search/results/errors.ts";
import { mergeResults } from "../../../search/results/merge.ts";
import type { Results } from "../../../search/results/model.ts";
import { writeResults } from "../../../search/results/reply.ts";
import { tagFieldOf, writeTags } from "../../../search/results/tags.ts";
import type { SearchAccess } from "../access.ts";
import type { AggregationKind, Aggregations } from "../aggregations.ts";
import type { Indexes } from "../indexes.ts";
import { Alteration } from "./alteration.ts";
import { Gathering, type Inquiry } from "./gathering.ts";
import type { Operation } from "./operation.ts";
import type { SearchPeers } from "./peers.ts";
import { askArbiter, askQuorum } from "./quorum.ts";
import { RETRY_WINDOW_MS } from "../../catalogs/retries.ts";
import { nameOf } from "./access.ts";

/** Added to a shard's time limit, so that its own error arrives first. */
const TRANSIT_MS = 1000;
/** For work without a time limit. The request also ends when its master fails. */
const UNLIMITED_MS = 3_600_000;

interface CoordinatorParts {
  readonly access: SearchAccess;
  readonly aggregations: Aggregations;
  readonly catalog: Catalog;
  readonly indexes: Indexes;
  readonly peers: SearchPeers;
  readonly state: Readonly<ClusterState>;
  readonly users: Users;
}

type Plan<Value> = Omit<Inquiry<Value>, "entry" | "superseded"> & { readonly queries?: readonly Scan[] };

export class Coordinator {
  constructor(private readonly parts: CoordinatorParts) {}

  /** @param words the arguments after the name */
  search(operation: Operation, user: User, name: string, words: readonly string[]): void {
    this.#read<Results>(operation, name, (definition) => {
      this.parts.access.patterns(user, "ft.search", definition);
      const request = parseSearch(definition, words);
      return {
        question: { operation: "search", user: nameOf(this.parts.users, user), words },
        queries: [request],
        codec: RESULTS,
        timeoutMs: timeoutFor(this.parts.indexes.timeLimitMs(request)),
        done: (answers) => {
          const results = mergeResults(
            request,
            answers.map(({ value }) => value),
          );
          operation.end((reply) => writeResults(reply, request, results));
        },
      };
    });
  }

  /** @param words the arguments after the name */
  aggregate(
    operation: Operation,
    user: User,
    kind: AggregationKind,
    name: string,
    words: readonly string[],
  ): void {
    const { aggregations, indexes } = this.parts;
    const startedAtMs = monotonicMs();
    this.#read<Table>(operation, name, (definition) => {
      const request = aggregations.parse(user, kind, definition, words);
      return {
        question: { operation: kind, user: nameOf(this.parts.users, user), words },
        queries: request.plan.queries,
        codec: TABLE,
        timeoutMs: timeoutFor(indexes.timeLimitMs(request.plan, request.visibility)),
        done: (answers) => {
          // Answers come in the order of their rounds. Pages without SORTBY need the same order in every request.
          const parts = answers
            .toSorted((a, b) => Number(a.from > b.from) - Number(a.from < b.from))
            .map(({ value }) => value);
          operation.end((reply) => aggregations.reply(reply, request, parts, startedAtMs));
        },
      };
    });
  }

  /** @param words the name of the field */
  tagValues(operation: Operation, user: User, name: string, words: readonly string[]): void {
    this.#read<string[]>(operation, name, (definition) => {
      this.parts.access.patterns(user, "ft.tagvals", definition);
      tagFieldOf(definition, words[0]);
      return {
        question: { operation: "tagvals", user: nameOf(this.parts.users, user), words },
        codec: TAGS,
        timeoutMs: timeoutFor(this.parts.indexes.timeLimitMs()),
        done: (answers) => {
          const parts = answers.map(({ value }) => value);
          operation.end((reply) => writeTags(reply, parts));
        },
      };
    });
  }

  info(operation: Operation, user: User, name: string): void {
    this.#read<IndexStats>(operation, name, (definition) => {
      this.parts.access.patterns(user, "ft.info", definition);
      return {
        question: { operation: "info", user: nameOf(this.parts.users, user), words: [] },
        codec: STATS,
        timeoutMs: timeoutFor(this.parts.indexes.timeLimitMs()),
        done: (answers) => operation.end((reply) => writeInfo(reply, definition, totalOf(answers))),
      };
    });
  }

  /** Asks all slots about the newest definition. `plan` may throw a ReplyError. */
  #read<Value>(operation: Operation, name: string, plan: (definition: IndexDefinition) => Plan<Value>): void {
    const { catalog, state } = this.parts;
    const gather = (entry: CatalogEntry | undefined): void => {
      if (entry?.definition === undefined) throw this.#absenceError(entry, noSuchIndex(name));
      const { queries = [], ...inquiry } = plan(entry.definition);
      this.#ask(operation, { ...inquiry, entry, superseded: gather }, statisticsFor(queries));
    };
    const known = catalog.get(name);
    try {
      if (known?.definition !== undefined) return gather(known);
    } catch (error) {
      // A replica may lag behind a new definition, for which the query is valid.
      if (!(error instanceof ReplyError) || isMaster(state.myself)) throw error;
    }
    askQuorum(this.parts, operation, { type: "read", name }, gather);
  }

  /** Gathers the statistics first if they must be measured. While a master cannot use them, every shard uses its own. */
  #ask<Value>(operation: Operation, inquiry: Inquiry<Value>, statistics: Question["statistics"]): void {
    const unknown = statistics && (() => this.#ask(operation, inquiry, undefined));
    const common = { ...inquiry, question: { ...inquiry.question, statistics }, unknown };
    if (statistics !== "measure") return new Gathering(this.parts, operation, common).beginRound();
    new Gathering(this.parts, operation, {
      ...common,
      codec: STATISTICS,
      done: (answers) => this.#ask(operation, inquiry, sumStatistics(answers.map(({ value }) => value))),
    }).beginRound();
  }

  /** @param parse returns the definition, or throws a ReplyError */
  create(
    operation: Operation,
    name: string,
    parse: () => IndexDefinition,
    type: "prepare" | "prepareExtended" = "prepare",
  ): void {
    askQuorum(this.parts, operation, { type, name }, (newest, masters) => {
      if (newest?.definition !== undefined) throw INDEX_EXISTS;
      const counters = [newest, this.parts.catalog.get(name)].map((each) => (each?.version.counter ?? 0) + 1);
      const version = { counter: Math.max(nowMs(), ...counters), origin: randomHex(8) };
      const entry = { name, version, definition: parse() };
      if (type === "prepare" && isExtended(entry.definition))
        return this.create(operation, name, parse, "prepareExtended");
      // The arbiter may have missed the last drop.
      const entries = newest === undefined ? [entry] : [newest, entry];
      askArbiter(this.parts, operation, masters, { type: "create", entries }, (stored) => {
        if (stored?.definition !== undefined && !isSameVersion(stored.version, version)) throw INDEX_EXISTS;
        askQuorum(this.parts, operation, { type: "write", entries: [entry] }, (winner) => {
          // Without a common arbiter, the creation with the greatest version remains.
          if (winner?.definition !== undefined && supersedes(winner, entry)) throw INDEX_EXISTS;
          operation.end((reply) => reply.ok());
        });
      });
    });
  }

  /** @param parse returns the definition with the new fields, or throws a ReplyError */
  alter(operation: Operation, name: string, parse: (definition: IndexDefinition) => IndexDefinition): void {
    new Alteration(this.parts, operation, name, parse).start();
  }

  /**
   * Deletes the documents before it drops the index, so that the same command can finish an interrupted deletion.
   * @param checkFor returns the check that precedes the deletion, or undefined to keep the documents. May throw a
   * ReplyError.
   */
  drop(
    operation: Operation,
    user: User,
    name: string,
    checkFor: (entry: CatalogEntry) => "check" | "checkIdle" | undefined,
  ): void {
    const start = (entry: CatalogEntry | undefined): void => {
      if (entry?.definition === undefined) throw this.#absenceError(entry, UNKNOWN_INDEX);
      const write = (): void => {
        operation.retries.renew();
        const request = { type: "write", entries: [tombstoneOf(entry)] } as const;
        askQuorum(this.parts, operation, request, () => operation.end((reply) => reply.ok()));
      };
      // If the index is created again meanwhile, the documents may belong to its successor.
      const superseded = (newer: CatalogEntry): void => {
        if (!isSameLineage(newer.version, entry.version)) throw UNKNOWN_INDEX;
        start(newer);
      };
      const gather = (step: Question["operation"], timeoutMs: number, done: () => void): void => {
        const question = { operation: step, user: nameOf(this.parts.users, user), words: [] };
        const inquiry = { entry, question, codec: NOTHING, timeoutMs, done, superseded };
        new Gathering(this.parts, operation, inquiry).beginRound();
      };
      const check = checkFor(entry);
      if (check === undefined) write();
      else gather(check, RETRY_WINDOW_MS, () => gather("delete", UNLIMITED_MS, write));
    };
    askQuorum(this.parts, operation, { type: "prepare", name }, start);
  }

  /** A node that is still joining has asked no master with slots, so it cannot know that an index does not exist. */
  #absenceError(tombstone: CatalogEntry | undefined, error: ReplyError): ReplyError {
    return tombstone === undefined && countShardsWithSlots(this.parts.state) === 0 ? NO_SLOT_OWNER : error;
  }
}

const NO_SLOT_OWNER = new ReplyError("TRYAGAIN this node does not know any master with slots yet");

const timeoutFor = (limitMs: number): number =>
  limitMs === 0 ? UNLIMITED_MS : Math.max(limitMs, RETRY_WINDOW_MS) + TRANSIT_MS;

/** Only the number of documents depends on the slots, so a node's other figures count once. */
function totalOf(answers: readonly Answer<IndexStats>[]): IndexStats {
  const byNode = new Map(answers.map(({ from, value }) => [from, value]));
  const documents = answers.reduce((sum, { value }) => sum + value.documents, 0);
  return { ...[...byNode.values()].reduce(addStats, NO_STATS), documents };
}
