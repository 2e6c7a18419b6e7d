// Test data for a cluster: writes keys of every type and encoding, with and without TTLs and hash tags. Also
// reads back a cluster's contents and compares them with an earlier state.
import { Client } from "../client.ts";
import type { Argument, Plain } from "../resp.ts";
import { RoutedClient } from "./routed-client.ts";

/**
 * Prefix of the keys that the background workload (cluster-load.ts) writes. This file ignores those keys,
 * because they change continuously.
 */
const LOAD_PREFIX = "{load:";

export interface ClusterContents {
  /** The DEBUG DIGEST-VALUE of each key. */
  readonly digests: ReadonlyMap<string, string>;
  /** The expiry time of each key that has one, in Unix milliseconds. */
  readonly expiries: ReadonlyMap<string, number>;
}

/** Minimum TTL. Long enough that no key expires during a test. */
const EXPIRY_MS = 3_600_000;
/**
 * Maximum amount by which a key's expiry time may have moved later. MIGRATE sends the remaining TTL, so the
 * key expires later by the duration of the transfer.
 */
const TRAVEL_MS = 10_000;
const BATCH = 500;

const words = (count: number, make: (i: number) => string): string[] =>
  Array.from({ length: count }, (_, i) => make(i));

/**
 * The forms of test value. Each form has a name and a command that creates the value. The forms cover every
 * type, with sizes below and above the encoding thresholds.
 */
export const FORMS: readonly (readonly [name: string, command: (key: string) => readonly Argument[]])[] = [
  ["integer", (key) => ["SET", key, "1234567890"]],
  ["short", (key) => ["SET", key, `value of ${key}`]],
  ["long", (key) => ["SET", key, `${key} `.repeat(2000)]],
  ["binary", (key) => ["SET", key, Uint8Array.from({ length: 256 }, (_, i) => i)]],
  ["list", (key) => ["RPUSH", key, ...words(5, (i) => `${key} ${i}`)]],
  ["longlist", (key) => ["RPUSH", key, ...words(600, (i) => `${key} element ${i}`)]],
  ["intset", (key) => ["SADD", key, ...words(50, (i) => String(i * 7))]],
  ["set", (key) => ["SADD", key, ...words(200, (i) => `${key} ${i}`)]],
  ["hash", (key) => ["HSET", key, ...words(10, (i) => `field${i}`)]],
  ["largehash", (key) => ["HSET", key, ...words(600, (i) => `${key} ${i}`)]],
  ["zset", (key) => ["ZADD", key, ...words(10, (i) => (i % 2 === 0 ? `${i * 1.5}` : `member${i}`))]],
  ["stream", (key) => ["XADD", key, "1-*", "field", key]],
  ["largezset", (key) => ["ZADD", key, ...words(400, (i) => (i % 2 === 0 ? `${i / 3}` : `member${i}`))]],
];

/**
 * Writes `count` keys for each entry of `FORMS`, through the node on `port` and following redirections. A
 * third of the keys get a TTL.
 */
export async function fill(port: number, count: number): Promise<void> {
  await Promise.all(FORMS.map(([name, command]) => fillForm(port, count, name, command)));
}

async function fillForm(
  port: number,
  count: number,
  name: string,
  command: (key: string) => readonly Argument[],
): Promise<void> {
  const client = new RoutedClient(port);
  try {
    for (let i = 0; i < count; i++) {
      // Half of the keys have a hash tag, which puts one key of every form in the same slot.
      const key = i % 2 === 0 ? `{user:${i}}:${name}` : `${name}:${i}`;
      await throwOnError(client.ask(...command(key)), key);
      if (i % 3 === 0) await throwOnError(client.ask("PEXPIRE", key, EXPIRY_MS + i * 1000), key);
    }
  } finally {
    await client.close();
  }
}

async function throwOnError(asked: Promise<Plain>, key: string): Promise<void> {
  const reply = await asked;
  if (typeof reply === "string" && reply.startsWith("-")) throw new Error(`${key}: ${reply}`);
}

/**
 * Reads the digests and expiry times of all keys on the given masters or replicas, except the keys of a
 * `ClusterLoad`.
 * @throws if a key is on two of the nodes, or on a node that does not serve its slot
 */
export async function readContents(
  ports: readonly number[],
  password?: string,
  digestsOf = debugDigests,
): Promise<ClusterContents> {
  const digests = new Map<string, string>();
  const expiries = new Map<string, number>();
  for (const port of ports) {
    const client = await Client.open(port, password === undefined ? {} : { password });
    try {
      await client.ok("READONLY");
      const keys = await keysOf(client);
      for (let from = 0; from < keys.length; from += BATCH) {
        const batch = keys.slice(from, from + BATCH);
        const values = await digestsOf(client, batch);
        const ends = await client.pipeline(batch.map((key) => ["PEXPIRETIME", key]));
        for (const [i, key] of batch.entries()) {
          if (digests.has(key)) throw new Error(`${key} is on two nodes, including port ${port}`);
          const end = ends[i]?.value;
          if (end?.kind !== "integer")
            throw new Error(`port ${port} has ${key}, but PEXPIRETIME replied ${JSON.stringify(end)}`);
          digests.set(key, values[i] ?? "");
          if (Number(end.text) >= 0) expiries.set(key, Number(end.text));
        }
      }
    } finally {
      client.close();
    }
  }
  return { digests, expiries };
}

async function debugDigests(client: Client, keys: readonly string[]): Promise<string[]> {
  return (await client.ask("DEBUG", "DIGEST-VALUE", ...keys)) as string[];
}

async function keysOf(client: Client): Promise<string[]> {
  const found = new Set<string>();
  let cursor = "0";
  do {
    const [next, keys] = (await client.ask("SCAN", cursor, "COUNT", 1000)) as [string, string[]];
    for (const key of keys) if (!key.startsWith(LOAD_PREFIX)) found.add(key);
    cursor = next;
  } while (cursor !== "0");
  return [...found];
}

/** Describes each difference between two states. Returns an empty list if they match. */
export function changes(before: ClusterContents, now: ClusterContents): string[] {
  const found: string[] = [];
  for (const [key, digest] of before.digests) {
    const value = now.digests.get(key);
    if (value === undefined) found.push(`${key} is missing`);
    else if (value !== digest) found.push(`${key} has another value`);
    const [then, end] = [before.expiries.get(key), now.expiries.get(key)];
    if ((then === undefined) !== (end === undefined))
      found.push(`${key} changed its expiry time from ${then} to ${end}`);
    else if (then !== undefined && end !== undefined && (end < then - 1 || end > then + TRAVEL_MS))
      found.push(`${key} expires ${end - then} ms later`);
  }
  for (const key of now.digests.keys()) if (!before.digests.has(key)) found.push(`${key} is new`);
  return found;
}
