// Scenarios in which the target of an atomic slot migration lacks memory.
import { describe, expect } from "bun:test";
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

bedScenario("a full target accepts empty slots", LAYOUT, async (bed) => {
  await fill(bed, OWN_SLOT, 10);
  await limitTarget(bed, "noeviction", -5);
  expect((await (await Export.start(bed, "m0", "m1")).result()).phase).toBe("done");
});
