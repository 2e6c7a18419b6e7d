// Compares deployments through ordinary read commands. It shares no code with src/copy and does not use DUMP,
// so that one bug cannot hide in both a copy and its check. Large values are read in batches.
import { createHash } from "node:crypto";
import type { Client } from "../client.ts";
import { type Argument, printable, type Value } from "../resp.ts";
import { checkReply } from "../unexpected.ts";
import type { TestDeployment } from "./deployments.ts";

/** Facts about each key and library, by names such as `db0 "user:1"` and `library "answers"`. */
export type Contents = ReadonlyMap<string, Facts>;
/** Such as the type, the expiry time and a digest of the value. */
type Facts = Readonly<Record<string, string>>;

export interface CompareOptions {
  /** Receives each key as a byte string. Default: all keys. */
  readonly includes?: (key: string, database: number) => boolean;
  /** Names of facts to leave out, such as "entries read". */
  readonly ignoredFacts?: readonly string[];
  readonly ignoresFunctions?: boolean;
}

const BATCH = 500;
const STRING_BATCH_BYTES = 1 << 20;

/** A reply whose strings and numbers are byte strings. */
type Tree = string | null | Tree[];

function treeOf(value: Value): Tree {
  if ("bytes" in value) return value.bytes.toString("latin1");
  if ("items" in value) return value.items.map(treeOf);
  return "text" in value ? value.text : null;
}

async function read<T extends Tree = string>(client: Client, ...request: Argument[]): Promise<T> {
  const { value } = await client.reply(...request);
  checkReply(value, request);
  return treeOf(value) as T;
}

const bytes = (text: string): Buffer => Buffer.from(text, "latin1");
const quoted = (text: string): string => `"${printable(bytes(text), Infinity)}"`;
const digestOf = (tree: Tree): string => createHash("sha1").update(JSON.stringify(tree)).digest("hex");

function pairsOf<T extends Tree>(items: readonly T[]): [string, T][] {
  return Array.from({ length: items.length / 2 }, (_, i) => [items[2 * i] as string, items[2 * i + 1]!]);
}

/** Yields the batches of SCAN, HSCAN or SSCAN. */
async function* scan(client: Client, ...command: Argument[]): AsyncGenerator<string[]> {
  let cursor = "0";
  do {
    const [next, items] = await read<[string, string[]]>(client, ...command, cursor, "COUNT", BATCH);
    if (items.length > 0) yield items;
    cursor = next;
  } while (cursor !== "0");
}

/** Digests the items from `readRange`, whose bounds are inclusive. */
async function digestRanges(
  length: number,
  step: number,
  readRange: (first: number, last: number) => Promise<Tree>,
): Promise<Facts> {
  let value = "";
  for (let first = 0; first < length; first += step)
    value = digestOf([value, await readRange(first, first + step - 1)]);
  return { length: String(length), value };
}

/** Returns a digest that does not depend on the order of the items, and that can be added to others. */
const sumOf = (items: readonly Tree[]): bigint =>
  items.reduce((sum, item) => sum + BigInt(Bun.hash(JSON.stringify(item))), 0n);

async function readSet(client: Client, key: Buffer): Promise<Facts> {
  let sum = 0n;
  for await (const members of scan(client, "SSCAN", key)) sum += sumOf(members);
  return { length: await read(client, "SCARD", key), value: sum.toString(16) };
}

async function readHash(client: Client, key: Buffer, hasFieldExpiries: boolean): Promise<Facts> {
  let [values, expiries] = [0n, 0n];
  for await (const items of scan(client, "HSCAN", key)) {
    const pairs = pairsOf(items);
    values += sumOf(pairs);
    if (!hasFieldExpiries) continue;
    const fields = pairs.map(([field]) => bytes(field));
    const times = await read<string[]>(client, "HPEXPIRETIME", key, "FIELDS", fields.length, ...fields);
    expiries += sumOf(pairs.flatMap(([field], i) => (times[i] === "-1" ? [] : [[field, times[i]!]])));
  }
  const length = await read(client, "HLEN", key);
  return { length, value: values.toString(16), "field expiries": expiries.toString(16) };
}

/** Servers print the same score with different digits. */
const scoreOf = (text: string): string => (text.endsWith("inf") ? text : String(Number(text)));

/** Leaves out idle times, the lag, which each server estimates in its own way, and the layout in memory. */
async function readStream(client: Client, key: Buffer): Promise<Facts> {
  let value = "";
  for (let start = "-"; ;) {
    const entries = await read<[string, Tree][]>(client, "XRANGE", key, start, "+", "COUNT", BATCH);
    if (entries.length === 0) break;
    value = digestOf([value, entries]);
    start = `(${entries.at(-1)![0]}`;
  }
  const records = async (...request: Argument[]): Promise<Record<string, Tree>[]> =>
    (await read<Tree[][]>(client, "XINFO", ...request)).map((items) => Object.fromEntries(pairsOf(items)));
  const groups = await records("GROUPS", key);
  const [consumers, pending]: [Tree[], Tree[]] = [[], []];
  for (const group of groups) {
    const name = bytes(group["name"] as string);
    consumers.push((await records("CONSUMERS", key, name)).map((consumer) => consumer["name"]!));
    const entries = await read<string[][]>(client, "XPENDING", key, name, "-", "+", 1e9);
    pending.push(entries.map(([id, consumer, , deliveries]) => [id!, consumer!, deliveries!]));
  }
  const info = new Map(pairsOf(await read<Tree[]>(client, "XINFO", "STREAM", key)));
  const counters = ["length", "last-generated-id", "max-deleted-entry-id", "entries-added"];
  return {
    ...Object.fromEntries(counters.map((name) => [name, String(info.get(name))])),
    value,
    groups: JSON.stringify(groups.map((group) => [group["name"], group["last-delivered-id"]])),
    "entries read": JSON.stringify(groups.map((group) => group["entries-read"])),
    consumers: JSON.stringify(consumers),
    "pending entries": JSON.stringify(pending),
  };
}

async function readValue(
  client: Client,
  key: Buffer,
  type: string,
  hasFieldExpiries: boolean,
): Promise<Facts> {
  const lengthBy = async (command: string): Promise<number> => Number(await read(client, command, key));
  switch (type) {
    case "string":
      return digestRanges(await lengthBy("STRLEN"), STRING_BATCH_BYTES, (first, last) =>
        read(client, "GETRANGE", key, first, last),
      );
    case "list":
      return digestRanges(await lengthBy("LLEN"), BATCH, (first, last) =>
        read(client, "LRANGE", key, first, last),
      );
    case "zset":
      return digestRanges(await lengthBy("ZCARD"), BATCH, async (first, last) => {
        const items = await read<string[]>(client, "ZRANGE", key, first, last, "WITHSCORES");
        return pairsOf(items).map(([member, score]) => [member, scoreOf(score)]);
      });
    case "set":
      return readSet(client, key);
    case "hash":
      return readHash(client, key, hasFieldExpiries);
    case "stream":
      return readStream(client, key);
    default:
      return {};
  }
}

async function readKeys(
  client: Client,
  hasFieldExpiries: boolean,
  { includes = () => true }: CompareOptions,
): Promise<Map<string, Facts>> {
  const found = new Map<string, Facts>();
  for (const [, number] of (await client.text("INFO", "keyspace")).matchAll(/^db(\d+):/gm)) {
    const database = Number(number);
    await client.ok("SELECT", database);
    const readKey = async (name: string): Promise<void> => {
      const key = bytes(name);
      const [type, expiry] = await Promise.all([read(client, "TYPE", key), read(client, "PEXPIRETIME", key)]);
      if (type === "none") return;
      const value = await readValue(client, key, type, hasFieldExpiries);
      found.set(`db${database} ${quoted(name)}`, { type, expiry, ...value });
    };
    for await (const keys of scan(client, "SCAN"))
      await Promise.all(keys.filter((key) => includes(key, database)).map(readKey));
  }
  return found;
}

async function readLibraries(client: Client): Promise<Map<string, string>> {
  const libraries = await read<Tree[][]>(client, "FUNCTION", "LIST", "WITHCODE");
  const records = libraries.map((items) => new Map(pairsOf(items)));
  return new Map(
    records.map((each) => [each.get("library_name") as string, digestOf(each.get("library_code")!)]),
  );
}

/** Reads all databases and libraries of a deployment that no client is changing. Throws if two masters have a key. */
export async function readContents(
  deployment: TestDeployment,
  options: CompareOptions = {},
): Promise<Contents> {
  const contents = new Map<string, Facts>();
  const hasFieldExpiries = deployment.product !== "redis-7.0";
  for (const keys of await deployment.withMasters((client) => readKeys(client, hasFieldExpiries, options)))
    for (const [name, facts] of keys) {
      if (contents.has(name)) throw new Error(`two masters of ${deployment.address} have ${name}`);
      contents.set(name, facts);
    }
  const masters = options.ignoresFunctions ? [] : await deployment.withMasters(readLibraries);
  for (const name of new Set(masters.flatMap((libraries) => Array.from(libraries.keys())))) {
    const versions = new Set(masters.map((libraries) => libraries.get(name) ?? "missing on a master"));
    contents.set(`library ${quoted(name)}`, { code: [...versions].toSorted().join(", ") });
  }
  return contents;
}

/** Describes each difference between two deployments, or their contents at an earlier time. */
export async function differences(
  expected: TestDeployment | Contents,
  actual: TestDeployment | Contents,
  options: CompareOptions = {},
): Promise<string[]> {
  const contentsOf = async (side: TestDeployment | Contents): Promise<Contents> =>
    "withMasters" in side ? readContents(side, options) : side;
  const [before, after] = await Promise.all([contentsOf(expected), contentsOf(actual)]);
  const found = [...after.keys()].filter((name) => !before.has(name)).map((name) => `${name} is unexpected`);
  for (const [name, facts] of before) {
    const other = after.get(name);
    const fact = Object.keys(facts).find(
      (each) => facts[each] !== other?.[each] && !options.ignoredFacts?.includes(each),
    );
    if (other === undefined) found.push(`${name} is missing`);
    else if (fact !== undefined) found.push(`${name} differs in ${fact}: ${other[fact]}, not ${facts[fact]}`);
  }
  return found.toSorted();
}
