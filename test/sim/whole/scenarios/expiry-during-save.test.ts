// A key that expires during a background save is missing from the dump, which then matches no offset.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";

test("a replica does not resync partially with a master whose dump lacks an expired key", () => {
  simulate(pickSeed(), async (sim) => {
    const directives = { "cluster-node-timeout": 15_000, "repl-ping-replica-period": 3600 };
    const cluster = await Cluster.start(sim, { masters: 1, replicas: 1, directives });
    const [master, replica] = cluster.servers;
    // The slot of "a" is among the last to be saved.
    for (let i = 0; i < 300; i++) await cluster.retry(master!, "SET", i, 1);
    await master!.must("SET", "a", 1, "PX", 500);
    await sim.sleep(50);
    const heal = sim.network.route(master!.host, replica!.host).cut();
    master!.process!.readingMs = 0.5; // each step of the save writes only a few keys
    await master!.must("CONFIG", "SET", "rdb-key-save-delay", 10_000);
    await master!.must("BGSAVE");
    const isSaved = async () => (await master!.info("persistence"))["rdb_bgsave_in_progress"] === "0";
    await sim.until("the save has ended", isSaved);
    master!.losePower();
    for (const socket of sim.network.sockets) if (socket.localAddress === replica!.host) socket.reset();
    master!.start();
    heal();
    await cluster.untilHealthy();
    expect(await replica!.call("DBSIZE")).toBe(300);
  });
});
