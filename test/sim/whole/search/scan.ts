// Reads the whole keyspace with ordinary commands, and extracts the values that an index must have for each key.
import { type Plain, plain, type Value as Reply } from "../../../support/resp.ts";
import type { Connection } from "../connection.ts";
import { STOP_WORDS } from "./documents.ts";
import type { Field, Schema } from "./schemas.ts";
import { decodeVector } from "./vectors.ts";

/** A hash or a JSON document. The key and the values of a hash are byte strings. */
export interface Stored {
  readonly key: string;
  readonly keyType: Schema["keyType"];
  readonly attributes: Readonly<Record<string, unknown>>;
}

/** By field type: the words of one text, a tag, a number, or the coordinates of a point or a vector. */
export type Value = readonly string[] | string | number | readonly number[];

export interface Document {
  readonly key: string;
  readonly note: unknown;
  readonly values: ReadonlyMap<Field, readonly Value[]>;
  /** Each attribute as it is stored, with hash values decoded from UTF-8. */
  readonly originals: ReadonlyMap<Field, unknown>;
}

export const bytesOf = (byteString: string): Buffer => Buffer.from(byteString, "latin1");

/** Like `plain`, but returns bulk strings as byte strings. */
export function withByteStrings(reply: Reply): Plain {
  if (reply.kind === "bulk") return reply.bytes.toString("latin1");
  return reply.kind === "array" ? reply.items.map(withByteStrings) : plain(reply);
}

/** @param connection must decode with `withByteStrings` */
export async function scan(connection: Connection): Promise<Stored[]> {
  const keys = (await connection.must("KEYS", "*")) as string[];
  const types = await connection.mustAll(keys.map((key) => ["TYPE", bytesOf(key)]));
  const read = async (type: string, command: string): Promise<[string, unknown][]> => {
    const chosen = keys.filter((_, i) => types[i] === type);
    // `mustAll` would take a vector that starts with "-" for an error.
    const replies = await connection.pipeline(chosen.map((key) => [command, bytesOf(key)]));
    return chosen.map((key, i) => [key, replies[i]]);
  };
  const hashes = (await read("hash", "HGETALL")).map(([key, reply]): Stored => {
    const words = reply as string[];
    const pairs = words.flatMap((name, i) => (i % 2 === 0 ? [[name, words[i + 1]]] : []));
    return { key, keyType: "HASH", attributes: Object.fromEntries(pairs) };
  });
  const documents = (await read("ReJSON-RL", "JSON.GET")).map(([key, reply]): Stored => ({
    key,
    keyType: "JSON",
    attributes: JSON.parse(String(bytesOf(reply as string))),
  }));
  // A hash whose last field has expired is gone.
  return [...hashes.filter(({ attributes }) => Object.keys(attributes).length > 0), ...documents];
}

/** Returns the documents of an index. A key with a value that does not fit its field's type is not among them. */
export function documentsOf(schema: Schema, keyspace: readonly Stored[]): Document[] {
  const { prefixes, fields } = schema;
  return keyspace.flatMap(({ key, keyType, attributes }) => {
    if (keyType !== schema.keyType) return [];
    if (prefixes.length > 0 && !prefixes.some((prefix) => key.startsWith(prefix))) return [];
    const decoded = (stored: unknown): unknown =>
      keyType === "HASH" && typeof stored === "string" ? String(bytesOf(stored)) : stored;
    const values = new Map<Field, Value[]>();
    for (const field of fields) {
      const stored = attributes[field.attribute];
      const parsed = elementsOf(schema, field, field.type === "VECTOR" ? stored : decoded(stored)).map(
        (element) => parse(schema, field, element),
      );
      if (parsed.includes(undefined)) return [];
      values.set(field, (parsed as Value[][]).flat());
    }
    const originals = new Map(fields.map((field) => [field, decoded(attributes[field.attribute])]));
    return { key, note: decoded(attributes["note"]), values, originals };
  });
}

function elementsOf({ keyType }: Schema, { attribute, type }: Field, stored: unknown): unknown[] {
  // The path of `tags` ends in [*], which selects nothing in a scalar.
  if (keyType === "JSON" && attribute === "tags" && !Array.isArray(stored)) return [];
  return (type === "VECTOR" ? [stored] : [stored].flat()).filter(
    (each) => each !== undefined && each !== null,
  );
}

/** Returns undefined if the element does not fit the field's type. */
function parse(schema: Schema, field: Field, element: unknown): Value[] | undefined {
  const isHash = schema.keyType === "HASH";
  if (field.type === "NUMERIC") {
    const number = isHash ? Number(element) : element;
    return typeof number === "number" && !Number.isNaN(number) ? [number] : undefined;
  }
  if (field.type === "VECTOR") {
    const vector = isHash ? decodeVector(bytesOf(element as string), schema) : element;
    return Array.isArray(vector) && vector.length === schema.dimensions ? [vector] : undefined;
  }
  if (typeof element !== "string") return undefined;
  if (field.type === "GEO") return element.includes(",") ? [element.split(",").map(Number)] : undefined;
  if (field.type === "TEXT") {
    const words = element.toLowerCase().match(/[\p{L}\d_]+/gu) ?? [];
    return [words.filter((word) => !(schema.stopWords ?? STOP_WORDS).includes(word))];
  }
  const separator = field.separator ?? (isHash ? "," : undefined);
  const tags = separator === undefined ? [element] : element.split(separator).map((tag) => tag.trim());
  return field.flags.includes("CASESENSITIVE") ? tags : tags.map((tag) => tag.toLowerCase());
}
