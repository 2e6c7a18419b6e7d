// FT.AGGREGATE or FT.HYBRID after parsing. Queries yield a row for each document, and steps transform the rows.
import type { Scan } from "../../engine/search/model.ts";
import type { Budget } from "../results/budget.ts";
import type { ExplainedScore } from "../results/model.ts";
import type { Expression } from "./expressions/meter.ts";
import type { Cell, Row, SortKey, Value } from "./values.ts";

/** The columns of a document's row that follow IDENTITY. Those of the inputs come next. */
export const SCORE = 1;
export const DISTANCE = 2;
/** The score of FT.HYBRID. */
export const COMBINED_SCORE = 3;
export const FIRST_INPUT = 4;

/** A value that the index has for each document. */
export interface IndexInput {
  readonly column: number;
  /** The position of a NUMERIC or SORTABLE field. */
  readonly field: number;
}

/** A value that is read from the document. */
export interface DocumentInput {
  readonly column: number;
  /** A field of the schema or the hash, or a JSON path. Undefined for `LOAD *`: an array of names and values. */
  readonly name: string | undefined;
}

/** APPLY, or FILTER if there is no column for the result. */
export interface ExpressionStep {
  readonly kind: "expression";
  readonly expression: Expression;
  readonly column: number | undefined;
  readonly sizeBytes: number;
}

/** One reducer of one group. */
export interface Accumulator {
  add(row: Row): void;
  state(): Value;
  /** The state comes from another node, so it may have any shape. */
  merge(state: Cell): void;
  result(): Value;
}

export interface Resources {
  readonly budget: Budget;
  /** Returns a number in [0, 1). */
  readonly random: () => number;
}

export type Reducer = (resources: Resources) => Accumulator;

/** The rows after this step have new columns: see `Groups.rows`. */
export interface GroupStep {
  readonly kind: "group";
  readonly keys: readonly number[];
  readonly reducers: readonly Reducer[];
  /** The columns that the reducers read. */
  readonly operands: readonly number[];
}

/** SORTBY and LIMIT. */
export interface PageStep {
  readonly kind: "page";
  readonly order: readonly SortKey[];
  readonly offset: number;
  readonly limit: number;
}

export type Step = ExpressionStep | GroupStep | PageStep;

export interface Pipeline {
  readonly indexInputs: readonly IndexInput[];
  /** Read for every match, because a step needs them. */
  readonly earlyInputs: readonly DocumentInput[];
  /** Read only for the rows that a shard returns. */
  readonly lateInputs: readonly DocumentInput[];
  /** False if the rows can do without the keys of their documents. */
  readonly needsKeys: boolean;
  readonly steps: readonly Step[];
  /** The properties of the reply, and their columns. */
  readonly outputs: ReadonlyMap<string, number>;
  /** The column of `LOAD *`. */
  readonly wholeDocument: number | undefined;
}

export interface CursorOptions {
  readonly count: number;
  readonly maxIdleMs: number;
}

export interface Aggregation extends Pipeline {
  readonly queries: readonly Scan[];
  /**
   * Defined if the queries yield only the best rows of each shard. It receives the rows of all shards, and returns the
   * input of the first step.
   */
  readonly select: ((rows: readonly Row[]) => Row[]) | undefined;
  /** EXPLAINSCORE of FT.HYBRID. It accepts the rows that descend from the result of `select`. */
  readonly explain?: ((row: Row) => ExplainedScore) | undefined;
  readonly cursor: CursorOptions | undefined;
  readonly dialect: number;
  readonly timeoutMs: number | undefined;
}
