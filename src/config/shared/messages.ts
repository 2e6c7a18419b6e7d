// The requests for the users and settings of a cluster. ID is the node's ID, or empty for any node.
//
//   REPLCONF SETTINGS compare ID DIGEST     replies `equal`, or `entries` followed by all entries
//   REPLCONF SETTINGS write ID [ENTRY ...]  stores the newer entries, and replies with the greatest version counter
//   REPLCONF SETTINGS keep ID               replaces the stored users of a former cluster with the running ones, and replies 1
//
// Only operators write. A node reads from the masters instead, so the nodes' user cannot change any user.
import type { CatalogResponse } from "../../catalog/messages.ts";
import { decodeEntry, encodeEntry, type SharedEntry } from "./entries.ts";

export type SharedResponse = CatalogResponse<readonly string[]>;

export const comparisonWords = (id = "", digest = ""): string[] => ["SETTINGS", "compare", id, digest];

export const writeWords = (id: string, entries: readonly SharedEntry[]): string[] => [
  "SETTINGS",
  "write",
  id,
  ...entries.map(encodeEntry),
];

export const keepWords = (id: string): string[] => ["SETTINGS", "keep", id];

/** Throws a ReplyError. */
export const parseComparison = ([type, ...entries]: readonly string[]): SharedResponse =>
  type === "equal" ? { type } : { type: "entries", entries: entries.map(decodeEntry) };
