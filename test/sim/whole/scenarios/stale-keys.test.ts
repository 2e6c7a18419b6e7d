// A shard must delete the keys of a slot that it has given away, whichever of its nodes ends up as the master.
import { expect, test } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { beginAtomicMigration, migrationStates } from "../migrations.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);

test("a replica that missed a migration deletes the keys when it replaces its restarted master", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-write-acks": 1 } });
    const [source, replica, target] = cluster.servers;
    await cluster.retry(source!, "SET", KEY, 1);
    const heal = sim.network.route(source!.host, replica!.host).cut();
    await beginAtomicMigration(source!, target!, SLOT);
    await sim.until("the slot has moved", async () => (await migrationStates(source!))?.[0] === "success");
    await source!.must("CLUSTER", "SAVECONFIG");
    // The restarted master reports an offset that the replica has long passed.
    source!.losePower();
    source!.start();
    heal();
    await cluster.untilHealthy();
    expect(replica!.isMaster).toBe(true);
    expect(await replica!.call("CLUSTER", "COUNTKEYSINSLOT", SLOT)).toBe(0);
    expect(await target!.call("GET", KEY)).toBe("1");
  });
});
