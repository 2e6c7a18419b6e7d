// An isolated replica misses an interim master, which acknowledges a write and stalls.
// The first master is elected again and dies. The isolated replica then returns without that write.
import { expect } from "bun:test";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  addReplica,
  CONFIG_SAVED_MS,
  cut,
  killAndRestart,
  scenario,
  startCluster,
  untilPromoted,
  whilePaused,
} from "../steps.ts";

const WITH_AOF = { appendonly: "yes", appendfsync: "always" };
const WITHOUT_AOF = { appendonly: "no" };

/** Returns once the isolated replica has failed to be elected, and the interim master has resumed. */
async function setUp(sim: Simulation, files: Directives, restartsVoters = false) {
  const cluster = await startCluster(sim, { directives: files });
  const [master, ...voters] = cluster.servers as [Server, Server, Server];
  const isolated = await addReplica(cluster, master);
  const interim = await cluster.joinServer();
  await sim.sleep(3000);
  await cluster.retry(master, "SET", "b", "old");
  const rest = [master, ...voters, interim];
  const heals = [cut(sim, [isolated], rest), cut(sim, rest, [isolated])];
  await master.must("CLIENT", "KILL", "TYPE", "replica");
  await cluster.retry(interim, "CLUSTER", "REPLICATE", master.id);
  await sim.until("the new replica is in sync", () => !interim.isMaster && interim.isAnnounced);
  await interim.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, interim);
  await sim.sleep(2500);
  await cluster.retry(interim, "SET", "b", "new");
  await whilePaused(interim, async () => {
    await untilPromoted(sim, master);
    await sim.sleep(CONFIG_SAVED_MS);
    if (restartsVoters) for (const voter of voters) await killAndRestart(sim, voter);
    master.losePower();
    await sim.sleep(3000);
    for (const heal of heals) heal();
    await sim.sleep(15_000);
    expect(isolated.isMaster).toBe(false);
  });
  return { cluster, master, isolated, interim };
}

for (const [name, files] of Object.entries({ "with an AOF": WITH_AOF, "without an AOF": WITHOUT_AOF })) {
  for (const voters of ["kept running", "restarted"])
    scenario(`recover promotes the interim master ${name}, if the voters ${voters}`, async (sim) => {
      const { cluster, interim } = await setUp(sim, files, voters === "restarted");
      await sim.sleep(3000);
      await recover(
        await LiveCluster.connect({ host: interim.host, port: PORT }),
        undefined,
        new RecordingUi(),
      );
      expect(await cluster.retry(interim, "GET", "b")).toBe("new");
    });

  scenario(`the write survives the restart of the master ${name}`, async (sim) => {
    const { master, isolated, interim } = await setUp(sim, files);
    master.start();
    await sim.until("the write is served", async () =>
      (await Promise.all([master, interim].map((server) => server.call("GET", "b")))).includes("new"),
    );
    expect(isolated.isMaster).toBe(false);
  });
}

scenario("a master that has lost its AOF waits for the interim master's disk", async (sim) => {
  const { master, isolated, interim } = await setUp(sim, WITH_AOF);
  interim.kill();
  sim.disk.rmSync(`${rootOf(master.host)}/appendonlydir`, { recursive: true });
  master.start();
  await sim.sleep(5000);
  expect(isolated.isMaster).toBe(false);
  expect(await master.connect().call("GET", "b")).toStartWith("-CLUSTERDOWN");
  interim.start();
  await sim.until("the write is served", async () => (await interim.call("GET", "b")) === "new");
});
