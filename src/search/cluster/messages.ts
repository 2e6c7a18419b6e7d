// The messages between a coordinator and the masters. A request is `REPLCONF SEARCH` followed by words. A response
// is an array of words. All texts are byte strings.
import { byteText } from "../../base/byte-text.ts";
import type { SlotBitmap } from "../../base/slot-bitmap.ts";
import type { Version } from "../../catalog/catalog.ts";
import type { CatalogResponse, Comparison, Failure } from "../../catalog/messages.ts";
import type { NodeId } from "../../cluster/bus/message.ts";
import { MALFORMED, WordReader } from "../../cluster/shard-queries/word-reader.ts";
import type { Statistics } from "../../engine/search/model.ts";
import type { CatalogEntry } from "../catalog.ts";
import type { IndexDefinition } from "../definition/model.ts";
import { decodeEntry, encodeEntry } from "../stored.ts";
import { STATISTICS } from "./statistics.ts";

/**
 * `delete` deletes the documents of an index. `check` runs its checks, and changes nothing. `checkIdle` also fails if a
 * TEMPORARY index was used within its idle time.
 */
const OPERATIONS = [
  "search",
  "aggregate",
  "hybrid",
  "tagvals",
  "info",
  "check",
  "checkIdle",
  "delete",
] as const;

/** What a coordinator asks of all slots. */
export interface Question {
  readonly operation: (typeof OPERATIONS)[number];
  /** The calling user. */
  readonly user: string;
  readonly name: string;
  readonly version: Version;
  /** The arguments of the command after the name. */
  readonly words: readonly string[];
  /**
   * The statistics for the scores, or `measure` to get the shard's part of them instead of results.
   * Without them, a shard uses its own.
   */
  readonly statistics?: Statistics | "measure" | undefined;
}

export const isRead = ({ operation }: Question): boolean =>
  ["search", "aggregate", "hybrid", "tagvals", "info"].includes(operation);

export type QueryRequest = { readonly type: "query"; readonly slots: SlotBitmap } & Question;

export type Lookup = "read" | "prepare" | "prepareSkip";

export type Request =
  | QueryRequest
  /**
   * Returns the entries that have one of the names, or have it as an alias. `prepare` also fails if a `write` would be
   * denied. `prepareSkip` is the same, and announces an FT.CREATE with SKIPINITIALSCAN.
   */
  | { readonly type: Lookup; readonly name: string; readonly others?: readonly string[] }
  /**
   * Stores the entries that are newer, and returns the entries that have these names afterwards. With `create`, a
   * definition replaces no other, and the response has the entry with the last name, or else the indexes that have
   * that name as an alias. `replace` has the entries on which a change is based, and then their revisions.
   * It stores nothing if a base is outdated, and returns only the entry with the last name.
   */
  | { readonly type: "write" | "create" | "replace"; readonly entries: readonly CatalogEntry[] }
  /** Runs FT.CURSOR for a user, on the node that has the cursor. */
  | {
      readonly type: "cursor";
      readonly user: string;
      readonly database: number;
      readonly words: readonly string[];
    }
  | Comparison;

export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly request: Request;
}

export interface AnswerResponse {
  readonly type: "answer";
  /** The slots that the master owns, imports or has keys in, and how long they have been unchanged. */
  readonly held: SlotBitmap;
  readonly stableMs: number;
  /** The slots that `result` is about, and why other requested slots are not. */
  readonly covered: SlotBitmap;
  readonly cause: string;
  readonly result: readonly string[];
}

/** A query gets `entries` if the master has another version of the definition, or none. */
export type Response =
  | AnswerResponse
  | { readonly type: "chunk"; readonly result: readonly string[] }
  | CatalogResponse<IndexDefinition>
  | Failure;

export const entriesOf = (response: Response): readonly CatalogEntry[] =>
  response.type === "entries" ? response.entries : [];

export const requestWords = ({ from, to, request }: Envelope): string[] => [
  from,
  to,
  request.type,
  ...argumentsOf(request),
];

function argumentsOf(request: Request): readonly string[] {
  switch (request.type) {
    case "query": {
      const { operation, user, name, version, slots, words, statistics } = request;
      return [
        ...statisticsWords(statistics),
        operation,
        user,
        name,
        String(version.counter),
        version.origin,
        byteText(slots),
        ...words,
      ];
    }
    case "read":
    case "prepare":
    case "prepareSkip":
      return [request.name, ...(request.others ?? [])];
    case "write":
    case "create":
    case "replace":
      return request.entries.map(encodeEntry);
    case "cursor":
      // Database 0 is implied. The first of `words` is READ or DEL.
      return [request.user, ...(request.database === 0 ? [] : [String(request.database)]), ...request.words];
    case "compare":
      return [request.digest];
    default:
      return request satisfies never;
  }
}

function statisticsWords(statistics: Question["statistics"]): string[] {
  if (statistics === undefined) return [];
  return statistics === "measure" ? [statistics] : ["statistics", ...STATISTICS.write(statistics)];
}

/** Throws a ReplyError. */
export function parseEnvelope(texts: readonly string[]): Envelope {
  const words = new WordReader(texts);
  return { from: words.text(), to: words.text(), request: readRequest(words) };
}

function readRequest(words: WordReader): Request {
  const type = words.oneOf([
    "query",
    "read",
    "prepare",
    "prepareExtended",
    "prepareRelease5",
    "prepareSkip",
    "write",
    "create",
    "replace",
    "cursor",
    "compare",
  ]);
  switch (type) {
    case "query": {
      const statistics = words.accept("statistics") ? STATISTICS.read(words) : words.accept("measure");
      const [operation, user, name] = [words.oneOf(OPERATIONS), words.text(), words.text()];
      const version = { counter: words.number(), origin: words.text() };
      return { type, operation, user, name, version, statistics, slots: words.slots(), words: words.rest() };
    }
    // A coordinator of protocol level 1 has three words for `prepare`.
    case "prepareExtended":
    case "prepareRelease5":
      return { type: "prepare", name: words.text(), others: words.rest() };
    case "read":
    case "prepare":
    case "prepareSkip":
      return { type, name: words.text(), others: words.rest() };
    case "write":
    case "create":
    case "replace":
      return { type, entries: readEntries(words) };
    case "cursor": {
      const [user, rest] = [words.text(), words.rest()];
      const database = Number(rest[0]) || 0;
      return { type, user, database, words: database === 0 ? rest : rest.slice(1) };
    }
    case "compare":
      return { type, digest: words.text() };
    default:
      return type satisfies never;
  }
}

export function responseWords(response: Response): string[] {
  const { type } = response;
  switch (type) {
    case "answer": {
      const { held, stableMs, covered, cause, result } = response;
      return [type, byteText(held), String(stableMs), byteText(covered), cause, ...result];
    }
    case "chunk":
      return [type, ...response.result];
    case "entries":
      return [type, ...response.entries.map(encodeEntry)];
    case "equal":
      return [type];
    default:
      return [type, response.text];
  }
}

/** Throws a ReplyError. */
export function parseResponse(texts: readonly string[]): Response {
  const words = new WordReader(texts);
  const type = words.oneOf(["answer", "chunk", "entries", "equal", "unavailable", "refused", "failed"]);
  switch (type) {
    case "answer": {
      const [held, stableMs, covered] = [words.slots(), words.number(), words.slots()];
      return { type, held, stableMs, covered, cause: words.text(), result: words.rest() };
    }
    case "chunk":
      return { type, result: words.rest() };
    case "entries":
      return { type, entries: readEntries(words) };
    case "equal":
      return { type };
    default:
      return { type, text: words.text() };
  }
}

function readEntries(words: WordReader): CatalogEntry[] {
  try {
    return words.rest().map(decodeEntry);
  } catch {
    throw MALFORMED;
  }
}
