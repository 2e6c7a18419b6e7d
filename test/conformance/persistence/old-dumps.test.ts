// Tests loading RDB files saved by Redis 2.0 to 7.4, one per RDB version. All files contain the same data:
// every type below and above its encoding thresholds, two keys that expire in 2037, and a second database.
import { expect, test } from "bun:test";
import { copyFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { variants } from "../../support/repetitions.ts";
import { type Server, startSlotmesh, startRedis } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const FILES = join(import.meta.dir, "../../support/rdb/dumps");
const STANDALONE = { "cluster-enabled": "no" };

function dirWith(file: string): string {
  const dir = tempDir(scope);
  copyFileSync(join(FILES, file), join(dir, "dump.rdb"));
  return dir;
}

async function digest(server: Server): Promise<unknown> {
  const client = await server.connect();
  return [await client.ask("DEBUG", "DIGEST"), await client.ask("EXPIRETIME", "string:5")];
}

test("dump.rdb files from all Redis versions load with the same data", async () => {
  const expected = await digest(await startRedis(scope, {}, { dir: dirWith("redis-6.2.14.rdb") }));
  const files = readdirSync(FILES).filter((file) => file.startsWith("redis-"));
  expect(files.length).toBe(8);
  for (const file of variants(files.toSorted(), 0, 2, 7)) {
    const server = await startSlotmesh(scope, STANDALONE, { dir: dirWith(file) });
    expect([file, await digest(server)]).toEqual([file, expected]);
    await server.stop();
  }
});
