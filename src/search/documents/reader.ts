// Reads the keys of database 0 as the documents of one index. It hides expired keys and fields, and has no side
// effects, so it may run at any point between two engine calls.
import type { Memory } from "../../engine/memory.ts";
import type { Hit, IndexedDocument, SortValue } from "../../engine/search/model.ts";
import { type ByteBudget, type Source, withSource } from "../../engine/search/source.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import type { IndexDefinition } from "../definition/model.ts";
import type { SearchRequest } from "../query/request.ts";
import type { Content } from "../results/model.ts";
import { contentBudget, indexingBudget } from "./budget.ts";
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
      readonly recheckAtMs: number;
    }
  | { readonly kind: "document"; readonly document: IndexedDocument; readonly recheckAtMs: number };

export class DocumentReader {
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
    try {
      return this.#with(key, indexingBudget(), (source) => this.#analyze(source)) ?? { kind: "absent" };
    } catch (error) {
      if (error === OUT_OF_MEMORY) return { kind: "outOfMemory" };
      throw error;
    }
  }

  /** Returns the sort value of a field that is neither NUMERIC nor SORTABLE. Throws a ReplyError. */
  sortValue(key: string, field: number): SortValue | undefined {
    const { fields } = this.#definition;
    return this.#with(key, contentBudget(), (source) => fieldValue(source, fields[field]!)) ?? undefined;
  }

  /** Returns the fields of a result. Throws a ReplyError. */
  content(key: string, request: SearchRequest, hit: Hit): Content {
    if (request.content === "none") return [];
    return this.#with(key, contentBudget(), (source) => this.#content.build(source, request, hit)) ?? [];
  }

  #with<T>(key: string, budget: ByteBudget, use: (source: Source) => T): T | undefined {
    return withSource(this.#memory, key, this.#definition.keyType, budget, use);
  }

  #analyze(source: Source): ReadResult {
    const { fields } = this.#definition;
    const builder = new DocumentBuilder(this.#definition);
    let field = 0;
    try {
      for (; field < fields.length; field++) builder.add(source, fields[field]!);
    } catch (error) {
      if (error === OUT_OF_MEMORY || !(error instanceof ReplyError)) throw error;
      return { kind: "failed", field, message: error.message, recheckAtMs: recheckTime(source) };
    }
    return { kind: "document", document: builder.finish(), recheckAtMs: recheckTime(source) };
  }
}

const recheckTime = ({ expiresAtMs }: Source): number => (expiresAtMs === Infinity ? 0 : expiresAtMs);
