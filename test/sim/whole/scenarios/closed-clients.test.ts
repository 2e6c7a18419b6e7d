// Clients that close, or exceed a limit, while the reply barrier delays their output.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { scenario, startCluster, whilePaused } from "../steps.ts";

/** Runs `work` while replies wait for a paused replica. Returns the master. */
async function withStalledReplies(sim: Simulation, work: (master: Server) => Promise<void>): Promise<Server> {
  const directives = { "cluster-write-acks": 1, "cluster-node-timeout": 15_000 };
  const cluster = await startCluster(sim, { masters: 1, replicas: 1, directives });
  const [master, replica] = cluster.servers as [Server, Server];
  await cluster.retry(master, "XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM");
  await whilePaused(replica, async () => {
    await send(sim, master, "SET x 1");
    await work(master);
  });
  return master;
}

/** Sends requests on a new connection, and closes it when they have arrived. */
async function send(sim: Simulation, server: Server, ...requests: readonly string[]): Promise<void> {
  const connection = server.connect();
  void connection.pipeline(requests.map((request) => request.split(" ")));
  await sim.sleep(20);
  connection.close();
  await sim.sleep(20);
}

scenario("a blocked client that has closed takes no element", async (sim) => {
  const server = await withStalledReplies(sim, async (master) => {
    for (const request of [
      "BLPOP list 0",
      "BRPOP list 0",
      "BLMPOP 0 1 list LEFT",
      "BLMOVE list {list}2 LEFT LEFT 0",
      "BLMOVEM list {list}2 LEFT LEFT 0 COUNT 2 BULK",
      "BRPOPLPUSH list {list}2 0",
      "BZPOPMIN zset 0",
      "BZPOPMAX zset 0",
      "BZMPOP 0 1 zset MIN",
      "XREADGROUP GROUP group worker BLOCK 0 STREAMS stream >",
      "WAIT 1 0",
    ])
      await send(sim, master, "INCR x", request, "DEL list");
    expect(await master.connect().call("INFO", "clients")).toContain("\nblocked_clients:0");
    await send(sim, master, "RPUSH list job", "ZADD zset 1 job", "XADD stream * job 1");
  });
  expect(await server.call("LLEN", "list")).toBe(1);
  expect(await server.call("ZCARD", "zset")).toBe(1);
  expect(await server.call("XPENDING", "stream", "group", "-", "+", 1)).toEqual([]);
});

scenario("a request that CLIENT PAUSE postponed does not run after its client has closed", async (sim) => {
  const server = await withStalledReplies(sim, async (master) => {
    await send(sim, master, "RPUSH list job", "CLIENT PAUSE 100 WRITE", "LPOP list");
    await sim.sleep(500);
  });
  expect(await server.call("LLEN", "list")).toBe(1);
});

scenario("a subscriber that has closed no longer counts", async (sim) => {
  await withStalledReplies(sim, async (master) => {
    await send(sim, master, "GET x", "SUBSCRIBE news");
    expect(await master.connect().call("PUBSUB", "NUMSUB", "news")).toEqual(["news", 0]);
  });
});

for (const limit of [
  ["client-output-buffer-limit", "normal 1mb 0 0"],
  ["client-output-buffer-limit", "normal 0 1mb 1"],
  ["maxmemory-clients", "1mb"],
])
  scenario(`replies that wait for a replica count towards ${limit.join(" ")}`, async (sim) => {
    await withStalledReplies(sim, async (master) => {
      const [operator, reader] = [master.connect(), master.connect()];
      expect(await operator.call("CONFIG", "SET", ...limit)).toBe("OK");
      const reads = Array.from({ length: 6 }, () => ["GET", "large"]);
      void reader.pipeline([["SET", "large", "x".repeat(100_000)], ...reads]);
      await sim.sleep(2000);
      expect(await operator.call("CLIENT", "LIST")).toContain(" omem=600071 ");
      void reader.pipeline(reads);
      await sim.sleep(2000);
      expect(reader.isClosed).toBe(true);
    });
  });
