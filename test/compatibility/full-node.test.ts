// Release e0e89448 kept no reserve, so its files can fill all of the engine's memory. The first four fills are the
// writes that it accepted with its engine limited to 32 MiB. The others are sized to fill about as much, and were
// not measured on it. If the engine's own data grows, these tests fail.
import { describe, expect, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../support/cleanup.ts";
import { variants } from "../support/repetitions.ts";
import { type Argument, encodeRequest } from "../support/resp.ts";
import { startSlotmesh } from "../support/servers.ts";
import { tempDir } from "../support/temp.ts";

const scope = fileScope();
const text = (length: number) => Buffer.alloc(length, "v");

type Write = (index: number) => Argument[];
const repeat = (count: number, write: Write) => Array.from({ length: count }, (_, index) => write(index));
const keyOf = ([name, key, destination]: Argument[]) => (name === "COPY" ? destination : key);
const hashValue: Write = (index) => ["HSET", `k${index}`, "f", text(3e6)];
const smallKey: Write = (index) => ["SET", `fill${index}`, text(20_000)];

/** The key `{3560}` is in slot 0, so an RDB starts with it. */
const FILLS: [name: string, requests: () => Argument[][]][] = [
  ["small strings", () => repeat(28_352, (index) => ["SET", `k${index}`, text(1000)])],
  [
    "large strings",
    () => [...repeat(2, (index) => ["SET", `k${index}`, text(9e6)]), ...repeat(540, smallKey)],
  ],
  ["large hash values", () => [...repeat(8, hashValue), ...repeat(261, smallKey)]],
  [
    "large list elements",
    () => [...repeat(8, (index) => ["RPUSH", `k${index % 3}`, text(3e6)]), ...repeat(255, smallKey)],
  ],
  [
    "large hash values and one long hash",
    () => [...repeat(8, hashValue), ...repeat(255, (index) => ["HSET", "{3560}", index, text(20_000)])],
  ],
  [
    "large hash values and one hash with smaller ones",
    () => [...repeat(8, hashValue), ...repeat(15, (index) => ["HSET", "{3560}", index, text(300_000)])],
  ],
  [
    "hashes that load as larger listpacks",
    () => [
      ["HSET", "k0", ...repeat(513, (index) => [`f${index}`.padEnd(5), text(56)]).flat()],
      ["HDEL", "k0", "f0   "],
      ...repeat(774, (index) => ["COPY", "k0", `copy${index}`]),
    ],
  ],
  [
    "large hash values and one long string",
    () => [...repeat(8, hashValue), ["SETRANGE", "{3560}", 5e6, "x"]],
  ],
];

describe.each(variants(FILLS, 0, 1, 2, 3, 5, 7))("files that are full of %s", (_, createRequests) => {
  test("open, and the node saves and deletes", async () => {
    const requests = createRequests();
    const dir = tempDir(scope);
    writeFileSync(join(dir, "appendonly.aof"), Buffer.concat(requests.map(encodeRequest)));
    const digests = [];
    for (const appendonly of ["yes", "no"]) {
      const flags = { "cluster-enabled": "no", "memory-ceiling": "32mb", appendonly };
      const server = await startSlotmesh(scope, flags, { dir });
      const client = await server.connect();
      expect(await client.ask("DBSIZE")).toBe(new Set(requests.map(keyOf)).size);
      digests.push(await client.text("DEBUG", "DIGEST"));
      expect(await client.ask("SET", "new", 1)).toStartWith("-OOM");
      await client.ok("SAVE");
      expect(await client.ask("DEL", "k0")).toBe(1);
      await server.stop();
      rmSync(join(dir, "appendonlydir"), { recursive: true, force: true }); // the next start loads the RDB file
    }
    expect(digests[1]).toBe(digests[0]!);
  });
});
