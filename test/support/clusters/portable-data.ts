// Test data for clusters that mix slotmesh with a peer: every type, and hashes with expiring fields. The servers
// compute different digests, so the values are read with ordinary commands.
import { createHash } from "node:crypto";
import type { Client } from "../client.ts";
import { type ClusterContents, FORMS, readContents } from "./cluster-data.ts";
import { tagsFor } from "../load/slots.ts";
import type { Argument, Plain } from "../resp.ts";
import { RoutedClient } from "./routed-client.ts";

const HOUR_MS = 3_600_000;

function requestsFor(tag: string): (readonly Argument[])[] {
  const atMs = Date.now() + HOUR_MS;
  const requests = FORMS.map(([name, command]) => command(`{${tag}}${name}`));
  for (const size of [3, 600]) {
    const key = `{${tag}}expiring${size}`;
    const fields = Array.from({ length: size }, (_, i) => `field${i}`);
    requests.push(
      ["HSET", key, ...fields.flatMap((field) => [field, `${tag} ${field}`])],
      ["HPEXPIREAT", key, atMs, "FIELDS", size - 1, ...fields.slice(1)],
      ["HPEXPIREAT", key, atMs + size, "FIELDS", 1, "field1"],
      ["PEXPIREAT", key, atMs + HOUR_MS],
    );
  }
  return [
    ...requests,
    ["SADD", `{${tag}}smallset`, "a", "b"],
    ["XGROUP", "CREATE", `{${tag}}stream`, "group", 0],
    ["XREADGROUP", "GROUP", "group", "consumer", "STREAMS", `{${tag}}stream`, ">"],
  ];
}

/** Writes one key of every form to each slot. */
export async function fillSlots(port: number, slots: readonly number[]): Promise<void> {
  const client = new RoutedClient(port);
  try {
    for (const tag of tagsFor(slots, "data:"))
      for (const request of requestsFor(tag)) {
        const { value } = await client.reply(request, tag);
        if (value.kind === "error") throw new Error(`${String(request[0])}: ${value.text}`);
      }
  } finally {
    await client.close();
  }
}

async function valueOf(client: Client, key: string): Promise<Plain> {
  const sorted = async (command: string): Promise<string[]> =>
    ((await client.ask(command, key)) as string[]).toSorted();
  switch (await client.text("TYPE", key)) {
    case "list":
      return client.ask("LRANGE", key, 0, -1);
    case "set":
      return sorted("SMEMBERS");
    case "zset": {
      const items = (await client.ask("ZRANGE", key, 0, -1, "WITHSCORES")) as string[];
      return items.map((item, i) => (i % 2 === 0 ? item : String(Number(item))));
    }
    case "hash": {
      const fields = await sorted("HKEYS");
      return [
        fields,
        await client.ask("HMGET", key, ...fields),
        await client.ask("HPEXPIRETIME", key, "FIELDS", fields.length, ...fields),
      ];
    }
    case "stream":
      return [await client.ask("XRANGE", key, "-", "+"), await client.ask("XPENDING", key, "group")];
    default:
      return client.ask("GET", key);
  }
}

async function portableDigests(client: Client, keys: readonly string[]): Promise<string[]> {
  const digests: string[] = [];
  for (const key of keys)
    digests.push(
      createHash("sha1")
        .update(JSON.stringify(await valueOf(client, key)))
        .digest("hex"),
    );
  return digests;
}

/** Like `readContents`, with digests that are the same on every server and cover the fields' expiry times. */
export const readPortableContents = (ports: readonly number[]): Promise<ClusterContents> =>
  readContents(ports, undefined, portableDigests);
