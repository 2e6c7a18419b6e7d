// A restarted master must not give up on a replica with newer data because their bus link is down for a moment.
import { expect } from "bun:test";
import { addReplica, CONFIG_SAVED_MS, scenario, startCluster, untilPromoted } from "../steps.ts";

scenario("a replica that is ahead is promoted although its links reset before its reply", async (sim) => {
  const cluster = await startCluster(sim, { directives: { "cluster-node-timeout": 5000 } });
  const master = cluster.servers[0]!;
  const replica = await addReplica(cluster, master);
  await master.must("SET", "b", 1);
  await sim.sleep(CONFIG_SAVED_MS);
  await master.must("CLUSTER", "SAVECONFIG");
  master.losePower();
  sim.network.route(master.host, replica.host).extraDelayMs = 200;
  master.start();
  const hasAsked = () => master.node?.cluster?.state.sent.has("module") === true;
  await sim.until("the master has asked for the replica's status", hasAsked, 5000, 1);
  for (const socket of sim.network.sockets) if (socket.process === replica.process) socket.reset();
  await untilPromoted(sim, replica);
  expect(await cluster.retry(replica, "GET", "b")).toBe("1");
});
