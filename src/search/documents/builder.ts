// Builds what an index stores about one document, field by field.
import type { FieldValues, IndexedDocument, Patch, Revision, SortValue } from "../../engine/search/model.ts";
import type { Source } from "../../engine/search/source.ts";
import type { DocumentQuotas } from "../analysis/quotas.ts";
import { tagsOf } from "../analysis/tags.ts";
import { foldCase, stopWordsOf } from "../analysis/terms.ts";
import { TermCollector } from "../analysis/text.ts";
import type { Field, IndexDefinition } from "../definition/model.ts";
import { isMissing, pointOf, readNumbers, readTexts, readVectors } from "./values.ts";

export class DocumentBuilder {
  readonly #score: number;
  readonly #quotas: DocumentQuotas;
  readonly #collector: TermCollector;
  readonly #values: (FieldValues | undefined)[] = [];
  readonly #sortValues: (SortValue | undefined)[] = [];

  constructor(
    definition: IndexDefinition,
    quotas: DocumentQuotas,
    language = definition.language,
    score = definition.defaultScore,
  ) {
    this.#quotas = quotas;
    this.#score = score;
    this.#collector = new TermCollector(stopWordsOf(definition), language, quotas);
  }

  /** Call it for each field, in the order of the schema. Throws a ReplyError if a value does not fit the field. */
  add(source: Source, field: Field, position: number): void {
    while (this.#values.length < position) this.#push(field, [], undefined); // a patch omits these fields
    const count = this.#addValues(source, field);
    if (count === 0 && field.indexesMissing && isMissing(source, field)) this.#collector.addMissing(position);
  }

  finish(revision: Revision | undefined, patch: Patch | undefined): IndexedDocument {
    const { terms, length } = this.#collector;
    const [values, sortValues] = [this.#values, this.#sortValues];
    return { terms, length, score: this.#score, values, sortValues, revision, patch };
  }

  /** Returns the number of values. */
  #addValues(source: Source, field: Field): number {
    const quotas = this.#quotas;
    if (field.type === "VECTOR")
      return this.#push(field, readVectors(source, field, quotas.vectors), undefined);
    if (field.type === "NUMERIC") {
      const numbers = readNumbers(source, field);
      quotas.entries.spend(numbers.length);
      return this.#push(field, numbers, numbers[0]);
    }
    const texts = readTexts(source, field);
    const sortValue = field.isSortable ? sortText(field, texts[0]) : undefined;
    if (field.type === "TEXT" && field.isIndexed) this.#collector.add(field, texts);
    if (field.type === "GEO") quotas.entries.spend(texts.length);
    if (field.type === "TEXT") this.#push(field, [], sortValue);
    else
      this.#push(field, field.type === "TAG" ? tagsOf(field, texts, quotas) : texts.map(pointOf), sortValue);
    return texts.length;
  }

  #push(field: Field, values: FieldValues, sortValue: SortValue | undefined): number {
    this.#values.push(field.isIndexed && values.length > 0 ? values : undefined);
    this.#sortValues.push(sortValue);
    return values.length;
  }
}

/** Returns the sort value of a SORTABLE field. */
export const sortText = (field: Field, text: string | undefined): string | undefined =>
  text === undefined || field.isUnnormalized ? text : foldCase(text);
