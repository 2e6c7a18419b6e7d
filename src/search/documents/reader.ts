// Reads the keys of a database as the documents of one index. It hides expired keys and fields, and has no side
// effects, so it may run at any point between two engine calls.
import type { Memory } from "../../engine/memory.ts";
import type { Hit, IndexedDocument, Patch, Revision, SortValue } from "../../engine/search/model.ts";
import { groupOf, hasField } from "../../engine/search/model.ts";
import {
  DocumentLimitError,
  fingerprintsOf,
  type ReadBudget,
  type Source,
  withSource,
} from "../../engine/search/source.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import { DocumentQuotas, FULL_USAGE, Quota } from "../analysis/quotas.ts";
import { weightsOf } from "../analysis/text.ts";
import type { IndexDefinition } from "../definition/model.ts";
import type { Highlighter } from "../highlights/highlighter.ts";
import type { SearchRequest } from "../query/request.ts";
import type { Content } from "../results/model.ts";
import { DocumentBuilder } from "./builder.ts";
import { ContentBuilder, fieldValue } from "./content.ts";
import { DocumentRules, textAt } from "./rules.ts";

/** `recheckAtMs` is the expiry time after which the result may change without a write, or 0. */
export type ReadResult =
  /** The key is missing, has expired or has another type. */
  | { readonly kind: "absent" }
  /** The FILTER of the index excludes the key. */
  | { readonly kind: "filtered"; readonly recheckAtMs: number }
  /** The key is unchanged, and reading it again may succeed. */
  | { readonly kind: "outOfMemory" }
  | {
      readonly kind: "failed";
      readonly field: number;
      readonly message: string;
      /** True if the values fit their fields, but the document exceeds a limit. */
      readonly isOverLimit: boolean;
      readonly recheckAtMs: number;
    }
  /** The index already has the document and its recheck time. */
  | { readonly kind: "unchanged" }
  | { readonly kind: "document"; readonly document: IndexedDocument; readonly recheckAtMs: number };

type Indexed = Revision & { readonly recheckAtMs: number };

/** Receives the work of reading, in bytes and steps of JSON paths. It may throw to end a query that is overdue. */
type OnWork = ReadBudget["onWork"];

const ignoreWork: OnWork = () => {};

const MAX_CONTENT_BYTES = 128 * 2 ** 20;

export const contentBudget = (onWork: OnWork): ReadBudget => ({
  bytes: new Quota(MAX_CONTENT_BYTES, "bytes of returned fields"),
  onWork,
});

export class DocumentReader {
  /** The work of all calls of `read`, in bytes or their equivalent. */
  work = 0;
  readonly rules: DocumentRules;
  readonly #memory: Memory;
  readonly #definition: IndexDefinition;
  readonly #content: ContentBuilder;
  readonly #weights: Patch["weights"];

  constructor(
    memory: Memory,
    definition: IndexDefinition,
    public database = 0,
  ) {
    this.#memory = memory;
    this.#definition = definition;
    this.rules = new DocumentRules(definition);
    this.#content = new ContentBuilder(definition);
    this.#weights = definition.fields.flatMap((field) => (field.type === "TEXT" ? weightsOf(field) : []));
  }

  /** Returns true if the key has one of the index's prefixes. */
  covers(key: string): boolean {
    return this.#definition.prefixes.some((prefix) => key.startsWith(prefix));
  }

  /** @param indexed what the index has of the key. Only the fields that differ from it are analysed. */
  read(key: string, indexed?: Indexed): ReadResult {
    const quotas = new DocumentQuotas();
    const budget = { bytes: quotas.bytes, onWork: this.#addWork };
    let result: ReadResult | undefined;
    try {
      result = this.#with(key, budget, (source) => this.#analyze(key, source, quotas, indexed));
    } catch (error) {
      if (error === OUT_OF_MEMORY) return { kind: "outOfMemory" };
      throw error;
    } finally {
      this.work += quotas.work;
    }
    // The usage of a patched document still includes the replaced values. Only the whole document can exceed a limit.
    const usage = result?.kind === "document" ? result.document.revision?.usage : undefined;
    return (usage ?? 0) > FULL_USAGE ? this.read(key) : (result ?? { kind: "absent" });
  }

  readonly #addWork = (amount: number): void => void (this.work += amount);

  /** Returns the sort value of a field that is neither NUMERIC nor SORTABLE. Throws a ReplyError. */
  sortValue(key: string, field: number, onWork = ignoreWork): SortValue | undefined {
    const { fields } = this.#definition;
    return (
      this.#with(key, contentBudget(onWork), (source) => fieldValue(source, fields[field]!)) ?? undefined
    );
  }

  /** Returns the fields of a result. Throws a ReplyError. */
  content(
    key: string,
    request: SearchRequest,
    hit: Hit,
    onWork = ignoreWork,
    highlighter?: Highlighter,
  ): Content {
    if (request.content === "none") return [];
    const build = (source: Source): Content => {
      const content = this.#content.build(source, request, hit);
      return highlighter?.apply(content, source, this.rules.languageOf(source)) ?? content;
    };
    return this.#with(key, contentBudget(onWork), build) ?? [];
  }

  /** Throws a ReplyError. */
  payload(key: string, onWork: OnWork): string | undefined {
    const { payloadField } = this.#definition;
    if (payloadField === undefined) return undefined;
    return this.#with(key, contentBudget(onWork), (source) => textAt(source, payloadField));
  }

  #with<T>(key: string, budget: ReadBudget, use: (source: Source) => T): T | undefined {
    return withSource(this.#memory, this.database, key, this.#definition.keyType, budget, use);
  }

  #analyze(key: string, source: Source, quotas: DocumentQuotas, indexed: Indexed | undefined): ReadResult {
    const { fields } = this.#definition;
    const { rules } = this;
    const fingerprints = fingerprintsOf(this.#memory, source, fields, this.#addWork, rules.sharedIdentifiers);
    const patch = fingerprints && indexed && this.#patch(indexed.fingerprints, fingerprints);
    let field = 0;
    try {
      if (!rules.admits(key, source, this.#addWork))
        return { kind: "filtered", recheckAtMs: recheckTime(source) };
      if (patch?.groups === 0 && indexed!.recheckAtMs === recheckTime(source)) return { kind: "unchanged" };
      const [language, score] = [rules.languageOf(source), rules.scoreOf(source)];
      const builder = new DocumentBuilder(this.#definition, quotas, language, score);
      for (; field < fields.length; field++)
        if (hasField(patch, field)) builder.add(source, fields[field]!, field);
      const usage = quotas.usage + (patch === undefined ? 0 : indexed!.usage);
      const document = builder.finish(fingerprints && { fingerprints, usage }, patch);
      return { kind: "document", document, recheckAtMs: recheckTime(source) };
    } catch (error) {
      if (error === OUT_OF_MEMORY || !(error instanceof ReplyError)) throw error;
      const isOverLimit = error instanceof DocumentLimitError;
      return { kind: "failed", field, message: error.message, isOverLimit, recheckAtMs: recheckTime(source) };
    }
  }

  /** Returns undefined if every field has changed. */
  #patch(before: readonly number[], after: readonly number[]): Patch | undefined {
    const { fields } = this.#definition;
    let groups = 0;
    let textFields = 0;
    for (let position = 0; position < fields.length; position++) {
      const field = fields[position]!;
      const group = groupOf(position);
      if (before[group] === after[group]) continue;
      groups |= 1 << group;
      if (field.type === "TEXT") textFields |= 1 << field.textNumber;
    }
    return groups >>> 0 === 2 ** after.length - 1
      ? undefined
      : { groups, textFields, weights: this.#weights };
  }
}

const recheckTime = ({ expiresAtMs }: Source): number => (expiresAtMs === Infinity ? 0 : expiresAtMs);
