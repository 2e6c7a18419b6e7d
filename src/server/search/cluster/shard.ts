// Answers the requests of coordinators, this node's own included. Each answer is computed in one step, together with
// its report of slots (peers/slot-report.ts).
import type { User, Users } from "../../../acl/users.ts";
import { emptyBitmap, isEmptyBitmap, type SlotBitmap } from "../../../base/slot-bitmap.ts";
import { isSameVersion } from "../../../catalog/catalog.ts";
import { unavailable } from "../../../catalog/messages.ts";
import { type CoveredSlots, coveredSlots, without } from "../../../cluster/shard-queries/shard-slots.ts";
import type { Keys } from "../../../engine/keys.ts";
import type { Visibility } from "../../../engine/search/model.ts";
import { monotonicMs } from "../../../io/clock.ts";
import { ReplyError } from "../../../resp/errors.ts";
import { parseCursorRequest } from "../../../search/aggregate/plan/cursor.ts";
import { isRead, type QueryRequest, type Request, type Response } from "../../../search/cluster/messages.ts";
import { measuredFilter, STATISTICS } from "../../../search/cluster/statistics.ts";
import { CHUNK, TABLE } from "../../../search/cluster/tables.ts";
import { RESULTS, STATS, TAGS } from "../../../search/cluster/words.ts";
import type { IndexDefinition } from "../../../search/definition/model.ts";
import { parseSearch } from "../../../search/query/parse.ts";
import { shardQuery } from "../../../search/results/merge.ts";
import { tagFieldOf } from "../../../search/results/tags.ts";
import type { Conditions } from "../../base/conditions.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { SlotReport } from "../../peers/slot-report.ts";
import type { ExecutionFrame } from "../../writes/frame.ts";
import type { SearchAccess } from "../access.ts";
import { type Aggregations, parsePlan } from "../aggregations.ts";
import type { Cursors } from "../cursors.ts";
import type { DocumentDeletions } from "../deletions.ts";
import type { Indexes } from "../indexes.ts";
import type { IndexMaintenance } from "../maintenance.ts";
import { SUPERUSER, userOf } from "./access.ts";
import type { SharedCatalog } from "./shared-catalog.ts";

export type OnResponse = (response: Response) => void;

export const IN_USE = new ReplyError("ERR the index is in use");

const COMMANDS = {
  search: "ft.search",
  aggregate: "ft.aggregate",
  hybrid: "ft.hybrid",
  tagvals: "ft.tagvals",
  info: "ft.info",
  check: "ft.dropindex",
  checkIdle: "ft.dropindex",
  delete: "ft.dropindex",
} as const;

interface ShardParts {
  readonly access: SearchAccess;
  readonly aggregations: Aggregations;
  readonly cluster: Cluster;
  readonly conditions: Conditions;
  readonly cursors: Cursors;
  readonly deletions: DocumentDeletions;
  readonly frame: ExecutionFrame;
  readonly indexes: Indexes;
  readonly keys: Keys;
  readonly maintenance: IndexMaintenance;
  readonly scripting: { readonly busy: ReplyError | undefined };
  readonly shared: SharedCatalog;
  readonly users: Users;
}

export class LocalShard {
  readonly #report: SlotReport;

  constructor(private readonly parts: ShardParts) {
    this.#report = new SlotReport(parts);
  }

  /** Calls `respond` once. Only a deletion does so after this method has returned. */
  handle(request: Request, respond: OnResponse): void {
    const { frame, scripting } = this.parts;
    // A frame first detects a stall, after which this node may have been replaced.
    const response =
      scripting.busy === undefined
        ? frame.run(() => this.#responseTo(request, respond))
        : unavailable("is running a script");
    if (response !== undefined) respond(response);
  }

  #responseTo(request: Request, respond: OnResponse): Response | undefined {
    const { cluster, cursors, shared } = this.parts;
    if (request.type === "cursor")
      return orFailure(() => {
        const chunk = cursors.run(
          this.#userOf(request.user),
          request.database,
          parseCursorRequest(request.words),
        );
        return { type: "chunk", result: CHUNK.write(chunk) };
      });
    if (!cluster.isMaster) return unavailable("is not a master");
    const { obstacle } = this.#report;
    // A query still gets a report, because it may need no slot of this node.
    if (obstacle !== undefined)
      return request.type === "query"
        ? this.#answer({ slots: emptyBitmap(), cause: obstacle }, [])
        : unavailable(obstacle);
    // The definitions that this master has acknowledged may exist only on its replicas.
    if (request.type !== "query" && cluster.state.status.kind === "recovering")
      return unavailable("is waiting for its replicas after a restart");
    return orFailure(() =>
      request.type === "query" ? this.#query(request, respond) : shared.handle(request),
    );
  }

  #query(request: QueryRequest, respond: OnResponse): Response | undefined {
    const { cluster, indexes, maintenance, shared } = this.parts;
    const { operation, name } = request;
    const index = maintenance.get(name);
    if (index !== undefined && isRead(request)) index.usedAtMs = monotonicMs();
    // A master that is not measuring the idle time may be building the index for a waiting search.
    if (operation === "checkIdle" && index?.isIdle === false)
      if (index.usedAtMs !== undefined || cluster.state.myself.slotCount > 0) throw IN_USE;
    let covered = coveredSlots(cluster.state, request.slots);
    if (isEmptyBitmap(covered.slots)) return this.#answer(covered, []);
    const entry = shared.catalog.get(name);
    if (entry?.definition === undefined || !isSameVersion(entry.version, request.version))
      return shared.handle({ type: "read", name });
    const { definition } = entry;
    const keyPatterns = this.#patternsOf(request, definition);
    if (operation === "check" || operation === "checkIdle") return this.#answer(covered, []);
    if (operation === "delete") {
      this.#delete(definition, covered.slots, keyPatterns, respond);
      return undefined;
    }
    if (operation === "info")
      return this.#answer(covered, STATS.write(indexes.stats(name, { slots: covered.slots, keyPatterns })));

    const unready = indexes.unreadySlots(name);
    const cause =
      index?.isOutOfMemory === true ? "lacks the memory for the index" : "is still building the index";
    if (unready !== undefined) covered = without(covered, unready, cause);
    if (isEmptyBitmap(covered.slots)) return this.#answer(covered, []);
    const visibility = { slots: covered.slots, keyPatterns };
    if (operation === "tagvals") {
      const field = tagFieldOf(definition, request.words[0]);
      return this.#answer(covered, TAGS.write(indexes.tags(name, field, visibility)));
    }
    const { statistics, words } = request;
    const parsed =
      operation === "search" ? parseSearch(definition, words) : parsePlan(operation, definition, words);
    if (statistics === "measure") {
      const filter = measuredFilter("queries" in parsed ? parsed.queries : [parsed]);
      // The figures of the whole index need no scan.
      const isWhole = unready === undefined && this.#report.hasKeysOnlyIn(covered.slots);
      const measured = isWhole ? { slots: undefined, keyPatterns } : visibility;
      return this.#answer(covered, STATISTICS.write(indexes.statistics(name, parsed, filter, measured)));
    }
    if ("queries" in parsed) {
      const plan = { ...parsed, queries: parsed.queries.map((query) => ({ ...query, statistics })) };
      return this.#answer(covered, TABLE.write(this.parts.aggregations.part(name, plan, visibility)));
    }
    const query = shardQuery({ ...parsed, statistics });
    return this.#answer(covered, RESULTS.write(indexes.search(name, query, visibility)));
  }

  /** Throws a ReplyError if the calling user may not run the command on this node. */
  #patternsOf(
    { user: name, operation }: QueryRequest,
    definition: IndexDefinition,
  ): Visibility["keyPatterns"] {
    if (name === SUPERUSER) return undefined;
    return this.parts.access.patterns(this.#userOf(name), COMMANDS[operation], definition);
  }

  #userOf(name: string): User {
    return userOf(this.parts.users, name, this.parts.cluster.id);
  }

  /** The deletion takes steps, so it covers only the slots that this node still covers at its end. */
  #delete(
    definition: IndexDefinition,
    slots: SlotBitmap,
    keyPatterns: Visibility["keyPatterns"],
    respond: OnResponse,
  ): void {
    const { cluster, deletions } = this.parts;
    deletions.start(definition, { slots, keyPatterns }, (error) => {
      if (!cluster.isMaster) respond(unavailable("is not a master"));
      else if (error !== undefined) respond({ type: "failed", text: error.message });
      else respond(this.#answer(coveredSlots(cluster.state, slots), []));
    });
  }

  #answer(covered: CoveredSlots, result: readonly string[]): Response {
    return this.#report.begin(covered)(result);
  }
}

function orFailure(respond: () => Response | undefined): Response | undefined {
  try {
    return respond();
  } catch (error) {
    if (!(error instanceof ReplyError)) throw error;
    return { type: "failed", text: error.message };
  }
}
