// What the names in a syntax tree stand for: the fields of the index, and the values after PARAMS.
import type { FieldMask } from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Language } from "../../analysis/languages.ts";
import { parseNumeric } from "../../analysis/numbers.ts";
import { isStopWord } from "../../analysis/terms.ts";
import type { Field, IndexDefinition, Synonyms } from "../../definition/model.ts";
import { synonymsOf } from "../../definition/synonyms.ts";
import { echo, errorAt, overLimit } from "../errors.ts";
import { MAX_EXPANDED_SYNONYMS, MAX_QUERY_BYTES } from "../limits.ts";
import type { SearchOptions } from "../options.ts";
import { type Token, unescaped } from "../syntax/lexer.ts";
import type { Bound } from "../syntax/tree.ts";
import { type FieldTable, fieldTableOf, maskOf, type NumberedField } from "./fields.ts";

export class Bindings {
  readonly options: SearchOptions;
  readonly hints: IndexDefinition["hints"];
  readonly fields: FieldTable;
  readonly language: Language;
  readonly isStopWord: (word: string) => boolean;
  readonly #synonyms: Synonyms;
  /** A query can repeat a word that is in thousands of groups. */
  readonly #expansions = new Map<string, readonly string[]>();
  #synonymCount = 0;
  #sizeBytes = 0;

  constructor(definition: IndexDefinition, options: SearchOptions, query: string) {
    this.options = options;
    this.hints = definition.hints;
    this.fields = fieldTableOf(definition);
    this.language = options.language ?? definition.language;
    this.isStopWord = options.flags.has("NOSTOPWORDS") ? () => false : (word) => isStopWord(definition, word);
    this.#synonyms = definition.synonyms;
    this.#count(query);
  }

  synonymsOf(word: string): readonly string[] {
    const words = this.#expansions.get(word) ?? synonymsOf(this.#synonyms, word);
    this.#expansions.set(word, words);
    this.#synonymCount += words.length;
    if (this.#synonymCount > MAX_EXPANDED_SYNONYMS) throw overLimit(MAX_EXPANDED_SYNONYMS, "synonyms");
    return words;
  }

  /** Returns the value of a parameter, without counting it towards the size of the query. */
  parameter({ text: name }: Token): string {
    const value = this.options.parameters?.get(name);
    if (value === undefined) throw new ReplyError(`No such parameter \`${echo(name)}\``);
    return value;
  }

  /** Returns the text of a token, or the value of the parameter that it names. */
  text(token: Token): string {
    return token.isParameter ? this.#count(this.parameter(token)) : token.text;
  }

  number({ value, isNegated }: Bound): number {
    const number = parseNumeric(this.text(value));
    if (Number.isNaN(number)) throw this.invalidNumber(value);
    return isNegated ? -number : number;
  }

  invalidNumber(token: Token): ReplyError {
    if (!token.isParameter) return errorAt("Syntax error", token);
    return new ReplyError(
      `Invalid numeric value (${echo(this.parameter(token))}) for parameter \`${echo(token.text)}\``,
    );
  }

  /** Returns the named field, whatever its type. An unknown field is an error only in dialect 2. */
  anyField(name: Token): NumberedField | undefined {
    const field = this.fields.byName.get(unescaped(name.text));
    if (field === undefined && this.options.dialect === 2) throw errorAt("Unknown field", name);
    return field;
  }

  /** Returns the named field if it has the type. Any other field is an error only in dialect 2. */
  field<Type extends Field["type"]>(name: Token, type: Type): NumberedField<Type> | undefined {
    const field = this.anyField(name);
    if (field?.type === type) return field as NumberedField<Type>;
    if (this.options.dialect === 2) throw errorAt(`Expected a ${type} field`, name);
    return undefined;
  }

  textFields(names: readonly Token[]): FieldMask {
    return maskOf(
      names.flatMap((name) => this.field(name, "TEXT") ?? []).filter(({ isIndexed }) => isIndexed),
    );
  }

  #count(text: string): string {
    this.#sizeBytes += text.length;
    if (this.#sizeBytes > MAX_QUERY_BYTES) throw overLimit(MAX_QUERY_BYTES, "bytes");
    return text;
  }
}
