// Reads the keys of database 0 as the documents of one index. It hides expired keys and fields, and has no side
// effects, so it may run at any point between two engine calls.
import type { Memory } from "../../engine/memory.ts";
import type { Hit, IndexedDocument, SortValue } from "../../engine/search/model.ts";
import { DocumentLimitError, type ReadBudget, type Source, withSource } from "../../engine/search/source.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import { DocumentQuotas, Quota } from "../analysis/quotas.ts";
import type { IndexDefinition } from "../definition/model.ts";
import type { SearchRequest } from "../query/request.ts";
import type { Content } from "../results/model.ts";
import { DocumentBuilder } from "./builder.ts";
import { ContentBuilder, fieldValue } from "./content.ts";

/** `recheckAtMs` is the expiry time after which the result may change without a write, or 0. */
export type ReadResult =
  /** The key is missing, has expired or has another type. */
  | { readonly kind: "absent" }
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
  | { readonly kind: "document"; readonly document: IndexedDocument; readonly recheckAtMs: number };

/** Receives the work of reading, in bytes and steps of JSON paths. It may throw to end a query that is overdue. */
type OnWork = ReadBudget["onWork"];

const ignoreWork: OnWork = () => {};

const MAX_CONTENT_BYTES = 128 * 2 ** 20;

const contentBudget = (onWork: OnWork): ReadBudget => ({
  bytes: new Quota(MAX_CONTENT_BYTES, "bytes of returned fields"),
  onWork,
});

export class DocumentReader {
  /** The work of all calls of `read`, in bytes or their equivalent. */
  work = 0;
  readonly #memory: Memory;
  readonly #definition: IndexDefinition;
  readonly #content: ContentBuilder;

  constructor(memory: Memory, definition: IndexDefinition) {
    this.#memory = memory;
    this.#definition = definition;
    this.#content = new ContentBuilder(definition);
  }

  /** Returns true if the key has one of the index's prefixes. */
  covers(key: string): boolean {
    return this.#definition.prefixes.some((prefix) => key.startsWith(prefix));
  }

  read(key: string): ReadResult {
    const quotas = new DocumentQuotas();
    const budget = { bytes: quotas.bytes, onWork: (amount: number) => void (this.work += amount) };
    try {
      return this.#with(key, budget, (source) => this.#analyze(source, quotas)) ?? { kind: "absent" };
    } catch (error) {
      if (error === OUT_OF_MEMORY) return { kind: "outOfMemory" };
      throw error;
    } finally {
      this.work += quotas.work;
    }
  }

  /** Returns the sort value of a field that is neither NUMERIC nor SORTABLE. Throws a ReplyError. */
  sortValue(key: string, field: number, onWork = ignoreWork): SortValue | undefined {
    const { fields } = this.#definition;
    return (
      this.#with(key, contentBudget(onWork), (source) => fieldValue(source, fields[field]!)) ?? undefined
    );
  }

  /** Returns the fields of a result. Throws a ReplyError. */
  content(key: string, request: SearchRequest, hit: Hit, onWork = ignoreWork): Content {
    if (request.content === "none") return [];
    return (
      this.#with(key, contentBudget(onWork), (source) => this.#content.build(source, request, hit)) ?? []
    );
  }

  #with<T>(key: string, budget: ReadBudget, use: (source: Source) => T): T | undefined {
    return withSource(this.#memory, key, this.#definition.keyType, budget, use);
  }

  #analyze(source: Source, quotas: DocumentQuotas): ReadResult {
    const { fields } = this.#definition;
    const builder = new DocumentBuilder(this.#definition, quotas);
    let field = 0;
    try {
      for (; field < fields.length; field++) builder.add(source, fields[field]!);
    } catch (error) {
      if (error === OUT_OF_MEMORY || !(error instanceof ReplyError)) throw error;
      const isOverLimit = error instanceof DocumentLimitError;
      return { kind: "failed", field, message: error.message, isOverLimit, recheckAtMs: recheckTime(source) };
    }
    return { kind: "document", document: builder.finish(), recheckAtMs: recheckTime(source) };
  }
}

const recheckTime = ({ expiresAtMs }: Source): number => (expiresAtMs === Infinity ? 0 : expiresAtMs);
