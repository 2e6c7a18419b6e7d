// FILTER, LANGUAGE_FIELD and SCORE_FIELD: the options of an index that depend on a document's values.
import { DocumentLimitError, type Source } from "../../engine/search/source.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import { type Expression, Meter } from "../aggregate/expressions/meter.ts";
import { compileExpression } from "../aggregate/expressions/parser.ts";
import { loadInputs } from "../aggregate/run/documents.ts";
import { isTrue, type Row } from "../aggregate/values.ts";
import { findLanguage, type Language } from "../analysis/languages.ts";
import { parseNumeric } from "../analysis/numbers.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { Budget } from "../results/budget.ts";
import { KEY_NAME } from "./content.ts";

/** A budget polls after each 256 KiB of work. A time limit would let nodes disagree about a document. */
const MAX_FILTER_POLLS = 128;

export class DocumentRules {
  /** The hash fields or JSON paths on which the entries of all other fields depend. */
  readonly sharedIdentifiers: readonly string[];
  readonly #definition: IndexDefinition;
  readonly #filter: Expression | undefined;
  /** The properties of the filter, by column. */
  readonly #columns = new Map<string, number>();

  /** Throws a ReplyError if the filter is invalid. */
  static check({ filter }: IndexDefinition): void {
    if (filter !== undefined) compileExpression(filter, () => 0);
  }

  constructor(definition: IndexDefinition) {
    const { filter, languageField, scoreField } = definition;
    const columns = this.#columns;
    const columnOf = (name: string): number => columns.getOrInsert(name, columns.size);
    this.#definition = definition;
    this.#filter = filter === undefined ? undefined : compileExpression(filter, columnOf);
    this.sharedIdentifiers = [languageField, scoreField].filter((field) => field !== undefined);
  }

  /** The fields of a hash that the options read, apart from those in the schema. */
  get hashFields(): string[] {
    return [...this.sharedIdentifiers, ...this.#columns.keys()];
  }

  /** An expression that fails, such as for a missing value, does not admit the document. Throws at a limit. */
  admits(key: string, source: Source, onWork: (amount: number) => void): boolean {
    if (this.#filter === undefined) return true;
    const row: Row = [];
    const inputs = Array.from(this.#columns, ([name, column]) => ({ name, column }));
    loadInputs(this.#definition, inputs, source, row);
    if (this.#columns.has(KEY_NAME)) row[this.#columns.get(KEY_NAME)!] = key;
    let polls = 0;
    const poll = (): boolean => {
      onWork(256 * 1024);
      if (++polls > MAX_FILTER_POLLS) throw new DocumentLimitError("The FILTER of the index takes too long");
      return false;
    };
    try {
      return isTrue(this.#filter(row, new Meter(new Budget(poll))));
    } catch (error) {
      if (error === OUT_OF_MEMORY || error instanceof DocumentLimitError || !(error instanceof ReplyError))
        throw error;
      return false;
    }
  }

  languageOf(source: Source): Language {
    const { language, languageField } = this.#definition;
    return languageField === undefined
      ? language
      : (findLanguage(textAt(source, languageField) ?? "") ?? language);
  }

  /** The engine stores a score in 32 bits, and needs one that is not negative. */
  scoreOf(source: Source): number {
    const { defaultScore, scoreField } = this.#definition;
    const score = scoreField === undefined ? NaN : parseNumeric(textAt(source, scoreField) ?? "");
    return score >= 0 && Math.fround(score) < Infinity ? Math.abs(score) : defaultScore;
  }
}

/** Returns undefined if the value is missing, or is neither a string nor a number. */
export function textAt(source: Source, identifier: string): string | undefined {
  if (source.type === "HASH") return source.get(identifier);
  const [cell] = source.match(identifier, 1);
  const type = cell === undefined ? undefined : source.typeOf(cell);
  return type === "string" ? source.string(cell!) : type === "number" ? source.text(cell!) : undefined;
}
