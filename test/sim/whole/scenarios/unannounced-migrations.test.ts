// Atomic slot migrations that some nodes never hear of.
import { expect } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { Cluster } from "../cluster.ts";
import { beginAtomicMigration } from "../migrations.ts";
import { cut, migrateSlot, scenario, untilPromoted } from "../steps.ts";

/** A key of the first shard. */
const KEY = "b";

scenario(
  "a target that was replaced without the slot does not get it when it restarts empty",
  async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-write-acks": 1 } });
    const [source] = cluster.shards[0]!;
    const [target, successor] = cluster.shards[1]!;
    await cluster.retry(source!, "SET", KEY, "value");
    await cluster.retry(target!, "GET", "c");
    let heal: (() => void) | undefined;
    sim.onLog = (host, text) => {
      if (host === target!.host && text.startsWith("New configEpoch"))
        heal ??= cut(sim, [target!], cluster.servers);
    };
    await beginAtomicMigration(source!, target!, slotOf(KEY));
    await sim.until("the target has taken the slot", () => heal !== undefined);
    target!.losePower();
    heal!();
    await sim.until("the target is replaced", () => successor!.isMaster, 30_000, 1);
    await sim.sleep(5);
    target!.start();
    await cluster.untilHealthy();
    expect(await cluster.retry(source!, "GET", KEY)).toBe("value");
  },
);

scenario(
  "a replica that missed an export does not claim the slot while the new owner is down",
  async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-node-timeout": 5000 } });
    const [source, replica] = cluster.shards[0]!;
    const [target] = cluster.shards[1]!;
    const [third] = cluster.shards[2]!;
    await cluster.retry(source!, "SET", KEY, "value");
    replica!.kill();
    await migrateSlot(sim, source!, target!, slotOf(KEY));
    await migrateSlot(sim, third!, source!, 16_383); // the source's epoch now exceeds the target's
    target!.process!.isPaused = true;
    replica!.start();
    await cluster.retry(replica!, "CLUSTER", "FAILOVER");
    await untilPromoted(sim, replica!);
    target!.process!.isPaused = false;
    await cluster.untilHealthy();
    expect(await target!.call("GET", KEY)).toBe("value");
  },
);
