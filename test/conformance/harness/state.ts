// Compares the whole keyspace of two servers: the keys, and the type, encoding, content and expiry time of
// each key. It includes the expiry times of hash fields.
import type { Client } from "../../support/client.ts";
import { type Argument, plain, printable, type Value } from "../../support/resp.ts";
import { contentsOf } from "../../support/vector-sets/contents.ts";
import { maskTimestamps } from "./timestamps.ts";
import type { Difference, Pair } from "./stream.ts";

/**
 * The two servers execute a command with a relative TTL at slightly different times, so expiry times may
 * differ by this much.
 */
const EXPIRY_TOLERANCE_MS = 30_000;

/** A DUMP payload ends with the RDB version and a checksum. slotmesh declares the oldest version that fits. */
const DUMP_FOOTER_BYTES = 10;

interface KeyState {
  readonly type: string;
  readonly encoding: string;
  readonly content: string;
  /** The expiry time of the key, followed by those of its hash fields. */
  readonly expiriesMs: readonly number[];
}

export async function compareState(pair: Pair): Promise<Difference[]> {
  const [theirs, ours] = await Promise.all([stateOf(pair.theirs), stateOf(pair.ours)]);
  const differences: Difference[] = [];
  for (const name of new Set([...theirs.keys(), ...ours.keys()])) {
    const [a, b] = [theirs.get(name), ours.get(name)];
    const why =
      a === undefined ? "exists only in ours" : b === undefined ? "exists only in theirs" : differ(a, b);
    if (why === undefined) continue;
    const key = printable(Buffer.from(name, "latin1"), 80);
    differences.push({ index: -1, name: "state", text: `key "${key}" at the end: ${why}` });
  }
  return differences;
}

/** Returns all keys, except expired keys that have not been deleted yet. */
export function keysOf(client: Client): Promise<Buffer[]> {
  return namesFrom(client, "KEYS", "*");
}

/** Returns the bulk strings that a command such as KEYS or HKEYS replies with. */
export async function namesFrom(client: Client, command: string, argument: Argument): Promise<Buffer[]> {
  const { value } = await client.reply(command, argument);
  if (!("items" in value)) throw new Error(`${command}: ${JSON.stringify(plain(value))}`);
  return value.items.map((item) => {
    if (item.kind !== "bulk") throw new Error(`${command} returned an element that is not a bulk string`);
    return item.bytes;
  });
}

export async function stateOf(client: Client): Promise<Map<string, KeyState>> {
  const state = new Map<string, KeyState>();
  for (const key of await keysOf(client)) {
    const [type, encoding, expiry] = await client.pipeline([
      ["TYPE", key],
      ["OBJECT", "ENCODING", key],
      ["PEXPIRETIME", key],
    ]);
    const hasFieldExpiries = textOf(type?.value) === "hash";
    state.set(key.toString("latin1"), {
      type: textOf(type?.value),
      encoding: textOf(encoding?.value),
      content: await contentOf(client, textOf(type?.value), key),
      expiriesMs: [
        Number(textOf(expiry?.value)),
        ...(hasFieldExpiries ? await fieldExpiriesMs(client, key) : []),
      ],
    });
  }
  return state;
}

/** Returns the expiry times of a hash's fields, sorted by field name. Empty if no field expires. */
async function fieldExpiriesMs(client: Client, key: Buffer): Promise<number[]> {
  const names = (await namesFrom(client, "HKEYS", key)).toSorted(Buffer.compare);
  const timesMs = elements(await client.reply("HPEXPIRETIME", key, "FIELDS", names.length, ...names)).map(
    Number,
  );
  return timesMs.some((atMs) => atMs > 0) ? timesMs : [];
}

/**
 * Returns a comparable form of a value: the DUMP payload of a string, or the elements of a collection (sorted
 * if the type is unordered).
 */
async function contentOf(client: Client, type: string, key: Buffer): Promise<string> {
  switch (type) {
    case "list":
      return elements(await client.reply("LRANGE", key, 0, -1)).join(" ");
    case "zset":
      return elements(await client.reply("ZRANGE", key, 0, -1, "WITHSCORES")).join(" ");
    case "set":
      return elements(await client.reply("SMEMBERS", key))
        .toSorted()
        .join(" ");
    case "hash":
      return fields(elements(await client.reply("HGETALL", key)))
        .toSorted()
        .join(" ");
    case "stream":
      return JSON.stringify(
        maskTimestamps((await client.reply("XINFO", "STREAM", key, "FULL", "COUNT", "0")).value),
      );
    case "vectorset":
      return (await contentsOf(client, key)).join("\n");
    default: {
      const { value } = await client.reply("DUMP", key);
      return textOf(withoutDumpFooter(value));
    }
  }
}

export function withoutDumpFooter(value: Value): Value {
  return value.kind === "bulk" ? { ...value, bytes: value.bytes.subarray(0, -DUMP_FOOTER_BYTES) } : value;
}

/** Flattens a reply to the list of its leaf values. */
function elements({ value }: { readonly value: Value }): string[] {
  switch (value.kind) {
    case "array":
    case "set":
      return value.items.flatMap((item) => elements({ value: item }));
    case "map":
      return value.pairs.flatMap((pair) => pair.flatMap((item) => elements({ value: item })));
    default:
      return [textOf(value)];
  }
}

function fields(flat: readonly string[]): string[] {
  return flat.flatMap((name, i) => (i % 2 === 0 ? [`${name}=${flat[i + 1]}`] : []));
}

function textOf(value: Value | undefined): string {
  if (value === undefined) return "";
  return value.kind === "bulk" ? printable(value.bytes, 120) + hash(value.bytes) : String(plain(value));
}

function hash(bytes: Buffer): string {
  return bytes.length > 120 ? `#${Bun.hash(bytes)}` : "";
}

function differ(a: KeyState, b: KeyState): string | undefined {
  for (const field of ["type", "encoding", "content"] as const) {
    if (a[field] !== b[field]) return `${field}\n    theirs ${a[field]}\n    ours   ${b[field]}`;
  }
  return a.expiriesMs.length === b.expiriesMs.length &&
    a.expiriesMs.every((atMs, i) => isSameExpiry(atMs, b.expiriesMs[i]!))
    ? undefined
    : `expiry\n    theirs ${a.expiriesMs.join(" ")}\n    ours   ${b.expiriesMs.join(" ")}`;
}

function isSameExpiry(aMs: number, bMs: number): boolean {
  return aMs === bMs || (aMs > 0 && bMs > 0 && Math.abs(aMs - bMs) <= EXPIRY_TOLERANCE_MS);
}
