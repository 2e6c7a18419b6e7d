// Runs FT.AGGREGATE and FT.HYBRID: a shard's part on this node's index, and the merger of all parts.
import type { User } from "../../acl/users.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Visibility } from "../../engine/search/model.ts";
import { withSource } from "../../engine/search/source.ts";
import { monotonicMs } from "../../io/clock.ts";
import { randomFraction } from "../../io/random.ts";
import type { Reply } from "../../resp/reply.ts";
import { parseAggregate } from "../../search/aggregate/plan/aggregate.ts";
import { parseHybrid } from "../../search/aggregate/plan/hybrid.ts";
import { type Aggregation, DISTANCE, type DocumentInput, SCORE } from "../../search/aggregate/model.ts";
import { namedRow, writeChunk, writeHybrid, writeTable } from "../../search/aggregate/reply.ts";
import { loadInputs } from "../../search/aggregate/run/documents.ts";
import { mergeParts, shardPhase, type Table } from "../../search/aggregate/run/execution.ts";
import { IDENTITY, type Row, sizeOf } from "../../search/aggregate/values.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { contentBudget } from "../../search/documents/reader.ts";
import { forCommand } from "../../search/query/errors.ts";
import { Budget } from "../../search/results/budget.ts";
import type { SearchAccess } from "./access.ts";
import type { Cursors } from "./cursors.ts";
import { deadline, type Indexes } from "./indexes.ts";

/** An estimate. */
const BYTES_PER_EXPLANATION = 500;

export type AggregationKind = "aggregate" | "hybrid";

interface AggregationRequest {
  readonly user: User;
  readonly kind: AggregationKind;
  readonly database: number;
  readonly definition: IndexDefinition;
  readonly plan: Aggregation;
  readonly visibility: Visibility;
}

interface AggregationsParts {
  readonly access: SearchAccess;
  readonly cursors: Cursors;
  readonly indexes: Indexes;
  readonly memory: Memory;
}

export function parsePlan(
  kind: AggregationKind,
  definition: IndexDefinition,
  words: readonly string[],
): Aggregation {
  try {
    return (kind === "hybrid" ? parseHybrid : parseAggregate)(definition, words);
  } catch (error) {
    throw forCommand(`FT.${kind.toUpperCase()}`, error);
  }
}

/** Every method may throw a ReplyError. */
export class Aggregations {
  constructor(private readonly parts: AggregationsParts) {}

  /** @param words the arguments after the name of the index */
  parse(
    user: User,
    kind: AggregationKind,
    definition: IndexDefinition,
    words: readonly string[],
    database = 0,
  ): AggregationRequest {
    const { access, cursors } = this.parts;
    const keyPatterns = access.patterns(user, `ft.${kind}`, definition, database);
    const plan = parsePlan(kind, definition, words);
    if (plan.cursor !== undefined) cursors.requireRoom(user, 0);
    return { user, kind, database, definition, plan, visibility: { slots: undefined, keyPatterns } };
  }

  part(
    name: string,
    plan: Aggregation,
    visibility: Visibility,
    isOverdue = deadline(this.parts.indexes.timeLimitMs(plan, visibility)),
    database = 0,
  ): Table {
    const { indexes, memory } = this.parts;
    const { indexInputs, earlyInputs, lateInputs } = plan;
    const needsKeys = plan.needsKeys || plan.select !== undefined;
    const budget = new Budget(isOverdue);
    const phase = shardPhase(plan, { budget, random: randomFraction });
    return indexes.of(database).read(name, plan, visibility, ({ definition, entries }) => {
      const load = (inputs: readonly DocumentInput[], row: Row): void => {
        for (const { column } of inputs) row[column] = undefined;
        withSource(
          memory,
          database,
          row[IDENTITY] as string,
          definition.keyType,
          contentBudget(budget.onWork),
          (source) => loadInputs(definition, inputs, source, row),
        );
        for (const { column } of inputs) budget.work(sizeOf(row[column]));
      };
      for (const query of plan.queries) {
        const row: Row = [];
        entries.scan(query, visibility, isOverdue, (hit) => {
          row[IDENTITY] = needsKeys ? hit.key() : undefined;
          row[SCORE] = query.needsScores ? hit.score() : undefined;
          row[DISTANCE] = hit.distance();
          for (let i = 0; i < indexInputs.length; i++)
            row[indexInputs[i]!.column] = hit.sortValue(indexInputs[i]!.field);
          if (needsKeys) budget.work(sizeOf(row));
          if (earlyInputs.length > 0) load(earlyInputs, row);
          phase.add(row);
        });
      }
      const part = phase.part();
      if (lateInputs.length > 0)
        for (const row of part.rows) {
          budget.release(sizeOf(row));
          load(lateInputs, row);
          budget.keep(sizeOf(row));
        }
      return part;
    });
  }

  reply(
    reply: Reply,
    { user, kind, database, definition, plan, visibility }: AggregationRequest,
    parts: readonly Table[],
    startedAtMs: number,
    isOverdue = deadline(this.parts.indexes.timeLimitMs(plan, visibility)),
  ): void {
    const merged = mergeParts(plan, parts, { budget: new Budget(isOverdue), random: randomFraction });
    // The names take space in the reply too.
    const budget = new Budget(isOverdue);
    const rows = merged.rows.map((row) => {
      const named = namedRow(plan, row);
      budget.keep(sizeOf(named));
      return named;
    });
    const table = { total: merged.total, rows };
    if (plan.explain !== undefined) budget.keep(rows.length * BYTES_PER_EXPLANATION);
    const explained = plan.explain && merged.rows.map(plan.explain);
    if (kind === "hybrid") return writeHybrid(reply, table, monotonicMs() - startedAtMs, explained);
    if (plan.cursor === undefined) return writeTable(reply, table);
    const owner = { user, database, definition, keyPatterns: visibility.keyPatterns };
    writeChunk(reply, this.parts.cursors.open(owner, table, plan.cursor));
  }
}
