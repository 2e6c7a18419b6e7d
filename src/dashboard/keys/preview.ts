// Reads a bounded part of a value. Only a string can be read in part, so the other types limit the number of
// elements by their estimated size, and a JSON document is read only if it is small.
import { bytesOf } from "../../base/byte-text.ts";
import { escapeBytes, escapeStart } from "../../base/key-text.ts";
import { count, grouped } from "../../base/numbers.ts";
import type { CommandLink } from "../../client/command-link.ts";
import { shortReasonOf } from "../../client/errors.ts";
import * as types from "../../rdb/module-types.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import { formatJson } from "./json-text.ts";
import { arrayOf, type Ask, askAboutKey, ignoreRefusal, redirectOf, stringsOf } from "./key-requests.ts";
import type { ValuePreview } from "./model.ts";
import { readSeries } from "./series-preview.ts";

const MAX_ROWS = 100;
const MAX_CELL_BYTES = 512;
const MAX_STRING_BYTES = 4096;
/** A deeper document is not indented. */
const MAX_INDENTED_DEPTH = 16;
/** Limits the estimated size of the elements that a node sends for one preview. */
const MAX_TRANSFER_BYTES = 1_048_576;

type Table = Pick<ValuePreview, "size" | "columns" | "rows" | "plot" | "notice">;

interface Collection {
  readonly lengthCommand: string;
  readonly noun: string;
  readonly columns: readonly string[];
  /** True if the rows are a random sample. HSCAN and SSCAN are unsuitable, because COUNT is not a limit. */
  readonly isSampled?: boolean;
  /** True if `read` skips large values itself. */
  readonly canSkipValues?: boolean;
  /** Returns at most `limit` rows of byte strings. */
  read(ask: Ask, limit: number): Promise<string[][]>;
}

const COLLECTIONS = new Map(
  Object.entries<Collection>({
    list: {
      lengthCommand: "LLEN",
      noun: "element",
      columns: ["Index", "Element"],
      read: async (ask, limit) =>
        stringsOf(await ask("LRANGE", 0, limit - 1)).map((element, i) => [String(i), element]),
    },
    hash: {
      lengthCommand: "HLEN",
      noun: "field",
      columns: ["Field", "Value"],
      isSampled: true,
      canSkipValues: true,
      read: async (ask, limit) =>
        Promise.all(
          stringsOf(await ask("HRANDFIELD", limit))
            .toSorted()
            .map((field) => readField(ask, field)),
        ),
    },
    set: {
      lengthCommand: "SCARD",
      noun: "member",
      columns: ["Member"],
      isSampled: true,
      read: async (ask, limit) =>
        stringsOf(await ask("SRANDMEMBER", limit))
          .toSorted()
          .map((member) => [member]),
    },
    zset: {
      lengthCommand: "ZCARD",
      noun: "member",
      columns: ["Member", "Score"],
      read: async (ask, limit) =>
        Array.from(fieldsOf(await ask("ZRANGE", 0, limit - 1, "WITHSCORES")), stringsOf),
    },
    stream: {
      lengthCommand: "XLEN",
      noun: "message",
      columns: ["ID", "Fields"],
      read: async (ask, limit) => arrayOf(await ask("XRANGE", "-", "+", "COUNT", limit)).map(streamRow),
    },
    [types.SUGGESTIONS_TYPE.name]: {
      lengthCommand: "FT.SUGLEN",
      noun: "suggestion",
      columns: ["Suggestion", "Payload"],
      read: async (ask, limit) =>
        Array.from(fieldsOf(await ask("FT.SUGGET", "", "WITHPAYLOADS", "MAX", limit)), ([text, payload]) => [
          text,
          String(payload ?? ""),
        ]),
    },
    [types.VECTOR_SET_TYPE.name]: {
      lengthCommand: "VCARD",
      noun: "element",
      columns: ["Element", "Attributes"],
      read: async (ask, limit) =>
        Promise.all(
          stringsOf(await ask("VRANGE", "-", "+", limit)).map(async (element) => [
            element,
            String((await ask("VGETATTR", bytesOf(element))) ?? ""),
          ]),
        ),
    },
  }),
);

/** A filter or a sketch cannot list its items, so its table has the reply to an INFO command. */
interface Sketch {
  readonly command: string;
  /** The field of the reply that counts the items, if there is one. */
  readonly itemsField?: string;
}

const SKETCHES = new Map<string, Sketch>([
  [types.BLOOM_TYPE.name, { command: "BF.INFO", itemsField: "Number of items inserted" }],
  [types.CUCKOO_TYPE.name, { command: "CF.INFO", itemsField: "Number of items inserted" }],
  [types.COUNT_MIN_TYPE.name, { command: "CMS.INFO", itemsField: "count" }],
  [types.TOP_K_TYPE.name, { command: "TOPK.INFO" }],
  [types.T_DIGEST_TYPE.name, { command: "TDIGEST.INFO", itemsField: "Observations" }],
]);

/** Returns undefined if the key does not exist. Rejects with the error reply if the node redirects. */
export async function readPreview(link: CommandLink, key: Uint8Array): Promise<ValuePreview | undefined> {
  const ask: Ask = (command, ...args) => askAboutKey(link, command, key, ...args);
  const [, type, ttlMs, usage] = await Promise.all([
    link.ask("CLIENT", "NO-TOUCH", "ON").catch(ignoreRefusal), // a preview should not affect eviction
    ask("TYPE").then(String),
    ask("PTTL").catch(ignoreRefusal),
    askAboutKey(link, "MEMORY", "USAGE", key, "SAMPLES", MAX_ROWS).catch(ignoreRefusal),
  ]);
  if (type === "none") return undefined;
  const memoryBytes = amountOf(usage);
  const table = await readTable(ask, type, memoryBytes).catch((error: unknown) => {
    if (redirectOf(error) !== undefined) throw error;
    return noTable(`Cannot read the value: ${shortReasonOf(error)}`);
  });
  return { type: escapeBytes(type), ttlMs: amountOf(ttlMs), memoryBytes, ...table };
}

const amountOf = (reply: ReplyValue | undefined): number | undefined =>
  typeof reply === "number" && reply >= 0 ? reply : undefined;

const noTable = (notice: string): Table => ({ columns: [], rows: [], notice });

async function readTable(ask: Ask, type: string, memoryBytes: number | undefined): Promise<Table> {
  if (type === "string") return readString(ask);
  if (type === types.JSON_TYPE.name) return readDocument(ask, memoryBytes);
  if (type === types.SERIES_TYPE.name) {
    const { properties, ...series } = await readSeries(ask);
    return { ...series, ...propertyTable(properties) };
  }
  const sketch = SKETCHES.get(type);
  if (sketch !== undefined) return readSketch(ask, sketch);
  const collection = COLLECTIONS.get(type);
  if (collection === undefined) return noTable("This type has no preview.");
  return readCollection(ask, collection, memoryBytes ?? 0);
}

async function readString(ask: Ask): Promise<Table> {
  const [length, start] = await Promise.all([
    ask("STRLEN").then(Number),
    ask("GETRANGE", 0, MAX_STRING_BYTES),
  ]);
  return textTable(escapeStart(String(start), MAX_STRING_BYTES), length);
}

/** @param length the size of the whole value in bytes */
const textTable = (cell: string, length: number): Table => ({
  size: count(length, "byte"),
  columns: ["Value"],
  rows: [[cell]],
  notice: length > MAX_STRING_BYTES ? `Showing the first ${grouped(MAX_STRING_BYTES)} bytes.` : undefined,
});

async function readDocument(ask: Ask, memoryBytes: number | undefined): Promise<Table> {
  if (memoryBytes === undefined)
    return noTable("Cannot show the document: MEMORY USAGE did not report its size.");
  if (memoryBytes > MAX_TRANSFER_BYTES)
    return noTable("The document is too large to show. Read a part of it with JSON.GET and a path.");
  const text = String((await ask("JSON.GET")) ?? "(deleted)");
  if (text.length > MAX_STRING_BYTES) return textTable(escapeStart(text, MAX_STRING_BYTES), text.length);
  return textTable(escapeBytes(formatJson(text, MAX_INDENTED_DEPTH) ?? text), text.length);
}

async function readSketch(ask: Ask, { command, itemsField }: Sketch): Promise<Table> {
  const properties = fieldsOf(await ask(command));
  return {
    size: itemsField && count(Number(properties.get(itemsField)), "item"),
    ...propertyTable(Array.from(properties, ([name, value]) => [name, String(value ?? "none")])),
  };
}

/** @param properties names and values, as byte strings */
const propertyTable = (properties: readonly string[][]): Table => ({
  columns: ["Property", "Value"],
  rows: properties.slice(0, MAX_ROWS).map((row) => row.map((cell) => escapeStart(cell, MAX_CELL_BYTES))),
  notice: properties.length > MAX_ROWS ? `Showing the first ${MAX_ROWS} properties.` : undefined,
});

async function readCollection(ask: Ask, collection: Collection, memoryBytes: number): Promise<Table> {
  const { lengthCommand, noun, columns, canSkipValues } = collection;
  const length = Number(await ask(lengthCommand));
  const size = count(length, noun);
  const averageBytes = canSkipValues || length === 0 ? 0 : memoryBytes / length;
  const limit = Math.min(MAX_ROWS, Math.floor(MAX_TRANSFER_BYTES / averageBytes));
  if (limit === 0) return { size, ...noTable(`The ${noun}s are too large to show.`) };
  const rows = await collection.read(ask, limit);
  return {
    size,
    columns,
    rows: rows.map((row) => row.map((cell) => escapeStart(cell, MAX_CELL_BYTES))),
    notice: describeOmissions(collection, rows, length),
  };
}

function describeOmissions(
  { noun, isSampled }: Collection,
  rows: readonly string[][],
  length: number,
): string | undefined {
  const sentences: string[] = [];
  if (rows.length < length)
    sentences.push(`Showing ${isSampled ? "a random sample of" : "the first"} ${count(rows.length, noun)}.`);
  if (rows.flat().some((cell) => cell.length > MAX_CELL_BYTES))
    sentences.push(`Cells are truncated to ${MAX_CELL_BYTES} bytes.`);
  return sentences.join(" ") || undefined;
}

async function readField(ask: Ask, field: string): Promise<string[]> {
  const name = bytesOf(field);
  const length = Number(await ask("HSTRLEN", name));
  if (length > MAX_TRANSFER_BYTES / MAX_ROWS) return [field, `(${count(length, "byte")}, too large to show)`];
  return [field, String((await ask("HGET", name)) ?? "(deleted)")];
}

function streamRow(entry: ReplyValue): string[] {
  const [id, fields] = arrayOf(entry);
  const pairs = stringsOf(fields).flatMap((name, i, all) => (i % 2 === 0 ? [`${name}: ${all[i + 1]}`] : []));
  return [String(id), pairs.join(", ")];
}
