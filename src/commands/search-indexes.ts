// The interface through which command handlers use the search indexes.
import type { Reply } from "../resp/reply.ts";
import type { AliasCommand } from "../search/aliases.ts";
import type { Client } from "./client.ts";

/** Replies, blocks the client until it can reply, or throws a ReplyError. `words` are the request's arguments. */
type SearchHandler = (client: Client, words: readonly string[], reply: Reply) => void;

export type ExplainCommand = "ft.explain" | "ft.explaincli";

/** The commands that FT.PROFILE can wrap. */
export type QueryKind = "search" | "aggregate" | "hybrid";

/** The search indexes. All texts are byte strings. */
export interface Search {
  readonly queries: SearchQueries;
  readonly alter: SearchHandler;
  alias(client: Client, command: AliasCommand, words: readonly string[], reply: Reply): void;
  readonly updateSynonyms: SearchHandler;
  describe(client: Client, command: "ft.aliaslist" | "ft.syndump", name: string, reply: Reply): void;
  readonly create: SearchHandler;
  readonly drop: SearchHandler;
  /** Throws a ReplyError unless the selected database has an index or an alias of that name. */
  requireIndex(client: Client, name: string): void;
  readonly info: SearchHandler;
  /** REPLCONF SEARCH, the request of another node of the cluster. */
  readonly serve: SearchHandler;
  /** Returns the indexes that the client sees. @param isOwn true to exclude those of another database */
  names(client: Client, isOwn: boolean): { readonly database: number; readonly names: readonly string[] };
  /** Returns the words of the index's definition, or undefined if the client may neither describe nor drop it. */
  definitionFor(client: Client, database: number, name: string): readonly string[] | undefined;
}

/** The search commands that take a query, or read its results. */
export interface SearchQueries {
  readonly search: SearchHandler;
  readonly tagValues: SearchHandler;
  aggregate(client: Client, kind: "aggregate" | "hybrid", words: readonly string[], reply: Reply): void;
  /** `words` are the arguments of the wrapped command. */
  profile(client: Client, kind: QueryKind, isLimited: boolean, words: readonly string[], reply: Reply): void;
  readonly cursor: SearchHandler;
  explain(client: Client, command: ExplainCommand, words: readonly string[], reply: Reply): void;
}
