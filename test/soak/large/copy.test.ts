// Copies a 600 MB hash and restores a file of 6.2 GiB, and checks the memory usage of the tool. It needs about 8 GB of
// memory and 7 GB of disk space. SLOTMESH_SCALE=0.05 runs it with a twentieth of the data.
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { closeSync, openSync, writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { Scope } from "../../support/cleanup.ts";
import { spawnCli } from "../../support/copy/cli.ts";
import { differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import { startDeployment, type TestDeployment } from "../../support/copy/deployments.ts";
import { passThrough } from "../../support/copy/round-trip.ts";
import type { ExitResult } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const SCALE = Number(process.env["SLOTMESH_SCALE"] ?? 1);
const HASH_BYTES = 600e6 * SCALE;
const FIELD_BYTES = 1000;
const FILE_BYTES = 6.2 * 2 ** 30 * SCALE;
const STRING_BYTES = 16_000;
const MAX_RESIDENT_BYTES = 300 * 2 ** 20;
const TEST_MS = 3_600_000;
/** The debug engine checks the whole hash after each command. */
const FLAGS = { engine: "release" };

const POOL = randomBytes(1 << 24);

/** Returns bytes that do not compress, and that differ between neighbouring indexes. */
function valueOf(index: number, length: number): Buffer {
  const start = (index * 16_411) % (POOL.length - length);
  return POOL.subarray(start, start + length);
}

/** Returns 0 once the process has exited. */
async function peakResidentBytes(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => "");
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(status)?.[1] ?? 0) * 1024;
}

/** Runs `slotmesh`, and checks its exit status and its peak memory usage. */
async function runMeasured(scope: Scope, args: readonly string[], exitStatus = 0): Promise<ExitResult> {
  const child = spawnCli(scope, args);
  let peakBytes = 0;
  for (; child.isRunning; await Bun.sleep(10))
    peakBytes = Math.max(peakBytes, await peakResidentBytes(child.pid));
  const result = await child.exited;
  console.log(`slotmesh ${args.join(" ")}: ${Math.round(peakBytes / 2 ** 20)} MiB`);
  expect(result.code, result.output).toBe(exitStatus);
  expect(peakBytes).toBeWithin(1, MAX_RESIDENT_BYTES);
  return result;
}

function scopedTest(name: string, body: (scope: Scope) => Promise<void>): void {
  const run = (scope: Scope): Promise<void> => body(scope).finally(() => scope.close());
  test(name, () => run(new Scope()), TEST_MS);
}

async function addLargeHash({ client }: TestDeployment): Promise<void> {
  for (let first = 0; first < HASH_BYTES / FIELD_BYTES; first += 1000) {
    const pairs = Array.from({ length: 1000 }, (_, i) => [`f${first + i}`, valueOf(first + i, FIELD_BYTES)]);
    await client.must("HSET", Buffer.from("huge\0\xff", "latin1"), ...pairs.flat());
  }
}

scopedTest(
  "a 600 MB hash goes from 3 masters to 5, to one server and back, and is imported",
  async (scope) => {
    const [three, five, single] = await Promise.all([
      startDeployment(scope, { masters: 3, flags: FLAGS }),
      startDeployment(scope, { masters: 5, flags: FLAGS }),
      startDeployment(scope, { flags: FLAGS }),
    ]);
    await fillDeployment(three, { copies: 30 });
    await addLargeHash(three);
    const contents = await readContents(three);
    await passThrough([three, five, single, three], contents, tempDir(scope), (args) =>
      runMeasured(scope, args),
    );

    for (const method of ["psync", "scan"]) {
      await five.empty();
      await runMeasured(scope, ["import", three.url, five.address, "--method", method, "--yes"]);
      expect(await differences(contents, five)).toEqual([]);
    }
    await runMeasured(scope, ["verify", three.address, five.address]);
  },
);

/** Writes an RDB file of version 10 with strings, and without a checksum. */
function writeStrings(path: string, count: number): void {
  const file = openSync(path, "w");
  writeFileSync(file, "REDIS0010\xfe\0", "latin1");
  const valueLength = Uint8Array.of(0x40 | (STRING_BYTES >> 8), STRING_BYTES & 0xff);
  for (let i = 0; i < count; i++) {
    const key = Buffer.from(`key:${i}`);
    writeFileSync(
      file,
      Buffer.concat([Uint8Array.of(0, key.length), key, valueLength, valueOf(i, STRING_BYTES)]),
    );
  }
  writeFileSync(file, "\xff\0\0\0\0\0\0\0\0", "latin1");
  closeSync(file);
}

scopedTest("a file of over 6 GiB is refused for one node, and restored over three", async (scope) => {
  const path = join(tempDir(scope), "large.rdb");
  const count = Math.ceil(FILE_BYTES / STRING_BYTES);
  writeStrings(path, count);
  // At full scale, the limit is the engine's own.
  const flags = { ...FLAGS, maxmemory: SCALE < 1 ? Math.round(2 ** 32 * SCALE) : 0 };
  const [single, cluster] = await Promise.all([
    startDeployment(scope, { flags }),
    startDeployment(scope, { masters: 3, flags }),
  ]);

  const { output } = await runMeasured(scope, ["restore", path, single.address, "--yes"], 1);
  expect(output).toContain("memory");
  expect(await single.keyCount()).toBe(0);

  await runMeasured(scope, ["restore", path, cluster.address, "--yes"]);
  expect(await cluster.keyCount()).toBe(count);
  for (let i = count - 1; i >= 0; i -= 97)
    expect(await cluster.client.send(["GET", `key:${i}`])).toEqual({
      kind: "bulk",
      bytes: valueOf(i, STRING_BYTES),
    });
  await runMeasured(scope, ["verify", path, cluster.address]);
});
