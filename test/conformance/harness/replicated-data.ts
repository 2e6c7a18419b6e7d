// Reads the data that a master and its replicas must agree on, in a form that is the same for every server.
import type { Client } from "../../support/client.ts";
import { type Argument, plain, type Plain } from "../../support/resp.ts";
import { keysOf, namesFrom } from "./state.ts";
import { maskTimestamps } from "./timestamps.ts";

/** The fields of XINFO STREAM FULL that every server replicates. */
export const STREAM_FIELDS = [
  "entries",
  "entries-added",
  "last-generated-id",
  "groups",
  "name",
  "last-delivered-id",
  "pending",
];

/** Keeps the named fields of a stream, group or consumer in XINFO STREAM FULL. */
export function selectFields(info: Plain, fields: readonly string[]): Plain {
  return (info as Plain[]).flatMap((name, i, all) => {
    if (i % 2 === 1 || !fields.includes(String(name))) return [];
    const value = all[i + 1]!;
    const isNested = name === "groups" || name === "consumers";
    return [name, isNested ? (value as Plain[]).map((each) => selectFields(each, fields)) : value];
  });
}

/** Returns the expiry time and the value of each key in the selected database. */
export async function replicatedData(client: Client): Promise<Record<string, Plain>> {
  const keys = await keysOf(client);
  const askAll = async (request: (key: Buffer, i: number) => Argument[]) =>
    (await client.pipeline(keys.map(request))).map(({ value }) => value);
  const types = (await askAll((key) => ["TYPE", key])).map(plain);
  const expiries = (await askAll((key) => ["PEXPIRETIME", key])).map(plain);
  const values = await askAll((key, i) => readRequest(types[i]!, key));
  const data: Record<string, Plain> = {};
  for (const [i, key] of keys.entries()) {
    let value = plain(values[i]!);
    if (types[i] === "stream") value = selectFields(maskTimestamps(values[i]!), STREAM_FIELDS);
    else if (types[i] === "zset") value = (value as string[]).map(withCanonicalScore);
    else if (types[i] === "hash") value = await fieldsOf(client, key);
    // slotmesh stores the expiry time of a key as a double.
    const expireAtMs = Math.min(Number(expiries[i]), Number.MAX_SAFE_INTEGER);
    data[key.toString("latin1")] = [types[i]!, expireAtMs, value];
  }
  return data;
}

/** The digest of a sorted set or a hash depends on the server, and the digest of a stream omits its groups. */
function readRequest(type: Plain, key: Buffer): Argument[] {
  if (type === "stream") return ["XINFO", "STREAM", key, "FULL", "COUNT", 0];
  return type === "zset" ? ["ZRANGE", key, 0, -1, "WITHSCORES"] : ["DEBUG", "DIGEST-VALUE", key];
}

function withCanonicalScore(text: string, index: number): string {
  return index % 2 === 0 || text.endsWith("inf") ? text : String(Number(text));
}

/** Returns the name, value and expiry time of each field. */
async function fieldsOf(client: Client, key: Buffer): Promise<Plain> {
  const names = (await namesFrom(client, "HKEYS", key)).toSorted(Buffer.compare);
  const replies = await client.pipeline([
    ["HMGET", key, ...names],
    ["HPEXPIRETIME", key, "FIELDS", names.length, ...names],
  ]);
  const [values, times] = replies.map(({ value }) => plain(value));
  // Redis 7.0 does not know HPEXPIRETIME.
  return names.map((name, i) => [
    String(name),
    (values as Plain[])[i]!,
    Array.isArray(times) ? times[i]! : -1,
  ]);
}
