import { expect } from "bun:test";
import { Cluster } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { lineOf, scenario } from "../steps.ts";

scenario(
  "a replaced master follows the node that has exactly its slots, and a restart does not undo that",
  async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-node-timeout": 15_000 } });
    const [master, replica] = cluster.shards[0]!;
    const [other] = cluster.shards[1]!;
    for (const server of [master!, replica!]) server.kill();
    // The master has never known its successor as a replica.
    const successor = await cluster.startServer();
    await successor.must("CLUSTER", "MEET", other!.host, PORT);
    await sim.sleep(2000);
    await successor.call("CLUSTER", "DELSLOTSRANGE", 0, 5460);
    await successor.must("CLUSTER", "ADDSLOTSRANGE", 0, 5460);
    await successor.must("CLUSTER", "BUMPEPOCH");
    await sim.sleep(2000);
    master!.start();
    const own = () => lineOf(master!, master!);
    await sim.until("the master has lost its slots", async () => (await own())?.ranges.length === 0);
    master!.kill();
    master!.start();
    await sim.sleep(5000);
    expect((await own())?.masterId).toBe(successor.id);
  },
);
