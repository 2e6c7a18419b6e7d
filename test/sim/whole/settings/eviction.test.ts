// A cache in database 0 beside a queue in a pinned database: the warnings of `config set`, and the exemption.
import { expect } from "bun:test";
import type { Connection } from "../connection.ts";
import { Export } from "../scenarios/support/atomic-migration.ts";
import { moveDatabase, pinned, select, SLOT } from "../scenarios/support/pinned.ts";
import { bedScenario, keyIn, type Testbed } from "../scenarios/support/testbed.ts";
import { scenario } from "../steps.ts";
import { SettingsBed } from "./bed.ts";

const EXEMPT = "maxmemory-exempt-databases";
const POLICY = ["maxmemory-policy", "ALLKEYS-LRU"] as const;
const PINNING = ["cluster-pinned-databases", "yes"] as const;
const WARNING = /Warning: maxmemory-policy allkeys-lru can evict .*\n.*config set maxmemory-exempt-databases/;

for (const [first, second] of [
  [POLICY, PINNING],
  [PINNING, POLICY],
] as const)
  scenario(`config set warns from ${second[0]} on, until the databases in use are exempt`, async (sim) => {
    const bed = await SettingsBed.start(sim, { replicas: 0 });
    bed.showsPlans = true;
    expect(await bed.set(first[0], first[1])).not.toContain("can evict");
    expect(await bed.set(second[0], second[1])).toMatch(WARNING);
    expect(await bed.set(second[0], second[1])).toMatch(WARNING);
    expect(await bed.set("maxmemory", "1gb")).toMatch(WARNING);
    expect(await bed.set("hz", "20")).not.toContain("can evict");
    await bed.servers[0]!.connect().mustAll([
      ["SELECT", 1],
      ["SET", "job", 1],
    ]);
    expect(await bed.set(EXEMPT, "2")).toMatch(/from pinned database 1\.\n.* "1 2"/);
    expect(await bed.set(EXEMPT, "2 1")).not.toContain("can evict");
    await bed.restartAll();
    await bed.addNode();
    expect(await bed.valuesOf(EXEMPT)).toEqual(new Set(["1 2"]));
    expect(await bed.set("maxmemory", "2gb")).not.toContain("can evict");
    expect(await bed.set(EXEMPT, "")).toMatch(WARNING);
    expect(await bed.set("maxmemory-policy", "noeviction")).not.toContain("can evict");
  });

const DIRECTIVES = { "maxmemory-policy": "allkeys-lru", [EXEMPT]: "1 2" };
const VALUE = "v".repeat(20_000);
/** A slot of m1. */
const CACHE_SLOT = 8000;

const write = (connection: Connection, count: number, slot = CACHE_SLOT) =>
  connection.mustAll(Array.from({ length: count }, (_, i) => ["SET", keyIn(slot, i), VALUE]));
const sizeOf = (bed: Testbed, name: string, database: number) =>
  bed.server(name).node!.keys.databases.size(database);
const limit = (bed: Testbed, name: string, extraBytes = 100_000) =>
  bed.must(name, `CONFIG SET maxmemory ${bed.server(name).node!.memory.usedBytes + extraBytes}`);

bedScenario(
  "a queue survives a move to a full master, and then a failover",
  pinned([0, 1, 0], DIRECTIVES),
  async (bed) => {
    await write(await select(bed, "m0"), 100);
    await write(await select(bed, "m1", 2), 50);
    await write(await select(bed, "m1", 0), 300);
    await limit(bed, "m1");
    await moveDatabase(bed, "m0", "m1");
    await write(await select(bed, "m1", 0), 400);
    expect(sizeOf(bed, "m1", 0)).toBeWithin(100, 220);
    await bed.must("r1a", "CONFIG SET maxmemory 1");
    await bed.must("r1a", "CLUSTER FAILOVER");
    await bed.until(() => bed.claims("r1a", SLOT) && sizeOf(bed, "r1a", 0) === 0, 10_000);
    expect([1, 2].map((database) => sizeOf(bed, "r1a", database))).toEqual([100, 50]);
  },
);

bedScenario(
  "an import that cannot fit beside the exempt keys evicts nothing",
  pinned([0, 0, 0], DIRECTIVES),
  async (bed) => {
    await write(await select(bed, "m0"), 150);
    await write(await select(bed, "m1", 2), 300);
    await write(await select(bed, "m1", 0), 50);
    await limit(bed, "m1", 400_000);
    expect((await (await Export.start(bed, "m0", "m1", [SLOT])).result()).message).toContain("OOM");
    expect([sizeOf(bed, "m0", 1), sizeOf(bed, "m1", 2), sizeOf(bed, "m1", 0)]).toEqual([150, 300, 50]);
  },
);

bedScenario(
  "while the whole cache is in transfer, a queue exceeds maxmemory only by a bounded amount",
  { ...pinned([0, 0, 0], { ...DIRECTIVES, "memory-ceiling": "64mb" }), delayMs: 1 },
  async (bed) => {
    await write(await select(bed, "m0", 0), 10, 0);
    const queue = await select(bed, "m0");
    bed.sim.network.route(bed.server("m1").host, bed.server("m0").host).extraDelayMs = 300;
    await Export.start(bed, "m0", "m1");
    expect(await bed.sim.poll(() => bed.claims("m1", 0), 5000, 1)).toBe(true);
    await limit(bed, "m0", 0);
    const replies = await queue.pipeline(Array.from({ length: 100 }, (_, i) => ["SETRANGE", i, 30_000, "v"]));
    expect([replies[10], replies.at(-1)]).toEqual([30_001, expect.stringContaining("OOM")]);
  },
);
