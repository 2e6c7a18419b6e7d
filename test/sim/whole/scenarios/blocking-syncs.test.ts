// A node that serves clients waits for no fsync on a slow disk. The last test demonstrates the exceptions, apart from these:
//
// - Commands that save the configuration or users: the reply reports whether the file is on disk.
// - A sentinel's file: a vote is on disk before it is on the wire.
// - A new set of in-sync replicas: a restarted master must know every set that a replica has received.
// - The mark after a bucket's content was replaced, and the repair of files that were deleted or have failed to sync.
import { expect } from "bun:test";
import type { Argument } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { bucketScenario } from "../bucket/testbed.ts";
import { Cluster, type Shard } from "../cluster.ts";
import { type Directives, Server } from "../server.ts";
import {
  attachReplica,
  CONFIG_SAVED_MS,
  connect,
  killAndRestart,
  migrateSlot,
  scenario,
  start,
  startCluster,
  startStandalone,
  untilInfo,
  untilLogged,
} from "../steps.ts";

const SLOW_MS = 40;

/** Returns the number of blocking fsyncs of each server while `work` runs on slow disks. */
async function countBlockingSyncs(
  servers: readonly Server[],
  work: () => Promise<unknown>,
): Promise<number[]> {
  for (const { volume } of servers) Object.assign(volume, { fsyncMs: SLOW_MS, blockingSyncCount: 0 });
  await work();
  return servers.map(({ volume }) => volume.blockingSyncCount);
}

/** Runs `work` while one client writes and another reads. Returns the latency of the slowest read. */
async function underLoad(sim: Simulation, server: Server, work: () => Promise<unknown>): Promise<number> {
  const [writer, reader] = [server.connect(), server.connect()];
  let [isDone, slowestMs] = [false, 0];
  await reader.must("GET", "other");
  const repeat = async (request: () => Promise<unknown>): Promise<void> => {
    for (;;) {
      await request();
      if (isDone) return;
      await sim.sleep(2);
    }
  };
  const read = async (): Promise<void> => {
    const beganAtMs = sim.nowMs;
    await reader.must("GET", "other");
    slowestMs = Math.max(slowestMs, sim.nowMs - beganAtMs);
  };
  const clients = Promise.all([repeat(() => writer.must("INCR", "count")), repeat(read)]);
  await work();
  isDone = true;
  await clients;
  return slowestMs;
}

async function rewrite(sim: Simulation, server: Server): Promise<void> {
  await server.must("BGREWRITEAOF");
  await untilInfo(sim, server, "persistence", "aof_rewrite_in_progress", "0");
  expect((await server.info("persistence"))["aof_last_bgrewrite_status"]).toBe("ok");
}

const CONFIGURATIONS: Readonly<Record<string, Directives>> = {
  "no options": {},
  "appendfsync everysec": { appendfsync: "everysec" },
  "appendfsync no": { appendfsync: "no" },
  "no-appendfsync-on-rewrite": { "no-appendfsync-on-rewrite": "yes" },
};

for (const [name, directives] of Object.entries(CONFIGURATIONS))
  scenario(`with ${name}, reads do not wait for the fsyncs of rewrites and background saves`, async (sim) => {
    const server = new Server(sim, 1, directives);
    server.volume.fsyncMs = SLOW_MS;
    await start(sim, server);
    const work = async (): Promise<void> => {
      await rewrite(sim, server);
      await server.must("BGSAVE");
      await untilInfo(sim, server, "persistence", "rdb_bgsave_in_progress", "0");
      await server.must("CONFIG", "SET", "auto-aof-rewrite-min-size", 1, "auto-aof-rewrite-percentage", 1);
      await untilInfo(sim, server, "persistence", "aof_rewrites", "3");
    };
    let slowestReadMs = 0;
    const counts = await countBlockingSyncs([server], async () => {
      slowestReadMs = await underLoad(sim, server, work);
    });
    expect(counts).toEqual([0]);
    expect(slowestReadMs).toBeLessThan(SLOW_MS / 2);
  });

for (const appendfsync of ["always", "everysec"])
  bucketScenario(
    `with a bucket and appendfsync ${appendfsync}, a rewrite does not block`,
    async (bed, sim) => {
      const server = await bed.start(bed.add({ appendfsync }));
      const work = (): Promise<unknown> => underLoad(sim, server, () => rewrite(sim, server));
      expect(await countBlockingSyncs([server], work)).toEqual([0]);
    },
  );

scenario("a rewrite with cluster-write-acks blocks neither a master nor its replica", async (sim) => {
  const cluster = await Cluster.start(sim, {
    replicas: 1,
    directives: { "cluster-write-acks": 1, appendonly: "yes", "cluster-node-timeout": 5000 },
  });
  const shard = cluster.shardOf(
    (await cluster.ownerOf(Number(await cluster.servers[0]!.must("CLUSTER", "KEYSLOT", "count"))))!,
  );
  await sim.until("the replica is in sync", () => shard[1]!.isAnnounced);
  await sim.sleep(3000);
  const work = async (): Promise<void> => {
    for (const server of shard)
      await Promise.all([rewrite(sim, server), shard[0]!.connect().must("INCR", "count")]);
  };
  expect(await countBlockingSyncs(shard, work)).toEqual([0, 0]);
});

const MIB = 1 << 20;

for (const mode of ["ON", "OFF"])
  scenario(
    `a stalled disk stops the input of writers (CLIENT REPLY ${mode}) and from a master, but no read`,
    async (sim) => {
      const directives = { appendonly: "yes", "auto-aof-rewrite-percentage": 0 };
      const master = await startStandalone(sim, 1, directives);
      const replica = await attachReplica(sim, await startStandalone(sim, 2, directives), master);
      const servers = [master, replica];
      const readers = await Promise.all(servers.map((server) => connect(server)));
      const writes = Array.from({ length: 90 }, () => ["SET", "key", "v".repeat(MIB)]);
      const counts = await countBlockingSyncs(servers, async () => {
        await master.must("SET", "measures", "the slow disk");
        await sim.sleep(5 * SLOW_MS);
        master.volume.fsyncMs = 4000;
        replica.volume.fsyncMs = 8000;
        void master.connect().call("SET", "starts", "the stalled fsync");
        await sim.sleep(SLOW_MS);
        void master.connect().pipeline([["CLIENT", "REPLY", mode], ...writes, ["SET", "last", 1]], 60_000);
        for (const [i, server] of servers.entries()) {
          await sim.sleep(3000);
          server.volume.fsyncMs = SLOW_MS;
          // On the master, the stream to the replica waits too.
          const copies = server === master ? 2 : 1;
          expect((copies * server.node!.aof.waitingBytes) / MIB).toBeWithin(63, 70);
          expect(await readers[i]!.must("GET", "other")).toBeNull();
          await sim.sleep(1000);
        }
        await sim.until("all writes have arrived", async () => (await replica.call("GET", "last")) === "1");
      });
      expect(counts).toEqual([0, 0]);
    },
  );

const nodesConfOf = ({ volume }: Server): string => String(volume.read("nodes.conf"));

scenario("a node saves in the background what it learns from gossip", async (sim) => {
  const cluster = await Cluster.start(sim, { replicas: 1, hasNoOptions: true });
  const [[renamed], observers] = cluster.shards as [Shard, Shard];
  await sim.sleep(CONFIG_SAVED_MS);
  const counts = await countBlockingSyncs(observers, async () => {
    await renamed!.must("CONFIG", "SET", "cluster-announce-hostname", "new-name");
    const joined = await cluster.joinServer();
    const isSaved = (text: string): boolean => text.includes(joined.id) && text.includes("new-name");
    await sim.until("the changes are saved", () => observers.map(nodesConfOf).every(isSaved));
  });
  expect(counts).toEqual([0, 0]);
});

scenario(
  "without appendfsync always, a series of slot changes reaches nodes.conf in the background",
  async (sim) => {
    const cluster = await startCluster(sim, { masters: 2 });
    const [source, target] = cluster.servers as [Server, Server];
    const isOpen = (text: string, slot: number): boolean => text.includes(`[${slot}->-`);
    let slot = 0;
    const counts = await countBlockingSyncs([source], async () => {
      for (; !isOpen(nodesConfOf(source), 150); slot++) {
        await source.must("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
        await sim.sleep(10);
      }
    });
    expect(counts).toEqual([0]);
    expect(slot).toBeLessThan(150 + CONFIG_SAVED_MS / 10);
    // The file has just been replaced by a text that is older than the journal's.
    await killAndRestart(sim, source);
    expect(isOpen(String(await source.must("CLUSTER", "NODES")), slot - 1)).toBe(true);
  },
);

/** Operations that still block, by reason. An entry that no longer blocks fails the test, so that it gets removed. */
const EXCEPTIONS: Readonly<Record<string, readonly (readonly Argument[])[]>> = {
  "the command is synchronous by definition": [["SAVE"], ["CLUSTER", "SAVECONFIG"]],
  "as in Redis, the RDB file is replaced before the reply": [["FLUSHALL"]],
  "the reply reports whether the change is on disk, and nothing may depend on the change before that": [
    ["CLUSTER", "SETSLOT", 0, "STABLE"],
  ],
  "the log must be durable before another guarantee applies": [
    ["CONFIG", "SET", "appendfsync", "everysec"],
    ["CONFIG", "SET", "appendonly", "no"],
  ],
  "the first base and its manifest decide which files a start loads": [
    ["CONFIG", "SET", "appendonly", "yes"],
  ],
};

scenario(
  "the exceptions are an operator's commands, votes, and a replica that replaces its data",
  async (sim) => {
    const cluster = await Cluster.start(sim, { replicas: 1, hasNoOptions: true });
    const [[master, replica], [voter]] = cluster.shards as [Shard, Shard];
    const expectBlocking = async (reason: string, server: Server, work: () => Promise<unknown>) =>
      expect((await countBlockingSyncs([server], work))[0], reason).toBeGreaterThan(0);
    await expectBlocking("a vote or a new epoch is on disk before it is on the wire", voter!, () =>
      migrateSlot(sim, master!, cluster.shards[2]![0]!, 1),
    );
    await expectBlocking(
      "the AOF must not describe older data than a full sync has loaded",
      replica!,
      async () => {
        await master!.must("DEBUG", "CHANGE-REPL-ID");
        await master!.must("CLIENT", "KILL", "TYPE", "replica");
        await untilLogged(sim, replica!, "Finished with success");
      },
    );
    for (const [reason, requests] of Object.entries(EXCEPTIONS))
      for (const request of requests)
        await expectBlocking(reason, master!, async () => {
          await master!.connect().mustAll([["INCR", "b"], request]);
          await sim.sleep(10 * SLOW_MS);
        });
  },
);
