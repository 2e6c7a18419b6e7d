// A master's connections to replicas whose machines crash.
import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";

test("a master closes the half-open link of a replica that has connected again", () => {
  simulate(pickSeed(), async (sim) => {
    const cluster = await Cluster.start(sim, { masters: 1, replicas: 1 });
    const [master, replica] = cluster.servers;
    // The master sends nothing between the RDB and the first ACK, so no reset reveals the crash.
    let heal: (() => void) | undefined;
    sim.onLog = (_host, text) => {
      if (text.startsWith("Full resync from master"))
        heal ??= sim.network.route(replica!.host, master!.host).cut();
    };
    replica!.kill();
    await master!.must("DEBUG", "CHANGE-REPL-ID"); // forces a full sync
    replica!.start();
    await sim.until(
      "the replica has loaded the RDB",
      async () => (await replica!.info("replication")).master_link_status === "up",
    );
    replica!.losePower();
    heal!();
    replica!.start();
    await cluster.untilHealthy(5000);
    expect((await master!.info("replication")).connected_slaves).toBe("1");
  });
});
