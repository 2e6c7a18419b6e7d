// A master restarts with keys in a slot that its nodes.conf assigns to no node. The file may only lack the
// claim of the slot's owner, for example because the master stopped during the owner's failover.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { cut, killAndRestart, scenario } from "../steps.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);

/** Restarts the master with the greatest configEpoch, whose claim would beat the owner's. */
async function restartWithUnassignedKey(sim: Simulation, isOwned: boolean) {
  const cluster = await Cluster.start(sim, { directives: { appendonly: "yes", appendfsync: "always" } });
  const [owner, other, master] = cluster.servers;
  await master!.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", owner!.id);
  await master!.must("ASKING");
  await master!.must("SET", KEY, "imported");
  await master!.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
  const heal = cut(sim, cluster.servers, cluster.servers);
  for (const server of isOwned ? [master] : [owner, other, master])
    await server!.must("CLUSTER", "DELSLOTS", SLOT);
  await killAndRestart(sim, master!);
  heal();
  await sim.sleep(10_000);
  expect(await master!.must("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(1);
  return (await cluster.ownerOf(SLOT))?.name;
}

scenario(
  "a restarted master does not take a slot whose owner is missing from its nodes.conf",
  async (sim) => {
    expect(await restartWithUnassignedKey(sim, true)).toBe("n1");
  },
);

scenario("a restarted master takes a slot that has its keys and that no master claims", async (sim) => {
  expect(await restartWithUnassignedKey(sim, false)).toBe("n3");
});
