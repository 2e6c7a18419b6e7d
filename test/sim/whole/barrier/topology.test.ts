// Replies wait for a slow disk while the topology changes. Whatever a client has seen must survive.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { isError, NO_REPLY, PORT } from "../connection.ts";
import { FSYNC_MS, type Server } from "../server.ts";
import { cut, scenario, start, startCluster, startStandalone, untilPromoted } from "../steps.ts";
import { CommitPoint } from "./commit-point.ts";
import { TAG } from "./testbed.ts";

const KEY = `${TAG}key`;
const DURABLE = { appendonly: "yes", appendfsync: "always" };
const SLOW_MS = 200;

interface Shards {
  readonly cluster: Cluster;
  readonly slot: number;
  readonly master: Server;
  readonly others: Server[];
}

async function startShards(sim: Simulation, replicas: number, directives = {}): Promise<Shards> {
  const cluster = await startCluster(sim, { replicas, directives: { ...DURABLE, ...directives } });
  const slot = Number(await cluster.servers[0]!.must("CLUSTER", "KEYSLOT", TAG));
  const master = (await cluster.ownerOf(slot))!;
  await cluster.retry(master, "SET", KEY, "old");
  return { cluster, slot, master, others: cluster.servers.filter((server) => server !== master) };
}

/** Overwrites the key and reads it on another connection. Returns when both replies wait for the disk. */
async function delayReplies(
  sim: Simulation,
  master: Server,
  fsyncMs: number,
): Promise<{ point: CommitPoint; replies: Promise<Plain[]> }> {
  master.volume.fsyncMs = SLOW_MS;
  await master.must("SET", KEY, "old"); // the node measures the disk, and then no longer blocks on it
  master.volume.fsyncMs = fsyncMs;
  const point = new CommitPoint([master]);
  const write = master.connect().call("SET", KEY, "new");
  await sim.until("the write is in the AOF", () => point.isWritten, 1000, 1);
  master.volume.fsyncMs = FSYNC_MS;
  const get = master.connect().call("GET", KEY);
  await sim.sleep(3);
  expect(point.isSynced).toBe(false);
  return { point, replies: Promise.all([write, get]) };
}

async function cutPower(sim: Simulation, servers: readonly Server[]): Promise<void> {
  for (const server of servers) server.losePower();
  for (const server of servers) server.volume.fsyncMs = FSYNC_MS;
  await Promise.all(servers.map((server) => start(sim, server)));
}

scenario(
  "replies that wait during a planned failover arrive, and the new master has the write",
  async (sim) => {
    const { cluster, master } = await startShards(sim, 1);
    const replica = cluster.shardOf(master).find((server) => server !== master)!;
    const { point, replies } = await delayReplies(sim, master, 2000);
    await replica.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, replica);
    expect([await replies, point.isSynced]).toEqual([["OK", "new"], true]);
    await cluster.untilHealthy();
    expect(await replica.call("GET", KEY)).toBe("new");
  },
);

scenario(
  "with cluster-write-acks, no reply that waits is sent if a partition discards its write",
  async (sim) => {
    const { cluster, master, others } = await startShards(sim, 1, { "cluster-write-acks": 1 });
    const replica = cluster.shardOf(master).find((server) => server !== master)!;
    const { replies } = await delayReplies(sim, master, 8000);
    const heals = [cut(sim, [master], others), cut(sim, others, [master])];
    await untilPromoted(sim, replica);
    for (const heal of heals) heal();
    expect(await replies).toEqual([NO_REPLY, NO_REPLY]);
    await cluster.untilHealthy();
    expect(await replica.call("GET", KEY)).toBe("old");
  },
);

scenario("a kill drops the replies that wait, and the restart reveals only what is on disk", async (sim) => {
  const server = await startStandalone(sim, 1, DURABLE);
  const { replies } = await delayReplies(sim, server, 2000);
  server.kill();
  expect(await replies).toEqual([NO_REPLY, NO_REPLY]);
  await start(sim, server);
  expect(await server.call("GET", KEY)).toBe("new"); // from the page cache
  await cutPower(sim, [server]);
  expect(await server.call("GET", KEY)).toBe("new");
});

const MIGRATIONS: Readonly<Record<string, (shards: Shards, target: Server) => Promise<void>>> = {
  "an atomic migration": async ({ master, slot }, target) => {
    await master.connect().must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", target.id);
  },
  "a migration key by key": async ({ master, slot }, target) => {
    await target.must("CLUSTER", "SETSLOT", slot, "IMPORTING", master.id);
    await master.connect().mustAll([
      ["CLUSTER", "SETSLOT", slot, "MIGRATING", target.id],
      ["MIGRATE", target.host, PORT, KEY, 0, 5000],
    ]);
  },
};

/** Reads the key like a cluster client: from the source, and from the target after a redirect. */
async function read(source: Server, target: Server): Promise<[from: string, reply: Plain]> {
  const reply = await source.connect().call("GET", KEY);
  if (!/^-(ASK|MOVED) /.test(String(reply))) return ["source", reply];
  return ["target", (await target.connect().pipeline([["ASKING"], ["GET", KEY]]))[1]!];
}

for (const [name, migrate] of Object.entries(MIGRATIONS))
  scenario(`a write that the target of ${name} reveals survives a power cut`, async (sim) => {
    const shards = await startShards(sim, 0, { "cluster-node-timeout": 10_000 });
    const { cluster, master, others } = shards;
    const target = others[0]!;
    await delayReplies(sim, master, 1000);
    target.volume.fsyncMs = SLOW_MS;
    void migrate(shards, target).catch(String); // the power cut may interrupt it
    const isOnTarget = async (): Promise<boolean> => String(await read(master, target)) === "target,new";
    await sim.until("the target serves the key", isOnTarget, 10_000, 5);
    await cutPower(sim, cluster.servers);
    await sim.until("the key is served", async () => !isError((await read(master, target))[1]));
    expect((await read(master, target))[1]).toBe("new");
  });

for (const moment of ["right after its full sync", "later"])
  scenario(`a power cut takes back nothing from a replica that its client saw ${moment}`, async (sim) => {
    const master = await startStandalone(sim, 1, DURABLE);
    const replica = await startStandalone(sim, 2, DURABLE);
    const attach = (): Promise<unknown> => replica.must("REPLICAOF", master.host, PORT);
    if (moment === "later") {
      await attach();
      await master.must("SET", KEY, "old");
      await master.must("WAITAOF", 0, 1, 0);
    }
    replica.volume.fsyncMs = SLOW_MS;
    const { point } = await delayReplies(sim, master, 2000);
    await attach();
    await sim.until(
      "the replica has the write",
      async () => (await replica.call("GET", KEY)) === "new",
      9000,
      1,
    );
    expect(point.isSynced).toBe(true);
    master.losePower();
    await cutPower(sim, [replica]);
    expect(await replica.call("GET", KEY)).toBe("new");
  });
