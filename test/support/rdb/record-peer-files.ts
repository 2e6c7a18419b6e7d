// Has a release of Redis or Valkey store the data set of peer-data.ts, and copies its files to peer-files/.
//
//   bun test/support/rdb/record-peer-files.ts redis-8.8 .peers/redis/bin/redis-server
//
// The dump, the payloads and the AOF base files have the keys `base:*`. The incremental files add `incr:*`.
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { Scope } from "../cleanup.ts";
import type { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import { LIBRARY, PEER_FILES, type RecordedPayloads, writeSample } from "./peer-data.ts";
import { ownAllSlots, REDIS_FLAGS, start } from "../servers.ts";

const NEWER_TYPES = { array: "ARSET array 0 x", vectors: "VADD vectors VALUES 2 1 1 e" };

const [release, program] = process.argv.slice(2) as [string, string];
const target = join(PEER_FILES, release);

async function hexOf(client: Client, ...request: string[]): Promise<string> {
  const { value } = await client.reply(...request);
  if (value.kind !== "bulk") throw new Error(`${request.join(" ")} returned no payload`);
  return value.bytes.toString("hex");
}

const scope = new Scope();
try {
  // Cluster mode adds the slot sizes to the files, and the eviction policy adds the access frequencies.
  const flags = { ...REDIS_FLAGS, "cluster-enabled": "yes", "maxmemory-policy": "allkeys-lfu" };
  const server = await start(scope, release, [resolve(program)], flags, {});
  await ownAllSlots(server);
  const client = await server.connect();
  const copy = (from: string, to: string): void =>
    cpSync(join(server.dir, from), join(target, to), { recursive: true });
  rmSync(target, { recursive: true, force: true });

  const newerTypes: Record<string, string> = {};
  for (const [key, request] of Object.entries(NEWER_TYPES)) {
    if ((await client.ask(...request.split(" "))) !== 1) continue;
    newerTypes[key] = await hexOf(client, "DUMP", key);
    await client.ok("SAVE");
    copy("dump.rdb", `${key}.rdb`);
    await client.ok("FLUSHALL");
  }

  await client.must("FUNCTION", "LOAD", LIBRARY);
  for (const [name, preamble] of [
    ["aof-preamble", "yes"],
    ["aof-commands", "no"],
  ] as const) {
    await writeSample(client, "base:");
    await client.ok("CONFIG", "SET", "aof-use-rdb-preamble", preamble, "appendonly", "yes");
    await eventually(
      async () => (await client.text("INFO")).includes("aof_rewrite_in_progress:0"),
      "a base file",
    );
    await writeSample(client, "incr:");
    await client.ok("CONFIG", "SET", "appendonly", "no");
    copy("appendonlydir", name);
    await client.ok("FLUSHALL");
  }

  await writeSample(client, "base:");
  await client.ok("SAVE");
  copy("dump.rdb", "dump.rdb");
  const keys: Record<string, string> = {};
  for (const key of ((await client.ask("KEYS", "*")) as string[]).toSorted())
    keys[key] = await hexOf(client, "DUMP", key);
  const payloads: RecordedPayloads = {
    keys,
    newerTypes,
    functions: await hexOf(client, "FUNCTION", "DUMP"),
  };
  writeFileSync(join(target, "payloads.json"), `${JSON.stringify(payloads, undefined, 2)}\n`);
} finally {
  await scope.close();
}
