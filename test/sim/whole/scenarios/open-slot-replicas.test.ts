// Tests that a replica never reports a key as missing because a key-by-key migration has moved it.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
import { ProxyServer } from "../proxy.ts";
import { start } from "../steps.ts";
import { fillSlot, KEYS, moveKeys, moveSlot, openSlot, SLOT } from "./support/key-migration.ts";
import { ASYNC, bedScenario, DURABLE, keyIn, type Layout, type Testbed } from "./support/testbed.ts";

const LAYOUT: Layout = { replicas: [1, 1, 0], directives: DURABLE };
const [MOVED_KEY, KEPT_KEY, NO_KEY] = [keyIn(SLOT, 0), keyIn(SLOT, 1), keyIn(SLOT, "none")];

async function read(bed: Testbed, name: string, ...request: string[]): Promise<unknown> {
  return (
    await bed
      .server(name)
      .connect()
      .pipeline([["READONLY"], request])
  )[1];
}

const askOf = (bed: Testbed, name: string): string => `-ASK ${SLOT} ${bed.server(name).host}:${PORT}`;

async function moveOneKey(bed: Testbed): Promise<void> {
  await bed.must("m0", `MIGRATE ${bed.server("m1").host} ${PORT} ${MOVED_KEY} 0 1000`);
  await bed.until(() => bed.keyCount("r0a", SLOT) === KEYS - 1, 5000);
}

async function startMove(bed: Testbed): Promise<void> {
  await fillSlot(bed);
  await openSlot(bed, "m0", "m1");
  await moveOneKey(bed);
}

bedScenario("a replica redirects the reads of moved keys, and serves the others", LAYOUT, async (bed) => {
  await startMove(bed);
  expect(await read(bed, "r0a", "GET", MOVED_KEY)).toBe(askOf(bed, "m0"));
  expect(await read(bed, "r0a", "MGET", KEPT_KEY, MOVED_KEY)).toBe(askOf(bed, "m0"));
  expect(await read(bed, "r0a", "CLUSTERSCAN", `0-${keyIn(SLOT, "-0")}`)).toMatch(/^-(ASK|TRYAGAIN)/);
  expect(await read(bed, "r0a", "GET", KEPT_KEY)).toBe("1");
  expect(await read(bed, "r0a", "GET", keyIn(SLOT + 1, 0))).toBeNull();
});

bedScenario("a proxy that reads from replicas finds the moved keys", LAYOUT, async (bed) => {
  const proxy = await ProxyServer.start(bed.sim, bed.cluster.servers, { read_from: "replica" });
  const client = await proxy.connect();
  await startMove(bed);
  expect(await client.must("GET", MOVED_KEY)).toBe("0");
  expect(await client.must("GET", NO_KEY)).toBeNull();
});

bedScenario("a replica that syncs during the migration redirects too", LAYOUT, async (bed) => {
  await startMove(bed);
  await bed.forceFullSync("r0a");
  await bed.sim.sleep(100);
  await bed.cluster.untilHealthy();
  expect(await read(bed, "r0a", "GET", MOVED_KEY)).toBe(askOf(bed, "m0"));
});

for (const [files, directives, command] of [
  ["its AOF", DURABLE, "PING"],
  ["a rewritten AOF", DURABLE, "BGREWRITEAOF"],
  ["an AOF that was rewritten as commands", { ...DURABLE, "aof-use-rdb-preamble": "no" }, "BGREWRITEAOF"],
  ["a snapshot", { appendonly: "no" }, "SAVE"],
] as const)
  bedScenario(`a replica redirects after a restart from ${files}`, { ...LAYOUT, directives }, async (bed) => {
    await startMove(bed);
    await bed.must("r0a", command);
    await bed.sim.sleep(1000);
    bed.kill("r0a");
    bed.pause("m0");
    await start(bed.sim, bed.server("r0a"));
    await bed.until(() => bed.state("r0a").ok, 1000);
    expect(await read(bed, "r0a", "GET", MOVED_KEY)).toBe(askOf(bed, "m0"));
  });

bedScenario("a replica redirects until it learns of the new owner", LAYOUT, async (bed) => {
  await startMove(bed);
  await moveKeys(bed, "m0", "m1");
  for (const name of ["m0", "m1", "m2", "r1a"]) bed.delayBus(name, "r0a", 500);
  for (const name of ["m1", "m0"]) await bed.must(name, `CLUSTER SETSLOT ${SLOT} NODE $m1`);
  await bed.sim.sleep(100);
  expect(await read(bed, "r0a", "GET", KEPT_KEY)).toBe(askOf(bed, "m0"));
});

bedScenario(
  "the target's replica redirects until it has all keys of the slot",
  { ...LAYOUT, directives: ASYNC },
  async (bed) => {
    await startMove(bed);
    await bed.sim.sleep(100);
    bed.stallReplication("r1a");
    await moveSlot(bed, "m0", "m1");
    expect(await read(bed, "r1a", "GET", KEPT_KEY)).toBe(askOf(bed, "m1"));
  },
);

bedScenario(
  "replicas report missing keys again once their master has the whole slot",
  LAYOUT,
  async (bed) => {
    await fillSlot(bed);
    await openSlot(bed, "m0", "m1");
    for (const name of ["m1", "m0"]) await bed.must(name, `CLUSTER SETSLOT ${SLOT} STABLE`);
    for (const [replica, from, to] of [["r0a"], ["r1a", "m0", "m1"], ["r0a", "m1", "m0"]] as const) {
      if (from !== undefined) await moveSlot(bed, from, to);
      await bed.sim.sleep(100);
      expect(await read(bed, replica, "GET", NO_KEY)).toBeNull();
    }
  },
);

bedScenario("a slot that opens during a pause reaches the replica after the pause", LAYOUT, async (bed) => {
  await fillSlot(bed);
  await bed.must("m0", "CLIENT PAUSE 10000 WRITE");
  const { backlog } = bed.server("m0").node!.layers.base;
  const { end } = backlog;
  await openSlot(bed, "m0", "m1");
  expect(backlog.end).toBe(end);
  await bed.must("m0", "CLIENT UNPAUSE");
  await moveOneKey(bed);
  expect(await read(bed, "r0a", "GET", MOVED_KEY)).toBe(askOf(bed, "m0"));
});
