// Builds large RDB files for the loading benchmark. A real server encodes and compresses a few thousand distinct
// values, and the file repeats those values under different keys.
import { Memory } from "../../src/engine/memory.ts";
import { Rdb } from "../../src/engine/rdb.ts";
import type { Client } from "../../test/support/client.ts";
import { length, text } from "../../test/support/rdb/rdbforms.ts";

export interface Shape {
  readonly name: string;
  /** Returns the requests that create a value. */
  create(key: string): string[][];
  /** The writer's `hash-max-listpack-entries`. Default: 512. */
  readonly hashThreshold?: number;
}

const SAMPLE_BYTES = 1_000_000;
const DUMP_FOOTER_BYTES = 10;
/** Valkey 9 has its own version numbers, but writes these shapes as version 11 does. */
const VALKEY_VERSION = 80;
const WORDS = ["pending", "shipped", "Lisbon", "Toronto", "premium", "trial", "mobile", "desktop"];
const ATTRIBUTES = ["status", "city", "plan", "device", "updated_at", "visits", "token", "email"];

let state = 1;
/** A fixed pseudo-random sequence, so that every run loads the same data. */
const below = (limit: number): number => (state = (state * 48_271) % 2_147_483_647) % limit;
const word = (): string => WORDS[below(WORDS.length)]!;
const token = (): string => [0, 1, 2].map(() => below(2 ** 30).toString(36)).join("");
const timeMs = (): string => String(1_700_000_000_000 + below(2 ** 30));
const email = (): string => `${word()}.${below(100_000)}@example.com`;
const VALUES = [word, word, word, word, timeMs, () => String(below(5000)), token, email];
const repeat = <T>(count: number, item: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => item(i));

const fields = (count: number): string[] =>
  repeat(count, (i) => [`${ATTRIBUTES[i % 8]}:${1000 + i}`, VALUES[i % 8]!()]).flat();
const document = (): string =>
  JSON.stringify({ id: token(), ...Object.fromEntries(ATTRIBUTES.map((name, i) => [name, VALUES[i]!()])) });
const member = (): string => `user:${token()}`;

const hash = (count: number) => (key: string) => [["HSET", key, ...fields(count)]];
const set = (count: number) => (key: string) => [["SADD", key, ...repeat(count, member)]];
const sortedSet = (count: number) => (key: string) => [
  ["ZADD", key, ...repeat(count, () => [timeMs(), member()]).flat()],
];

export const SHAPES: readonly Shape[] = [
  { name: "strings of 190 bytes", create: (key) => [["SET", key, document()]] },
  { name: "strings of 18 bytes", create: (key) => [["SET", key, token()]] },
  { name: "hashes of 120 fields, as listpacks", create: hash(120) },
  { name: "hashes of 500 fields, field by field", create: hash(500), hashThreshold: 128 },
  { name: "hashes of 600 fields", create: hash(600) },
  { name: "sorted sets of 50 members", create: sortedSet(50) },
  { name: "sorted sets of 300 members", create: sortedSet(300) },
  { name: "sets of 20 members", create: set(20) },
  { name: "sets of 10,000 members", create: set(10_000) },
  { name: "lists of 1000 elements", create: (key) => [["RPUSH", key, ...repeat(1000, email)]] },
  {
    name: "streams of 1000 entries",
    create: (key) => repeat(1000, (i) => ["XADD", key, `${1_700_000_000_000 + i * 37}-0`, ...fields(8)]),
  },
];

/** Returns DUMP payloads of the shape, and the writer's memory usage for them. */
async function sampleOf(writer: Client, shape: Shape): Promise<{ dumps: Buffer[]; usedBytes: number }> {
  await writer.ok("CONFIG", "SET", "hash-max-listpack-entries", String(shape.hashThreshold ?? 512));
  const dumps: Buffer[] = [];
  let usedBytes = 0;
  state = 1;
  for (let bytes = 0; bytes < SAMPLE_BYTES && dumps.length < 2000; bytes += dumps.at(-1)!.length) {
    const requests = [["DEL", "key"], ...shape.create("key"), ["MEMORY", "USAGE", "key"], ["DUMP", "key"]];
    const [usage, dump] = (await writer.mustAll(requests)).slice(-2).map(({ value }) => value);
    if (usage?.kind !== "integer" || dump?.kind !== "bulk") throw new Error(`cannot dump ${shape.name}`);
    usedBytes += Number(usage.text);
    dumps.push(Buffer.from(dump.bytes));
  }
  return { dumps, usedBytes };
}

/** Returns an RDB file of at least `sizeBytes`, with a checksum and with the size hints that a server writes. */
export async function fileOfShape(writer: Client, shape: Shape, sizeBytes: number): Promise<Buffer> {
  const { dumps, usedBytes } = await sampleOf(writer, shape);
  const values = dumps.map((dump) => dump.subarray(1, -DUMP_FOOTER_BYTES));
  const body = Buffer.allocUnsafe(sizeBytes + SAMPLE_BYTES);
  let keys = 0;
  let at = 0;
  for (; at < sizeBytes; keys++) {
    body[at] = dumps[keys % dumps.length]![0]!;
    body[at + 1] = body.write(`object:${keys}`, at + 2, "latin1");
    at += 2 + body[at + 1]!;
    at += values[keys % values.length]!.copy(body, at);
  }
  const version = dumps[0]!.readUInt16LE(dumps[0]!.length - DUMP_FOOTER_BYTES);
  const header = `REDIS${String(version >= VALKEY_VERSION ? 11 : version).padStart(4, "0")}`;
  const usedMemory = [0xfa, ...text("used-mem"), ...text(((usedBytes / dumps.length) * keys).toFixed(0))];
  const database = [0xfe, 0, 0xfb, ...length(keys), 0];
  const head = Buffer.from([...Buffer.from(header), ...usedMemory, ...database]);
  const file = Buffer.concat([head, body.subarray(0, at), Buffer.of(0xff), Buffer.alloc(8)]);
  const checksum = new Rdb(new Memory({ seed: [1, 2, 3, 4] })).crc64(0n, file.subarray(0, -8));
  file.writeBigUInt64LE(checksum, file.length - 8);
  return file;
}
