// A master restarts with keys in a slot that its nodes.conf assigns to no node. The file may only lack the
// claim of the slot's owner, for example because the master stopped during the owner's failover.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster, SLOT_COUNT } from "../cluster.ts";
import { addServer, cut, killAndRestart, scenario } from "../steps.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);

const LAYOUTS = {
  "one of three masters": { masters: 3, isNew: false },
  "one of two masters": { masters: 2, isNew: false },
  "a master without slots": { masters: 3, isNew: true },
};

/** Starts a cluster in which the master with the greatest configEpoch has a key in a slot of the first master. */
async function startWithImportedKey(sim: Simulation, masters: number, isNew: boolean) {
  const directives = { appendonly: "yes", appendfsync: "always" };
  const cluster = await Cluster.start(sim, { masters, directives });
  const owner = cluster.servers[0]!;
  const master = isNew ? await addServer(cluster) : cluster.servers.at(-1)!;
  await master.must("CLUSTER", "BUMPEPOCH");
  await master.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", owner.id);
  await master.must("ASKING");
  await master.must("SET", KEY, "imported");
  await master.must("CLUSTER", "SETSLOT", SLOT, "STABLE");
  const heal = cut(sim, cluster.servers, cluster.servers);
  const ownerAfterRestart = async () => {
    await killAndRestart(sim, master);
    heal();
    await sim.sleep(10_000);
    expect(await master.must("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(1);
    return (await cluster.ownerOf(SLOT))?.name;
  };
  return { cluster, owner, master, ownerAfterRestart };
}

for (const [name, { masters, isNew }] of Object.entries(LAYOUTS)) {
  scenario(`${name} does not take a slot whose owner is missing from its nodes.conf`, async (sim) => {
    const { owner, master, ownerAfterRestart } = await startWithImportedKey(sim, masters, isNew);
    await master.must("CLUSTER", "DELSLOTSRANGE", 0, Math.round(SLOT_COUNT / masters) - 1);
    expect(await ownerAfterRestart()).toBe(owner.name);
  });

  scenario(`${name} takes a slot that has its keys and that no master claims`, async (sim) => {
    const { cluster, master, ownerAfterRestart } = await startWithImportedKey(sim, masters, isNew);
    for (const server of cluster.servers) await server.must("CLUSTER", "DELSLOTS", SLOT);
    expect(await ownerAfterRestart()).toBe(master.name);
  });
}
