// A small data set with every type and encoding, and the files and payloads in which releases of Redis and Valkey
// have stored it (see record-peer-files.ts).
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Client } from "../client.ts";
import type { Peer } from "../node.ts";
import { type Argument, plain, type Plain, ReplyReader } from "../resp.ts";

export const PEER_FILES = join(import.meta.dir, "peer-files");
export const RECORDED_RELEASES = ["redis-7.4", "redis-8.6", "redis-8.8", "valkey-9.1"] as const;

/** A time in 2096. */
export const FAR_FUTURE_MS = 4_000_000_000_000;
export const LIBRARY = "#!lua name=sample\nredis.register_function('answer', function() return 42 end)";
/** Too long for a listpack. */
const LONG = "x".repeat(70);

/** Returns the writes that create the data set. All keys start with `prefix`. */
export function sampleRequests(prefix: string): string[][] {
  return [
    `SET @string value PXAT ${FAR_FUTURE_MS}`,
    "INCRBY @integer 70000",
    `RPUSH @list a 1 ${LONG}`,
    "SADD @intset 1 2 3",
    "SADD @set a b 3",
    `SADD @set-table a ${LONG}`,
    "ZADD @zset 1.5 a 2 b",
    `ZADD @zset-table 1.5 a 2 ${LONG}`,
    "HSET @hash a 1 b two",
    "HSET @persisted a 1 b two",
    `HPEXPIREAT @persisted ${FAR_FUTURE_MS} FIELDS 1 a`,
    "HPERSIST @persisted FIELDS 1 a",
    "HSET @expiring a 1 b two c 3",
    `HPEXPIREAT @expiring ${FAR_FUTURE_MS + 1} FIELDS 2 a c`,
    `PEXPIREAT @expiring ${FAR_FUTURE_MS + 2}`,
    `HSET @expiring-table a 1 b ${LONG} c 3`,
    `HPEXPIREAT @expiring-table ${FAR_FUTURE_MS + 3} FIELDS 1 a`,
    `HPEXPIREAT @expiring-table ${FAR_FUTURE_MS + 4} FIELDS 1 b`,
    "XADD @stream 1-1 f a",
    "XADD @stream 2-0 f b",
    "XADD @stream 3-0 g c",
    "XDEL @stream 2-0",
    "XGROUP CREATE @stream g 0",
    "XREADGROUP GROUP g ann COUNT 1 STREAMS @stream >",
  ].map((line) => line.replace("@", prefix).split(" "));
}

export async function writeSample(client: Client, prefix: string): Promise<void> {
  for (const { value } of await client.pipeline(sampleRequests(prefix)))
    if (value.kind === "error") throw new Error(value.text);
}

interface Asker {
  ask(...args: Argument[]): Plain | Promise<Plain>;
}

/** Parses the replies of an in-process connection. */
export function withParsedReplies(peer: Peer): Asker {
  const reader = new ReplyReader();
  return {
    ask: (...args) => {
      reader.feed(Buffer.from(peer.ask(...args), "latin1"));
      return plain(reader.next()!.value);
    },
  };
}

/** Returns the values and expiry times by key, in a form that is the same for every server. */
export async function describeData(client: Asker): Promise<Record<string, Plain>> {
  const data: Record<string, Plain> = {};
  for (const key of (await client.ask("KEYS", "*")) as string[]) {
    // MIGRATE sends a relative TTL, which shifts the key's expiry time by the duration of the transfer.
    const expiryHour = Math.floor(Number(await client.ask("EXPIRETIME", key)) / 3600);
    data[key] = [expiryHour, await describeValue(client, key)];
  }
  return data;
}

async function describeValue(client: Asker, key: string): Promise<Plain> {
  const type = await client.ask("TYPE", key);
  if (type === "stream")
    return [await client.ask("XRANGE", key, "-", "+"), await client.ask("XPENDING", key, "g")];
  if (type !== "hash") return client.ask("DEBUG", "DIGEST-VALUE", key);
  const fields = ((await client.ask("HKEYS", key)) as string[]).toSorted();
  const times = await client.ask("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields);
  return [fields, await client.ask("HMGET", key, ...fields), times];
}

export interface RecordedPayloads {
  /** DUMP by key, in hexadecimal. */
  readonly keys: Readonly<Record<string, string>>;
  readonly newerTypes: Readonly<Record<string, string>>;
  /** FUNCTION DUMP. */
  readonly functions: string;
}

export function recordedPayloads(release: string): RecordedPayloads {
  return JSON.parse(readFileSync(join(PEER_FILES, release, "payloads.json"), "utf8")) as RecordedPayloads;
}
