// The order of an export's control records. `staying` makes a replica forget the export, so a replica that is
// promoted between a premature `staying` and `left` would keep the slot's keys.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { beginAtomicMigration } from "../migrations.ts";
import type { Server } from "../server.ts";
import { migrateSlot, scenario, untilMigrationEnds } from "../steps.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);
const INCREMENT = "appendonlydir/appendonly.aof.1.incr.aof";

async function startSource(sim: Simulation) {
  const directives = { appendonly: "yes", "cluster-node-timeout": 15_000 };
  const cluster = await Cluster.start(sim, { directives });
  const [source, target] = cluster.servers as [Server, Server];
  await cluster.retry(source, "SET", KEY, "value");
  const records = async () => {
    await sim.sleep(2000);
    return String(source.volume.read(INCREMENT)).match(/(?<=slotmesh:)(leaving|left|staying)/g);
  };
  return { source, target, records };
}

scenario("a slow source propagates that the slot has left before it clears the leaving mark", async (sim) => {
  const { source, target, records } = await startSource(sim);
  source.process!.lagMs = 200; // a timer is due in every event-loop iteration
  await migrateSlot(sim, source, target, SLOT);
  expect(await records()).toEqual(["leaving", "left", "staying"]);
});

scenario("the end of one export does not clear the leaving mark of the slot's next export", async (sim) => {
  const { source, target, records } = await startSource(sim);
  await migrateSlot(sim, source, target, SLOT);
  await migrateSlot(sim, target, source, SLOT);
  target.volume.fsyncMs = 300;
  await beginAtomicMigration(source, target, SLOT);
  await untilMigrationEnds(sim, source);
  expect((await records())?.join(" ")).toMatch(/^leaving left (staying )?leaving left( staying)+$/);
});
