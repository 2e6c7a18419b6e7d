// Release e0e89448 kept no reserve, so its files can fill all of the engine's memory. The counts below are the
// writes that it accepted with its engine limited to 32 MiB. If the engine's own data grows, these tests fail.
import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../support/cleanup.ts";
import { type Argument, encodeRequest } from "../support/resp.ts";
import { startSlotmesh } from "../support/servers.ts";
import { tempDir } from "../support/temp.ts";

const scope = fileScope();
const text = (length: number) => Buffer.alloc(length, "v");

const FILLS: [name: string, count: number, fillerCount: number, (index: number) => Argument[]][] = [
  ["small strings", 28_352, 0, (index) => ["SET", `k${index}`, text(1000)]],
  ["large strings", 2, 540, (index) => ["SET", `k${index}`, text(9e6)]],
  ["large hash values", 8, 261, (index) => ["HSET", `k${index}`, "f", text(3e6)]],
  ["large list elements", 8, 255, (index) => ["RPUSH", `k${index % 3}`, text(3e6)]],
];

describe.each(FILLS)("files that are full of %s", (_, count, fillerCount, requestOf) => {
  test("open, and the node saves and deletes", async () => {
    const requests = [
      ...Array.from({ length: count }, (__, index) => requestOf(index)),
      ...Array.from({ length: fillerCount }, (__, index) => ["SET", `fill${index}`, text(20_000)]),
    ];
    const dir = tempDir(scope);
    writeFileSync(join(dir, "appendonly.aof"), Buffer.concat(requests.map(encodeRequest)));
    const digests = [];
    for (const appendonly of ["yes", "no"]) {
      const flags = { "cluster-enabled": "no", "memory-ceiling": "32mb", appendonly };
      const server = await startSlotmesh(scope, flags, { dir });
      const client = await server.connect();
      expect(await client.ask("DBSIZE")).toBe(new Set(requests.map(([, key]) => key)).size);
      digests.push(await client.text("DEBUG", "DIGEST"));
      expect(await client.ask("SET", "new", 1)).toStartWith("-OOM");
      await client.ok("SAVE");
      expect(await client.ask("DEL", "k0")).toBe(1);
      await server.stop();
    }
    expect(digests[1]).toBe(digests[0]!);
  });
});
