// The messages with which nodes compare their catalogs.
import type { Entry } from "./catalog.ts";

/** Returns all entries, unless the catalog has this digest. */
export interface Comparison {
  readonly type: "compare";
  readonly digest: string;
}

export type CatalogResponse<Definition> =
  { readonly type: "entries"; readonly entries: readonly Entry<Definition>[] } | { readonly type: "equal" };

/**
 * `unavailable` and `unreachable`: a later attempt may succeed. `refused`: the node does not support the request, or
 * denies access to this node. Their text is a predicate whose subject is the node. `failed`: the text is the client's
 * error.
 */
export interface Failure {
  readonly type: "unavailable" | "unreachable" | "refused" | "failed";
  readonly text: string;
}

export const unavailable = (text: string): Failure => ({ type: "unavailable", text });
