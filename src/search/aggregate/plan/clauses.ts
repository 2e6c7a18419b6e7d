// Reads the clauses that FT.AGGREGATE and FT.HYBRID share. Names are resolved later, in the order of the steps.
import { ReplyError } from "../../../resp/errors.ts";
import { Cursor, isKeyword } from "../../definition/cursor.ts";
import { echo, overLimit } from "../../query/errors.ts";
import { MAX_ARGUMENTS, MAX_LISTED_FIELDS, MAX_RESULTS } from "../../query/limits.ts";
import { checkedName, unknownArgument } from "../../query/options.ts";
import { MAX_CLAUSES, MAX_EXPRESSION_BYTES, MAX_KEYS } from "../limits.ts";

export interface ReduceClause {
  readonly name: string;
  readonly words: readonly string[];
  readonly alias: string | undefined;
}

interface NamedSortKey {
  readonly name: string;
  isDescending: boolean;
}

interface PageClause {
  readonly kind: "page";
  order: NamedSortKey[] | undefined;
  offset: number;
  limit: number | undefined;
}

export type Clause =
  | { readonly kind: "load"; readonly fields: "*" | readonly (readonly [source: string, name: string])[] }
  /** FILTER has no name. */
  | { readonly kind: "expression"; readonly source: string; readonly name: string | undefined }
  | { readonly kind: "group"; readonly keys: readonly string[]; readonly reducers: readonly ReduceClause[] }
  | PageClause;

/** The options that `parseSearch` reads, with the number of their arguments. A list states its own. */
const QUERY_OPTIONS = {
  VERBATIM: 0,
  NOSTOPWORDS: 0,
  INORDER: 0,
  WITHCOUNT: 0,
  WITHOUTCOUNT: 0,
  DIALECT: 1,
  LANGUAGE: 1,
  SCORER: 1,
  SLOP: 1,
  TIMEOUT: 1,
  INFIELDS: "list",
  INKEYS: "list",
  PARAMS: "list",
} as const;

export type QueryOption = keyof typeof QUERY_OPTIONS;

export const ALL_QUERY_OPTIONS = Object.keys(QUERY_OPTIONS) as QueryOption[];

export const withoutAt = (name: string): string => (name.startsWith("@") ? name.slice(1) : name);

/** Reads the list after SORTBY. @param needsAt false if a property may lack its `@` */
export function readSortKeys(cursor: Cursor, needsAt = true): NamedSortKey[] {
  const order: NamedSortKey[] = [];
  for (const word of cursor.list("SORTBY")) {
    if (order.length > 0 && (isKeyword(word, "ASC") || isKeyword(word, "DESC")))
      order.at(-1)!.isDescending = isKeyword(word, "DESC");
    else if (word.startsWith("@") || !needsAt)
      order.push({ name: checkedName(withoutAt(word)), isDescending: false });
    else throw new ReplyError(`MISSING ASC or DESC after sort field (${echo(word)})`);
  }
  if (order.length > MAX_KEYS) throw overLimit(MAX_KEYS, "properties in SORTBY");
  return order;
}

export class ClauseReader {
  readonly cursor: Cursor;
  readonly clauses: Clause[] = [];
  /** The options for `parseSearch`. */
  readonly queryWords: string[] = [];
  #clauseCount = 0;
  #loadedFields = 0;
  #expressionBytes = 0;

  constructor(
    private readonly command: string,
    words: readonly string[],
  ) {
    if (words.length > MAX_ARGUMENTS) throw overLimit(MAX_ARGUMENTS, "arguments");
    this.cursor = new Cursor(words);
  }

  /** Returns false unless the next word is one of the options. */
  readQueryOption(options: readonly QueryOption[], words = this.queryWords): boolean {
    const { cursor } = this;
    const option = cursor.accept(...options);
    if (option === undefined) return false;
    words.push(option);
    if (QUERY_OPTIONS[option] === 1) words.push(cursor.word(option));
    if (QUERY_OPTIONS[option] !== "list") return true;
    const list = cursor.list(option);
    words.push(String(list.length), ...list);
    return true;
  }

  /** Returns false unless the next word starts a clause. */
  readClause(): boolean {
    const keyword = this.cursor.accept("LOAD", "APPLY", "FILTER", "GROUPBY", "SORTBY", "LIMIT");
    if (keyword === undefined) return false;
    this.#countClause();
    if (keyword === "LOAD") this.#readLoad();
    else if (keyword === "GROUPBY") this.#readGroup();
    else if (keyword === "SORTBY") this.#readOrder();
    else if (keyword === "LIMIT") this.#readLimit();
    else this.#readExpression(keyword);
    return true;
  }

  /** Throws the error for the next word. @param unsupported the options that RediSearch has */
  refuse(unsupported: readonly string[]): never {
    const { cursor } = this;
    const feature = cursor.accept(...unsupported);
    if (feature !== undefined) throw new ReplyError(`ERR ${feature} is not supported in ${this.command}`);
    throw unknownArgument(cursor, this.command);
  }

  #countClause(): void {
    if (++this.#clauseCount > MAX_CLAUSES) throw overLimit(MAX_CLAUSES, "clauses");
  }

  #readAlias(cursor = this.cursor): string | undefined {
    return cursor.accept("AS") && checkedName(cursor.word("AS"));
  }

  #readLoad(): void {
    if (this.cursor.accept("*")) {
      this.clauses.push({ kind: "load", fields: "*" });
      return;
    }
    const fields: [string, string][] = [];
    for (const list = new Cursor(this.cursor.list("LOAD")); !list.isAtEnd;) {
      if (++this.#loadedFields > MAX_LISTED_FIELDS) throw overLimit(MAX_LISTED_FIELDS, "fields in LOAD");
      const source = checkedName(withoutAt(list.word("LOAD")));
      fields.push([source, this.#readAlias(list) ?? source]);
    }
    this.clauses.push({ kind: "load", fields });
  }

  #readExpression(keyword: "APPLY" | "FILTER"): void {
    const source = this.cursor.word("APPLY/FILTER");
    if ((this.#expressionBytes += source.length) > MAX_EXPRESSION_BYTES)
      throw overLimit(MAX_EXPRESSION_BYTES, "bytes of expressions");
    const name = keyword === "APPLY" ? (this.#readAlias() ?? source) : undefined;
    this.clauses.push({ kind: "expression", source, name });
  }

  #readGroup(): void {
    const { cursor } = this;
    const keys = cursor.list("GROUPBY").map((word) => {
      if (word.startsWith("@")) return checkedName(word.slice(1));
      const name = echo(word);
      throw new ReplyError(
        `Bad arguments for GROUPBY: Unknown property \`${name}\`. Did you mean \`@${name}\`?`,
      );
    });
    if (keys.length > MAX_KEYS) throw overLimit(MAX_KEYS, "properties in GROUPBY");
    const reducers: ReduceClause[] = [];
    while (cursor.accept("REDUCE")) {
      this.#countClause();
      const name = checkedName(cursor.word("REDUCE"));
      reducers.push({ name, words: cursor.list(echo(name)).map(checkedName), alias: this.#readAlias() });
    }
    this.clauses.push({ kind: "group", keys, reducers });
  }

  /** As in RediSearch, the SORTBY and the LIMIT between two GROUPBYs are one step, at the place of the first. */
  #page(): PageClause {
    const last = this.clauses.findLast(({ kind }) => kind === "page" || kind === "group");
    if (last?.kind === "page") return last;
    const page: PageClause = { kind: "page", order: undefined, offset: 0, limit: undefined };
    this.clauses.push(page);
    return page;
  }

  #readOrder(): void {
    const { cursor } = this;
    const order = readSortKeys(cursor, this.command !== "FT.HYBRID");
    const max = cursor.accept("MAX") ? cursor.integer("MAX", 0, MAX_RESULTS) : 0;
    if (order.length === 0 && max === 0) return;
    const page = this.#page();
    if (page.order !== undefined)
      throw new ReplyError("Multiple SORTBY steps are not allowed. Sort multiple fields in a single step");
    page.order = order;
    if (max > 0) page.limit = max;
  }

  #readLimit(): void {
    const page = this.#page();
    page.offset = this.cursor.integer("LIMIT", 0, MAX_RESULTS);
    // Clients send a huge count to mean all rows. MAX_ROWS applies to the rows that exist.
    page.limit = this.cursor.integer("LIMIT", 0);
    if (page.limit === 0 && page.offset > 0)
      throw new ReplyError("The `offset` of the LIMIT must be 0 when `num` is 0");
  }
}
