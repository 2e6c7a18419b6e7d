// Scenarios in which the source or the target of an atomic slot migration lacks memory.
import { describe, expect } from "bun:test";
import { parseInfo } from "../../../support/info.ts";
import { Export } from "./support/atomic-migration.ts";
import { bedScenario, keyIn, type Testbed } from "./support/testbed.ts";

const LAYOUT = { replicas: [0, 0], delayMs: 1 };
const VALUE_BYTES = 20_000;
/** A slot of m1. */
const OWN_SLOT = 16_000;

async function fill(bed: Testbed, slot: number, count: number, ...options: string[]): Promise<void> {
  const server = bed.server(bed.ownerOf(slot)!);
  for (let i = 0; i < count; i++)
    await server.must("SET", keyIn(slot, i), "v".repeat(VALUE_BYTES), ...options);
}

async function limitTarget(bed: Testbed, policy: string, freeValues: number): Promise<void> {
  const bytes = bed.server("m1").node!.memory.usedBytes + freeValues * VALUE_BYTES;
  await bed.must("m1", `CONFIG SET maxmemory-policy ${policy} maxmemory ${bytes}`);
}

describe("a target with 100 keys, of which 50 expire, and memory for 20 more", () => {
  for (const [policy, incoming, phase] of [
    ["noeviction", 10, "done"],
    ["noeviction", 60, "failed"],
    ["allkeys-lru", 90, "done"],
    ["allkeys-lru", 150, "failed"],
    ["volatile-lru", 50, "done"],
    ["volatile-lru", 90, "failed"],
  ] as const)
    bedScenario(`with ${policy}, an import of ${incoming} keys is ${phase}`, LAYOUT, async (bed) => {
      await fill(bed, 0, incoming);
      await fill(bed, OWN_SLOT, 50);
      await fill(bed, OWN_SLOT + 1, 50, "EX", "1000");
      await limitTarget(bed, policy, 20);
      const job = await (await Export.start(bed, "m0", "m1")).result();
      expect(job.phase).toBe(phase);
      if (phase === "done") return;
      await bed.sim.sleep(500);
      expect(await bed.must("m1", "DBSIZE")).toBe(100);
      expect(job.message).toMatch(/OOM .* \d+ of about \d+ bytes/);
    });
});

bedScenario("an import that fits is done even if it arrives in small pieces", LAYOUT, async (bed) => {
  await fill(bed, 0, 10);
  await limitTarget(bed, "noeviction", 20);
  bed.sim.network.route(bed.server("m0").host, bed.server("m1").host).bufferBytes = 200;
  expect((await (await Export.start(bed, "m0", "m1")).result()).phase).toBe("done");
});

bedScenario("a full target accepts empty slots", LAYOUT, async (bed) => {
  await fill(bed, OWN_SLOT, 10);
  await limitTarget(bed, "noeviction", -5);
  expect((await (await Export.start(bed, "m0", "m1")).result()).phase).toBe("done");
});

/** Fills m0 to its limit, and resolves when m1 has taken slot 0. m0 learns the outcome 300 ms later. */
async function transferFromFullSource(bed: Testbed, policy: string): Promise<Export> {
  await fill(bed, 0, 200, "EX", "1000");
  bed.sim.network.route(bed.server("m1").host, bed.server("m0").host).extraDelayMs = 300;
  const move = await Export.start(bed, "m0", "m1");
  expect(await bed.sim.poll(() => bed.claims("m1", 0), 5000, 1)).toBe(true);
  const bytes = bed.server("m0").node!.memory.usedBytes - VALUE_BYTES;
  await bed.must("m0", `CONFIG SET maxmemory-policy ${policy} maxmemory ${bytes}`);
  return move;
}

async function writeToSource(bed: Testbed, count: number): Promise<unknown[]> {
  const value = "v".repeat(VALUE_BYTES);
  const slots = Array.from({ length: count }, (_, i) => 1000 + 100 * i);
  return Promise.all(slots.map((slot) => bed.call("m0", `SET ${keyIn(slot, 0)} ${value} EX 2000`)));
}

describe("a full source whose keys are all in the paused slots", () => {
  for (const policy of ["allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-ttl"])
    bedScenario(`with ${policy}, accepts writes and evicts only their keys`, LAYOUT, async (bed) => {
      const move = await transferFromFullSource(bed, policy);
      expect(await writeToSource(bed, 20)).toEqual(Array(20).fill("OK"));
      expect(await bed.must("m0", "DBSIZE")).toBe(200);
      expect(move.job.phase).toBe("transferring");
      expect(bed.keyCount("m0", 0)).toBe(200);
      expect((await move.result()).phase).toBe("done");
      await bed.until(() => bed.keyCount("m0", 0) === 0, 1000);
      expect(parseInfo(String(await bed.must("m0", "INFO stats"))).get("evicted_keys")).toBe("20");
      expect(bed.keyCount("m1", 0)).toBe(200);
    });

  bedScenario("with noeviction, refuses writes", LAYOUT, async (bed) => {
    await transferFromFullSource(bed, "noeviction");
    expect(String(await writeToSource(bed, 1))).toContain("OOM");
  });
});
