// The commands that wrote the stored test data of each release, and functions that read a server's entire
// contents. Do not change the commands of a release: its stored files would no longer match them.
import type { Client } from "../support/client.ts";
import type { Argument, Plain } from "../support/resp.ts";
import type { Release } from "./stored.ts";

export type Command = readonly [name: string, ...args: Argument[]];

export const YEAR_2100_MS = 4_102_444_800_000;
const series = (count: number, make: (i: number) => Argument | Argument[]): Argument[] =>
  Array.from({ length: count }, (_, i) => make(i)).flat();

/** Commands that create strings, lists, sets, hashes and sorted sets in each of their encodings. */
const COLLECTIONS: readonly Command[] = [
  ["SET", "string", "héllo"],
  ["SET", "integer", -1_234_567],
  ["SET", "empty", ""],
  ["SET", "compressible", "abc".repeat(500)],
  ["SET", "binary", Uint8Array.from({ length: 256 }, (_, i) => i)],
  ["SET", "expiring", "soon", "PXAT", YEAR_2100_MS],
  ["RPUSH", "list:small", "a", 1, "b"],
  ["RPUSH", "list:large", ...series(130, (i) => `${i}`.padEnd(70, "."))],
  ["SADD", "set:integers", 1, -70_000, 5_000_000_000],
  ["SADD", "set:strings", "x", "y", 3],
  ["HSET", "hash:small", "name", "Ann", "age", 41],
  ["HSET", "hash:large", "long", "v".repeat(100), "short", 1],
  ["PEXPIREAT", "hash:large", YEAR_2100_MS + 1],
  ["ZADD", "zset:small", 1.5, "a", "-inf", "b", 3, "c"],
  ["ZADD", "zset:large", ...series(130, (i) => [i / 4, `m${i}`])],
];

const LATER_TYPES: readonly Command[] = [
  ["XADD", "stream", "1-1", "item", "apple"],
  ["XADD", "stream", "2-1", "item", "pear", "count", 2],
  ["XADD", "stream", "3-1", "item", "plum"],
  ["XDEL", "stream", "3-1"],
  ["PFADD", "hyperloglog", "a", "b", "c"],
  ["GEOADD", "geo", 13.361389, 38.115556, "Palermo"],
  ["SETBIT", "bitmap", 100, 1],
];

/** Returns the single-key commands, which a cluster also accepts. */
export const keyCommands = (release: Release): readonly Command[] =>
  release === "6c12dee" ? COLLECTIONS : [...COLLECTIONS, ...LATER_TYPES];

/**
 * Returns the commands for a standalone server: `keyCommands`, a key in a second database and, if the release
 * supports them, a consumer group and a function library.
 */
export function serverCommands(release: Release): readonly Command[] {
  const later: readonly Command[] = [
    ["XGROUP", "CREATE", "stream", "workers", 0],
    ["XREADGROUP", "GROUP", "workers", "ann", "COUNT", 1, "STREAMS", "stream", ">"],
    ["FUNCTION", "LOAD", "#!lua name=library\nredis.register_function('answer', function() return 42 end)"],
  ];
  return [
    ...keyCommands(release),
    ...(release === "6c12dee" ? [] : later),
    ["SELECT", 3],
    ["SET", "string", "in database 3"],
    ["SELECT", 0],
  ];
}

/** Commands that ran after the AOF rewrite, so they are in the incremental file. */
export const INCREMENT_COMMANDS: readonly Command[] = [
  ["DEL", "integer"],
  ["MULTI"],
  ["LPOP", "list:small"],
  ["HINCRBY", "hash:small", "age", 1],
  ["EXEC"],
  ["EVAL", "redis.call('set', KEYS[1], 'a') redis.call('append', KEYS[1], 'b')", 1, "scripted"],
];

/**
 * Commands that ran last. They were cut off the AOF's incremental file, so they exist only in the journal, a
 * companion file that contains the AOF's most recent writes.
 */
export const JOURNAL_COMMANDS: readonly Command[] = [
  ["SET", "journaled", "kept"],
  ["SREM", "set:strings", "x"],
];

/** Runs commands one by one. Throws on an error reply. */
export async function apply(client: Client, commands: readonly Command[]): Promise<void> {
  for (const command of commands) {
    const { raw, value } = await client.reply(...command);
    if (value.kind === "error") throw new Error(`${command[0]}: ${raw}`);
  }
}

async function valueOf(client: Client, key: string, type: string): Promise<unknown> {
  switch (type) {
    case "string":
      return (await client.reply("GET", key)).raw.toString("latin1");
    case "list":
      return await client.ask("LRANGE", key, 0, -1);
    case "set":
      return ((await client.ask("SMEMBERS", key)) as string[]).toSorted();
    case "hash": {
      const fields = ((await client.ask("HKEYS", key)) as string[]).toSorted();
      return [fields, await client.ask("HMGET", key, ...fields)];
    }
    case "zset":
      return await client.ask("ZRANGE", key, 0, -1, "WITHSCORES");
    case "stream": {
      const groups = (await client.ask("XINFO", "GROUPS", key)) as [label: string, name: string][];
      const pending: Plain[] = [];
      for (const [, name] of groups) pending.push(await client.ask("XPENDING", key, name));
      return [
        await client.ask("XINFO", "STREAM", key),
        await client.ask("XRANGE", key, "-", "+"),
        groups,
        pending,
      ];
    }
    default:
      throw new Error(`${key} has the unknown type ${type}`);
  }
}

/** Returns every key of the selected database with its type, expiry time and value. */
export async function keysOf(client: Client): Promise<Record<string, unknown>> {
  const keys: Record<string, unknown> = {};
  for (const key of (await client.ask("KEYS", "*")) as string[]) {
    const type = await client.text("TYPE", key);
    keys[key] = {
      type,
      expiresAtMs: await client.ask("PEXPIRETIME", key),
      value: await valueOf(client, key, type),
    };
  }
  return keys;
}

/** Returns the contents of all databases of a standalone server, and its function libraries. */
export async function contentsOf(client: Client, release: Release): Promise<unknown> {
  const databases: unknown[] = [];
  for (let index = 0; index < 16; index++) {
    await client.ok("SELECT", index);
    databases.push(await keysOf(client));
  }
  return {
    databases,
    functions: release === "6c12dee" ? [] : await client.ask("FUNCTION", "LIST", "WITHCODE"),
  };
}
