// Atomic slot migrations that some nodes never hear of.
import { expect, test } from "bun:test";
import { slotOf } from "../../../support/load/slots.ts";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { beginAtomicMigration } from "../migrations.ts";
import type { Server } from "../server.ts";

/** A key of the first shard. */
const KEY = "b";

test("a target that was replaced without the slot does not get it when it restarts empty", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-write-acks": 1 } });
    const [source] = cluster.shards[0]!;
    const [target, successor] = cluster.shards[1]!;
    await cluster.retry(source!, "SET", KEY, "value");
    await cluster.retry(target!, "GET", "c");
    let heals: (() => void)[] = [];
    sim.onLog = (host, text) => {
      if (host === target!.host && text.startsWith("New configEpoch") && heals.length === 0)
        heals = cluster.servers.map((other) => sim.network.route(host, other.host).cut());
    };
    await beginAtomicMigration(source!, target!, slotOf(KEY));
    await sim.until("the target has taken the slot", () => heals.length > 0);
    target!.losePower();
    for (const heal of heals) heal();
    await sim.until("the target is replaced", () => successor!.isMaster, 30_000, 1);
    await sim.sleep(5);
    target!.start();
    await cluster.untilHealthy();
    expect(await cluster.retry(source!, "GET", KEY)).toBe("value");
  });
});

test("a replica that missed an export does not claim the slot while the new owner is down", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-node-timeout": 5000 } });
    const [source, replica] = cluster.shards[0]!;
    const [target] = cluster.shards[1]!;
    const [third] = cluster.shards[2]!;
    const migrate = async (from: Server, to: Server, slot: number): Promise<void> => {
      expect(await beginAtomicMigration(from, to, slot)).toBe("OK");
      await sim.until("the slot has moved", async () => (await cluster.ownerOf(slot)) === to);
    };
    await cluster.retry(source!, "SET", KEY, "value");
    replica!.kill();
    await migrate(source!, target!, slotOf(KEY));
    await migrate(third!, source!, 16_383); // the source's epoch now exceeds the target's
    target!.process!.isPaused = true;
    replica!.start();
    await cluster.retry(replica!, "CLUSTER", "FAILOVER");
    await sim.until("the replica is promoted", () => replica!.isMaster);
    target!.process!.isPaused = false;
    await cluster.untilHealthy();
    expect(await target!.call("GET", KEY)).toBe("value");
  });
});
