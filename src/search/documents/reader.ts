// Reads the keys of database 0 as the documents of one index. It hides expired keys and fields, and has no side
// effects, so it may run at any point between two engine calls.
import type { Memory } from "../../engine/memory.ts";
import {
  groupOf,
  type Hit,
  type IndexedDocument,
  type Patch,
  type Revision,
  type SortValue,
} from "../../engine/search/model.ts";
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
  /** The index already has the document and its recheck time. */
  | { readonly kind: "unchanged" }
  | {
      readonly kind: "document";
      readonly document: IndexedDocument;
      readonly recheckAtMs: number;
      readonly revision: Revision | undefined;
      /** Defined if `document` has only the fields that have changed. */
      readonly patch: Patch | undefined;
    };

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
  readonly #memory: Memory;
  readonly #definition: IndexDefinition;
  readonly #content: ContentBuilder;
  readonly #weights: Patch["weights"];

  constructor(memory: Memory, definition: IndexDefinition) {
    this.#memory = memory;
    this.#definition = definition;
    this.#content = new ContentBuilder(definition);
    const weights: [word: number, stem: number][] = [];
    for (const field of definition.fields)
      if (field.type === "TEXT" && field.isIndexed) weights[field.textNumber] = weightsOf(field);
    this.#weights = Array.from(weights, (pair) => pair ?? [0, 0]);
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
      result = this.#with(key, budget, (source) => {
        const fingerprints = fingerprintsOf(this.#memory, source, this.#definition.fields, budget);
        return this.#analyze(source, quotas, fingerprints, indexed);
      });
    } catch (error) {
      if (error === OUT_OF_MEMORY) return { kind: "outOfMemory" };
      throw error;
    } finally {
      this.work += quotas.work;
    }
    // The usage of a patched document still includes the replaced values. Only the whole document can exceed a limit.
    if (result?.kind === "document" && (result.revision?.usage ?? 0) > FULL_USAGE) return this.read(key);
    return result ?? { kind: "absent" };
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
  content(key: string, request: SearchRequest, hit: Hit, onWork = ignoreWork): Content {
    if (request.content === "none") return [];
    return (
      this.#with(key, contentBudget(onWork), (source) => this.#content.build(source, request, hit)) ?? []
    );
  }

  #with<T>(key: string, budget: ReadBudget, use: (source: Source) => T): T | undefined {
    return withSource(this.#memory, key, this.#definition.keyType, budget, use);
  }

  #analyze(
    source: Source,
    quotas: DocumentQuotas,
    fingerprints: number[] | undefined,
    indexed: Indexed | undefined,
  ): ReadResult {
    const { fields } = this.#definition;
    const patch = fingerprints && indexed && this.#patch(indexed.fingerprints, fingerprints);
    if (patch?.groups === 0 && indexed!.recheckAtMs === recheckTime(source)) return { kind: "unchanged" };
    const builder = new DocumentBuilder(this.#definition, quotas);
    let field = 0;
    try {
      for (; field < fields.length; field++)
        if (patch === undefined || (patch.groups & (1 << groupOf(field))) !== 0)
          builder.add(source, fields[field]!);
        else builder.skip();
    } catch (error) {
      if (error === OUT_OF_MEMORY || !(error instanceof ReplyError)) throw error;
      const isOverLimit = error instanceof DocumentLimitError;
      return { kind: "failed", field, message: error.message, isOverLimit, recheckAtMs: recheckTime(source) };
    }
    const revision = fingerprints && {
      fingerprints,
      usage: quotas.usage + (patch === undefined ? 0 : indexed!.usage),
    };
    return {
      kind: "document",
      document: builder.finish(),
      recheckAtMs: recheckTime(source),
      revision,
      patch,
    };
  }

  /** Returns undefined if every field has changed. */
  #patch(before: readonly number[], after: readonly number[]): Patch | undefined {
    const { fields } = this.#definition;
    let groups = 0;
    let textFields = 0;
    let keepsField = false;
    for (let position = 0; position < fields.length; position++) {
      const field = fields[position]!;
      const group = groupOf(position);
      if (before[group] === after[group]) {
        keepsField = true;
      } else {
        groups |= 1 << group;
        if (field.type === "TEXT" && field.isIndexed) textFields |= 1 << field.textNumber;
      }
    }
    return keepsField ? { groups, textFields, weights: this.#weights } : undefined;
  }
}

const recheckTime = ({ expiresAtMs }: Source): number => (expiresAtMs === Infinity ? 0 : expiresAtMs);
