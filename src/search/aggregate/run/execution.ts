// Runs the steps of an aggregation. A GROUPBY or a page ends a phase, because it needs all rows before it has a result.
// Each shard runs the first phase on its own documents. One node merges these parts, and runs the other phases.
import { Meter } from "../expressions/meter.ts";
import type { Aggregation, ExpressionStep, GroupStep, PageStep, Resources, Step } from "../model.ts";
import { isTrue, type Row } from "../values.ts";
import { Groups } from "./groups.ts";
import { TopRows } from "./top-rows.ts";

export interface Table {
  /** The number of matches, or of the last GROUPBY's groups, less the rows that a FILTER has removed. */
  readonly total: number;
  readonly rows: readonly Row[];
}

/** The work of passing a row on, in bytes. */
const ROW_WORK = 32;

const ALL_ROWS: PageStep = { kind: "page", order: [], offset: 0, limit: Infinity };

export class Phase {
  total = 0;
  readonly #expressions: ExpressionStep[] = [];
  readonly #end: GroupStep | PageStep;
  /** The steps of the later phases. */
  readonly #rest: readonly Step[];
  readonly #collector: Groups | TopRows;
  readonly #meter: Meter;

  constructor(
    steps: readonly Step[],
    private readonly resources: Resources,
  ) {
    let end: GroupStep | PageStep = ALL_ROWS;
    for (const step of steps) {
      if (step.kind !== "expression") {
        end = step;
        break;
      }
      this.#expressions.push(step);
    }
    this.#end = end;
    this.#rest = steps.slice(this.#expressions.length + 1);
    this.#collector =
      end.kind === "group"
        ? new Groups(end, resources)
        : new TopRows(end.order, end.offset + end.limit, resources.budget);
    this.#meter = new Meter(resources.budget);
  }

  /** The phase writes to the row's columns, but does not keep the row. */
  add(row: Row): void {
    this.resources.budget.work(ROW_WORK);
    if (this.#expressions.length > 0 && !this.#evaluate(row)) return;
    this.total++;
    this.#collector.add(row);
  }

  /** Returns false if a FILTER removes the row. */
  #evaluate(row: Row): boolean {
    const meter = this.#meter;
    meter.beginRow();
    for (const { expression, column, sizeBytes } of this.#expressions) {
      meter.budget.work(sizeBytes);
      const value = expression(row, meter);
      if (column !== undefined) row[column] = value;
      else if (!isTrue(value)) return false;
    }
    return true;
  }

  /** Returns a shard's part: the states of its groups, or its rows up to the end of the page. */
  part(): Table {
    const collector = this.#collector;
    return { total: this.total, rows: collector instanceof Groups ? collector.states() : collector.rows() };
  }

  merge({ total, rows }: Table): void {
    const collector = this.#collector;
    this.total += total;
    for (const row of rows)
      if (collector instanceof Groups) collector.merge(row);
      else collector.add(row);
  }

  /** Runs the later phases. */
  finish(): Table {
    const [collector, end] = [this.#collector, this.#end];
    const next = new Phase(this.#rest, this.resources);
    if (collector instanceof Groups) {
      for (const row of collector.rows()) next.add(row);
      return next.finish();
    }
    const rows = collector.rows().slice(end.kind === "page" ? end.offset : 0);
    if (this.#rest.length === 0) return { total: this.total, rows };
    next.total = this.total - rows.length; // the rows outside the page still count
    for (const row of rows) next.add(row);
    return next.finish();
  }
}

/** No step may run on a shard's best rows, because it could fail on a row that is not among the best of all. */
export const shardPhase = ({ select, steps }: Aggregation, resources: Resources): Phase =>
  new Phase(select === undefined ? steps : [], resources);

/** @param parts the parts of `shardPhase` on shards with disjoint slots */
export function mergeParts(
  { select, steps }: Aggregation,
  parts: readonly Table[],
  resources: Resources,
): Table {
  const phase = new Phase(steps, resources);
  if (select === undefined) for (const part of parts) phase.merge(part);
  else for (const row of select(parts.flatMap(({ rows }) => rows))) phase.add(row);
  return phase.finish();
}
