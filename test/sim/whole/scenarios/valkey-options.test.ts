// Scenarios for Valkey's redirects, and its options of SHUTDOWN and BGSAVE.
import { expect } from "bun:test";
import { listDirectory } from "../../../../src/io/disk.ts";
import { rootOf } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  connect,
  killAndRestart,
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

scenario("BGSAVE CANCEL ends a running or a scheduled save, and keeps the earlier file", async (sim) => {
  const server = await startStandalone(sim, 1);
  await server.must("SET", "saved", 1);
  await server.must("SAVE");
  const files = listDirectory(rootOf(server.host));
  await server.must("MSET", "a", 1, "b", 2);
  await server.must("CONFIG", "SET", "rdb-key-save-delay", 500_000);
  await server.must("BGSAVE");
  await sim.sleep(100);
  expect(await server.call("BGSAVE", "CANCEL", "SCHEDULE")).toBe("-ERR syntax error");
  expect(await server.call("BGSAVE", "CANCEL")).toBe("Background saving cancelled");
  const replies = await server.connect().mustAll([["MULTI"], ["BGSAVE"], ["BGSAVE", "CANCEL"], ["EXEC"]]);
  expect(replies.at(-1)).toEqual(["Background saving scheduled", "Scheduled background saving cancelled"]);
  expect(await server.call("BGSAVE", "CANCEL")).toBe(
    "-ERR Background saving is currently not in progress or scheduled",
  );
  await sim.sleep(3000);
  expect(await server.info("persistence")).toMatchObject({
    rdb_last_bgsave_status: "ok",
    rdb_changes_since_last_save: "2",
  });
  expect(listDirectory(rootOf(server.host))).toEqual(files);
  await killAndRestart(sim, server);
  expect(await server.call("KEYS", "*")).toEqual(["saved"]);
});

scenario("outside a cluster, READONLY and READWRITE need CLIENT CAPA redirect", async (sim) => {
  const server = await startStandalone(sim, 1);
  const commands = ["READONLY", "READWRITE"];
  for (const name of commands) expect(await server.call(name)).toContain("cluster support disabled");
  await server.must("CLIENT", "CAPA", "redirect");
  for (const name of commands) expect(await server.call(name)).toBe("OK");
});
