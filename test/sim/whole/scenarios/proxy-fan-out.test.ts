// Tests that KEYS, DBSIZE and FLUSHDB cover each key of database 0 exactly once while a slot moves.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import { addServer, migrateSlot, scenario } from "../steps.ts";
import { startBoth } from "./support/proxied.ts";

/** The first shard owns this slot. */
const SLOT = slotOf("b");
const NAMES = Array.from({ length: 20 }, (_, i) => `{b}${i}`);

async function startFilled(sim: Simulation) {
  const started = await startBoth(sim, { fan_out: true });
  await started.other.must("MSET", ...NAMES.flatMap((name) => [name, 1]));
  return { ...started, client: await started.proxy.connect() };
}

scenario("DBSIZE and KEYS are exact during atomic migrations", async (sim) => {
  const { proxy, other, owner } = await startFilled(sim);
  const counts = new Set<unknown>();
  const moves = { areDone: false };
  const readers = [["DBSIZE"], ["KEYS", "*"]].map(async (request) => {
    const client = await proxy.connect();
    while (!moves.areDone) {
      const reply = await client.must(...request);
      counts.add(Array.isArray(reply) ? reply.length : reply);
    }
  });
  for (let round = 0; round < 4; round++) {
    await migrateSlot(sim, other, owner, SLOT);
    await sim.sleep(50);
    await migrateSlot(sim, owner, other, SLOT);
    await sim.sleep(50);
  }
  moves.areDone = true;
  await Promise.all(readers);
  expect([...counts]).toEqual([NAMES.length]);
});

scenario("the commands cover the target of an open slot, although it owns no slot", async (sim) => {
  const { cluster, client, other } = await startFilled(sim);
  const target = await addServer(cluster);
  await target.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", other.id);
  await other.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", target.id);
  await other.must("MIGRATE", target.host, PORT, NAMES[0]!, 0, 1000);
  expect(await client.must("DBSIZE")).toBe(NAMES.length);
  await client.must("FLUSHDB");
  expect(await target.must("DBSIZE")).toBe(0);
});

scenario("a command for all keys fails if the proxy may not check that its answer is whole", async (sim) => {
  const { cluster, proxy } = await startBoth(sim, { fan_out: true });
  const allow = (...rules: string[]): Promise<unknown> =>
    Promise.all(cluster.servers.map((server) => server.must("ACL", "SETUSER", "default", ...rules)));
  const client = await proxy.connect();
  await allow("-cluster|nodes");
  expect(await client.call("KEYS", "*")).toMatch(/^-ERR .* to run CLUSTER NODES/);
  await allow("+@all", "-info");
  expect(await client.call("SCAN", 0)).toMatch(/^-ERR .* to run INFO/);
});
