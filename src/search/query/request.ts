// FT.SEARCH after parsing. All texts are byte strings (base/byte-text.ts).
import type { Query } from "../../engine/search/model.ts";
import type { IndexDefinition } from "../definition/model.ts";
import type { Markup } from "./markup.ts";

/** One entry of RETURN. */
export interface ReturnedField {
  /** A name in the schema, a field of the hash, a JSON path, or the name of the distance. */
  readonly source: string;
  /** The name in the reply: the alias after AS, or else the source. */
  readonly label: string;
}

export interface SearchRequest extends Query {
  readonly dialect: number;
  /** `all` without RETURN; `none` with NOCONTENT or `RETURN 0`. */
  readonly content: "all" | "none" | readonly ReturnedField[];
  /** HIGHLIGHT and SUMMARIZE. */
  readonly markup?: Markup | undefined;
  /** The name under which the reply has the distance of a vector query. */
  readonly distanceName: string | undefined;
  /** WITHSCORES, EXPLAINSCORE, WITHPAYLOADS and WITHSORTKEYS. */
  readonly showsScores: boolean;
  readonly explainsScores: boolean;
  readonly showsPayloads: boolean;
  readonly showsSortKeys: boolean;
  /** TIMEOUT. */
  readonly timeoutMs: number | undefined;
}

/** True if a returned value is the JSON array of all matches of its path, instead of the first match. */
export const returnsAllMatches = ({ keyType }: IndexDefinition, dialect: number): boolean =>
  keyType === "JSON" && dialect >= 3;
