// Scenarios for Valkey's redirects and shutdown options.
import { expect } from "bun:test";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  connect,
  scenario,
  startCluster,
  startStandalone,
  untilInfo,
  whilePaused,
} from "../steps.ts";

scenario("during FAILOVER, a client is redirected only once the target has taken over", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  const client = await connect(master);
  await client.must("CLIENT", "CAPA", "redirect");
  let reply: unknown;
  await sim.until("the replica is online", async () =>
    String(await master.must("INFO")).includes("state=online"),
  );
  await whilePaused(replica, async () => {
    await master.must("FAILOVER", "TO", replica.host, PORT, "FORCE", "TIMEOUT", 10);
    await untilInfo(sim, master, "replication", "master_failover_state", "failover-in-progress");
    void client.call("GET", "key").then((value) => (reply = value));
    await sim.sleep(200);
    expect(reply).toBeUndefined();
  });
  await sim.until("the client has its reply", () => reply !== undefined);
  expect(reply).toBe(`-REDIRECT ${replica.host}:${PORT}`);
});

scenario("SHUTDOWN SAFE stops a master with slots only after a failover", async (sim) => {
  const cluster = await startCluster(sim, { masters: 1, replicas: 1 });
  const [master, replica] = cluster.servers as [Server, Server];
  expect(await master.call("SHUTDOWN", "SAFE")).toStartWith("-ERR Errors trying to SHUTDOWN");
  await master.must("SET", "key", "value");
  await sim.until(
    "the master knows the replica's offset",
    async () => !String(await master.must("CLUSTER", "SHARDS")).includes("offset,0"),
  );
  void master.connect().call("SHUTDOWN", "SAFE", "FAILOVER");
  await sim.until("the master has exited", () => !master.isRunning);
  expect(await replica.must("GET", "key")).toBe("value");
});
