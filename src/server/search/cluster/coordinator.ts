// Runs a search command on all shards, for a client of this node.
import type { User, Users } from "../../../acl/users.ts";
import { isSameLineage, isSameVersion, supersedes } from "../../../catalog/catalog.ts";
import { tombstoneOf } from "../../../catalog/reconciliation.ts";
import { isMaster } from "../../../cluster/node.ts";
import type { Answer } from "../../../cluster/shard-queries/coverage.ts";
import { countShardsWithSlots } from "../../../cluster/shard-queries/shard-slots.ts";
import type { ClusterState } from "../../../cluster/state.ts";
import type { Scan } from "../../../engine/search/model.ts";
import { monotonicMs, nowMs } from "../../../io/clock.ts";
import { randomHex } from "../../../io/random.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Reply } from "../../../resp/reply.ts";
import type { Table } from "../../../search/aggregate/run/execution.ts";
import type { Catalog, CatalogEntry, IndexEntry } from "../../../search/catalog.ts";
import type { Lookup, Question } from "../../../search/cluster/messages.ts";
import { STATISTICS, statisticsFor, sumStatistics } from "../../../search/cluster/statistics.ts";
import { TABLE } from "../../../search/cluster/tables.ts";
import { NOTHING, RESULTS, STATS, TAGS } from "../../../search/cluster/words.ts";
import { writeInfo } from "../../../search/definition/info.ts";
import type { IndexDefinition } from "../../../search/definition/model.ts";
import { addStats, type IndexStats, NO_STATS } from "../../../search/definition/stats.ts";
import { parseSearch } from "../../../search/query/parse.ts";
import { INDEX_EXISTS, noSuchIndex, UNKNOWN_INDEX } from "../../../search/results/errors.ts";
import { mergeResults } from "../../../search/results/merge.ts";
import type { Results } from "../../../search/results/model.ts";
import { writeResults } from "../../../search/results/reply.ts";
import { tagFieldOf, writeTags } from "../../../search/results/tags.ts";
import { RETRY_WINDOW_MS } from "../../peers/retries.ts";
import type { SearchAccess } from "../access.ts";
import type { AggregationKind, Aggregations } from "../aggregations.ts";
import type { Revision } from "../cluster-link.ts";
import type { Indexes } from "../indexes.ts";
import type { Profile } from "../profile.ts";
import { nameOf } from "./access.ts";
import { Alteration } from "./alteration.ts";
import { Gathering, type Inquiry } from "./gathering.ts";
import type { Operation } from "./operation.ts";
import type { SearchPeers } from "./peers.ts";
import { areAllMasters, askArbiter, askQuorum, lookUp } from "./quorum.ts";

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
  search(operation: Operation, user: User, name: string, words: readonly string[], profile?: Profile): void {
    this.#query<Results>(operation, name, profile, (definition) => {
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
    profile?: Profile,
  ): void {
    const { aggregations, indexes } = this.parts;
    const startedAtMs = monotonicMs();
    this.#query<Table>(operation, name, profile, (definition) => {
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

  /** Like `#read`, for a command that FT.PROFILE can wrap. */
  #query<Value extends Results | Table>(
    operation: Operation,
    name: string,
    profile: Profile | undefined,
    plan: (definition: IndexDefinition) => Plan<Value>,
  ): void {
    if (profile === undefined) return this.#read(operation, name, plan);
    operation.wrapReply = (write) => (reply) => profile.write(reply, write);
    this.#read<Value>(operation, name, (definition) => {
      const inquiry = profile.parser(plan)(definition);
      return {
        ...inquiry,
        done: (answers) => {
          profile.onAnswers(answers);
          inquiry.done(answers);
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

  /** Replies from the newest definitions. `write` may throw a ReplyError. */
  describe(operation: Operation, name: string, write: (reply: Reply, catalog: Catalog) => void): void {
    lookUp(this.parts, operation, "read", [name], (newest) => operation.end((reply) => write(reply, newest)));
  }

  /**
   * Asks all slots about one version of one index. If a shard has a newer version, an alias may have moved, and the
   * request starts again. `plan` may throw a ReplyError.
   */
  #read<Value>(operation: Operation, name: string, plan: (definition: IndexDefinition) => Plan<Value>): void {
    const { catalog, state } = this.parts;
    const gather = (entry: IndexEntry): void => {
      const { queries = [], ...inquiry } = plan(entry.definition);
      this.#ask(operation, { ...inquiry, entry, superseded }, statisticsFor(entry.definition, queries));
    };
    const superseded = (newer: CatalogEntry): void => {
      const { definition } = newer;
      const hasName = definition !== undefined && [definition.name, ...definition.aliases].includes(name);
      if (hasName) gather({ ...newer, definition });
      else resolve(newer);
    };
    const resolve = (seen?: CatalogEntry): void =>
      lookUp(this.parts, operation, "read", [name], (newest) => {
        if (seen !== undefined && supersedes(seen, newest.get(seen.name))) newest.put(seen, "replayed");
        const entry = newest.resolve(name);
        if (entry === undefined) throw this.#absenceError(newest.get(name), noSuchIndex(name));
        gather(entry);
      });
    const known = catalog.resolve(name);
    try {
      if (known !== undefined) return gather(known);
    } catch (error) {
      // A replica, or any node during the switch of an alias, may lag behind a definition for which the query is valid.
      if (!(error instanceof ReplyError) || (isMaster(state.myself) && known!.name === name)) throw error;
    }
    resolve();
  }

  /** Gathers the statistics first if they must be measured. */
  #ask<Value>(operation: Operation, inquiry: Inquiry<Value>, statistics: Question["statistics"]): void {
    const common = { ...inquiry, question: { ...inquiry.question, statistics } };
    if (statistics !== "measure") return new Gathering(this.parts, operation, common).beginRound();
    new Gathering(this.parts, operation, {
      ...common,
      codec: STATISTICS,
      done: (answers) => this.#ask(operation, inquiry, sumStatistics(answers.map(({ value }) => value))),
    }).beginRound();
  }

  /** @param parse returns the definition, or throws a ReplyError */
  create(operation: Operation, name: string, parse: () => IndexDefinition, type: Lookup = "prepare"): void {
    lookUp(this.parts, operation, type, [name], (known, masters) => {
      if (known.resolve(name) !== undefined) throw INDEX_EXISTS;
      const newest = known.get(name);
      const counters = [newest, this.parts.catalog.get(name)].map((each) => (each?.version.counter ?? 0) + 1);
      const version = { counter: Math.max(nowMs(), ...counters), origin: randomHex(8) };
      const entry = { name, version, definition: parse() };
      if (type === "prepare" && entry.definition.skipsInitialScan)
        return this.create(operation, name, parse, "prepareSkip");
      if (type === "prepareSkip" && !areAllMasters(this.parts, masters)) throw SKIP_NEEDS_ALL_MASTERS;
      // The arbiter may have missed the last drop.
      const entries = [...known.entries(), entry];
      askArbiter(this.parts, operation, masters, { type: "create", entries }, (stored) => {
        if (stored?.definition !== undefined && !isSameVersion(stored.version, version)) throw INDEX_EXISTS;
        if (entry.definition.skipsInitialScan) operation.retries.renew();
        this.#spread(operation, entry);
      });
    });
  }

  #spread(operation: Operation, entry: IndexEntry): void {
    askQuorum(this.parts, operation, { type: "write", entries: [entry] }, (winners, responders) => {
      const winner = winners.resolve(entry.name);
      // Without a common arbiter, the creation with the greatest version remains.
      if (winner !== undefined && !isSameLineage(winner.version, entry.version) && supersedes(winner, entry))
        throw INDEX_EXISTS;
      // A master that got the definition after the reply must not skip the keys written since: see SKIP_WINDOW_MS.
      const mustWait = entry.definition.skipsInitialScan && !areAllMasters(this.parts, responders);
      if (!mustWait || !operation.retries.schedule(() => this.#spread(operation, entry)))
        operation.end((reply) => reply.ok());
    });
  }

  revise(operation: Operation, revision: Revision): void {
    new Alteration(this.parts, operation, revision).start();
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
    lookUp(this.parts, operation, "prepare", [name], (newest) =>
      start(newest.resolve(name) ?? newest.get(name)),
    );
  }

  /** A node that is still joining has asked no master with slots, so it cannot know that an index does not exist. */
  #absenceError(tombstone: CatalogEntry | undefined, error: ReplyError): ReplyError {
    return tombstone === undefined && countShardsWithSlots(this.parts.state) === 0 ? NO_SLOT_OWNER : error;
  }
}

const NO_SLOT_OWNER = new ReplyError("TRYAGAIN this node does not know any master with slots yet");

const SKIP_NEEDS_ALL_MASTERS = new ReplyError("TRYAGAIN SKIPINITIALSCAN needs all masters with slots");

const timeoutFor = (limitMs: number): number =>
  limitMs === 0 ? UNLIMITED_MS : Math.max(limitMs, RETRY_WINDOW_MS) + TRANSIT_MS;

/** Only the number of documents depends on the slots, so a node's other figures count once. */
function totalOf(answers: readonly Answer<IndexStats>[]): IndexStats {
  const byNode = new Map(answers.map(({ from, value }) => [from, value]));
  const documents = answers.reduce((sum, { value }) => sum + value.documents, 0);
  return { ...[...byNode.values()].reduce(addStats, NO_STATS), documents };
}
