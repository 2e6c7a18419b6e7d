// Resolves clauses into a pipeline: assigns a column to each property, and finds the inputs that the steps need.
import { ReplyError } from "../../../resp/errors.ts";
import type { IndexDefinition } from "../../definition/model.ts";
import { KEY_NAME } from "../../documents/content.ts";
import { echo } from "../../query/errors.ts";
import { fieldTableOf, type NumberedField } from "../../query/resolve/fields.ts";
import { compileExpression } from "../expressions/parser.ts";
import { IDENTITY } from "../values.ts";
import type { Clause } from "./clauses.ts";
import { type DocumentInput, FIRST_INPUT, type IndexInput, type Pipeline, type Step } from "../model.ts";
import { needsKeys, resolveReducer, resultName } from "./reducers.ts";

/** The rows that a SORTBY returns without MAX or LIMIT. */
export const DEFAULT_LIMIT = 10;

/** The properties that the queries provide, and their columns. */
export interface Provided {
  /** These are in the reply. */
  readonly shown: readonly (readonly [name: string, column: number])[];
  /** These are in the reply once a clause names them. */
  readonly hidden: readonly (readonly [name: string, column: number])[];
}

export function resolvePipeline(
  definition: IndexDefinition,
  provided: Provided,
  clauses: readonly Clause[],
): Pipeline {
  const builder = new PipelineBuilder(definition, provided);
  for (const clause of clauses) builder.add(clause);
  return builder.finish();
}

class PipelineBuilder {
  readonly #fields: ReadonlyMap<string, NumberedField>;
  readonly #isJson: boolean;
  readonly #hidden: ReadonlyMap<string, number>;
  readonly #steps: Step[] = [];
  readonly #indexInputs: IndexInput[] = [];
  readonly #documentInputs: DocumentInput[] = [];
  /** The columns of documents' rows that a step reads. */
  readonly #used = new Set<number>();
  /** The properties that a LOAD replaces, because the index has only their lower case. */
  readonly #implicit = new Set<string>();
  #columns = new Map<string, number>();
  #width = FIRST_INPUT;
  #wholeDocument: number | undefined;
  #isGrouped = false;

  constructor(definition: IndexDefinition, { shown, hidden }: Provided) {
    this.#fields = fieldTableOf(definition).byName;
    this.#isJson = definition.keyType === "JSON";
    this.#hidden = new Map([[KEY_NAME, IDENTITY], ...hidden]);
    for (const [name, column] of shown) this.#declare(name, column);
  }

  add(clause: Clause): void {
    switch (clause.kind) {
      case "load":
        return this.#load(clause.fields);
      case "expression":
        return this.#addExpression(clause.source, clause.name);
      case "group":
        return this.#addGroup(clause);
      case "page": {
        const order = (clause.order ?? []).map(({ name, isDescending }) => ({
          column: this.#columnOf(name, "any", "not loaded nor in schema"),
          isDescending,
        }));
        if (!this.#isGrouped) this.#used.add(IDENTITY);
        const { offset, limit = DEFAULT_LIMIT } = clause;
        this.#steps.push({ kind: "page", order, offset, limit });
        return;
      }
      default:
        return clause satisfies never;
    }
  }

  finish(): Pipeline {
    const isUsed = ({ column }: DocumentInput): boolean => this.#used.has(column);
    const earlyInputs = this.#documentInputs.filter(isUsed);
    return {
      indexInputs: this.#indexInputs,
      earlyInputs,
      lateInputs: this.#isGrouped ? [] : this.#documentInputs.filter((input) => !isUsed(input)),
      needsKeys: !this.#isGrouped || earlyInputs.length > 0 || this.#used.has(IDENTITY),
      steps: this.#steps,
      outputs: this.#columns,
      wholeDocument: this.#wholeDocument,
    };
  }

  #declare(name: string, column: number): void {
    if (this.#columns.has(name)) throw new ReplyError(`Property \`${echo(name)}\` specified more than once`);
    this.#columns.set(name, column);
  }

  #load(fields: Extract<Clause, { kind: "load" }>["fields"]): void {
    if (this.#isGrouped) throw new ReplyError("LOAD cannot be applied after projectors or reducers");
    if (fields === "*") {
      this.#wholeDocument ??= this.#documentInput(undefined);
      return;
    }
    for (const [source, name] of fields)
      if (this.#implicit.delete(name) || !this.#columns.has(name))
        this.#columns.set(name, this.#input(source));
  }

  /** Returns the column of a value as the document has it. The index has some of these values too. */
  #input(source: string): number {
    const field = this.#fields.get(source);
    if (field === undefined) return this.#hidden.get(source) ?? this.#documentInput(source);
    const isInIndex = field.type === "NUMERIC" || (field.isSortable && field.isUnnormalized);
    return isInIndex && !this.#isJson ? this.#indexInput(field) : this.#documentInput(source);
  }

  #indexInput({ position }: NumberedField): number {
    this.#indexInputs.push({ column: this.#width, field: position });
    return this.#width++;
  }

  #documentInput(name: string | undefined): number {
    this.#documentInputs.push({ column: this.#width, name });
    return this.#width++;
  }

  /** @param loadable the fields of the schema that need no LOAD */
  #columnOf(name: string, loadable: "any" | "sortable", problem: string): number {
    const column = this.#columns.get(name) ?? (this.#isGrouped ? undefined : this.#implied(name, loadable));
    if (column === undefined) throw new ReplyError(`Property \`${echo(name)}\` ${problem}`);
    if (!this.#isGrouped) this.#used.add(column);
    this.#columns.set(name, column);
    return column;
  }

  #implied(name: string, loadable: "any" | "sortable"): number | undefined {
    const field = this.#fields.get(name);
    if (field === undefined) return this.#hidden.get(name);
    const isLoaded = this.#wholeDocument !== undefined && !this.#isJson;
    if (isLoaded || !field.isSortable) return isLoaded || loadable === "any" ? this.#input(name) : undefined;
    this.#implicit.add(name);
    return this.#indexInput(field);
  }

  #addExpression(source: string, name: string | undefined): void {
    const expression = compileExpression(source, (property) =>
      this.#columnOf(property, "sortable", "not loaded nor in pipeline"),
    );
    const column = name === undefined ? undefined : this.#width++;
    this.#steps.push({ kind: "expression", expression, column, sizeBytes: source.length });
    if (name === undefined) return;
    this.#columns.set(name, column!);
    this.#implicit.delete(name);
  }

  #addGroup(clause: Extract<Clause, { kind: "group" }>): void {
    const columnOf = (name: string): number =>
      this.#columnOf(name, "any", "not present in document or pipeline");
    const keys = clause.keys.map(columnOf);
    const operands: number[] = [];
    const operand = (name: string): number => operands[operands.push(columnOf(name)) - 1]!;
    const properties = { named: [...this.#columns.keys()], columnOf: operand };
    const reducers = clause.reducers.map((reducer) => resolveReducer(reducer, properties));
    if (!this.#isGrouped && clause.reducers.some(needsKeys)) this.#used.add(IDENTITY);
    this.#steps.push({ kind: "group", keys, reducers, operands });

    this.#isGrouped = true;
    this.#wholeDocument = undefined;
    this.#columns = new Map();
    this.#width = IDENTITY + 1;
    for (const name of [...clause.keys, ...clause.reducers.map(resultName)])
      this.#declare(name, this.#width++);
  }
}
