// A master reboots and loses its unsynced AOF tail while other features are in use. Its replica has every write.
import { expect } from "bun:test";
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import {
  CONFIG_SAVED_MS,
  connect,
  migrateSlot,
  scenario,
  start,
  startCluster,
  untilCaughtUp,
} from "../steps.ts";

/** A key of the first shard. */
const KEY = "b";
const SLOT = slotOf(KEY);
const HOUR_MS = 3_600_000;
const DIRECTIVES = {
  appendonly: "yes",
  appendfsync: "no",
  "cluster-node-timeout": 5000,
  "cluster-pinned-databases": "yes",
};

async function setUp(sim: Simulation) {
  const cluster = await startCluster(sim, { replicas: 1, directives: DIRECTIVES });
  await sim.sleep(CONFIG_SAVED_MS);
  const [first, second] = cluster.shards.map(([master]) => master!) as [Server, Server];
  /** Returns the shard's master once it serves again. */
  const reboot = async (master: Server, whileOff = () => {}): Promise<Server> => {
    const shard = cluster.shardOf(master);
    await untilCaughtUp(
      sim,
      shard.find((each) => each !== master)!,
      master,
    );
    master.losePower();
    whileOff();
    await start(sim, master);
    await sim.sleep(10_000);
    return shard.find(({ isMaster }) => isMaster)!;
  };
  return { cluster, first, second, reboot };
}

for (const side of ["source", "target"]) {
  scenario(`the ${side} of an atomic migration reboots right after it`, async (sim) => {
    const { cluster, first, second, reboot } = await setUp(sim);
    await first.must("RPUSH", KEY, 1);
    await migrateSlot(sim, first, second, SLOT);
    await second.must("RPUSH", KEY, 2);
    await reboot(side === "source" ? first : second);
    await cluster.untilHealthy();
    expect(await (await cluster.ownerOf(SLOT))!.must("LRANGE", KEY, 0, -1)).toEqual(["1", "2"]);
  });

  scenario(`the ${side} of a key-by-key migration reboots, and one copy of the key remains`, async (sim) => {
    const { cluster, first, second, reboot } = await setUp(sim);
    await first.must("SET", KEY, 1);
    await second.must("CLUSTER", "SETSLOT", SLOT, "IMPORTING", first.id);
    await first.must("CLUSTER", "SETSLOT", SLOT, "MIGRATING", second.id);
    await first.must("MIGRATE", second.host, PORT, KEY, 0, 1000);
    await reboot(side === "source" ? first : second);
    const counts = cluster.servers.map((server) => server.must("CLUSTER", "COUNTKEYSINSLOT", SLOT));
    expect(await Promise.all(counts)).toEqual([0, 0, 1, 1, 0, 0]);
  });
}

scenario("a reboot keeps the writes of a pinned database", async (sim) => {
  const { cluster, reboot } = await setUp(sim);
  const inDatabase = async (server: Server) => {
    const connection = await connect(server);
    await connection.must("SELECT", 1);
    return connection;
  };
  const owner = (await cluster.ownerOf(pinnedSlotOf(1)!))!;
  await (await inDatabase(owner)).must("SET", KEY, 1);
  expect(await (await inDatabase(await reboot(owner))).must("GET", KEY)).toBe("1");
});

scenario("a reboot keeps a function, and does not undo a flush", async (sim) => {
  const { first, reboot } = await setUp(sim);
  await first.must("SET", KEY, 1);
  await first.must(
    "FUNCTION",
    "LOAD",
    "#!lua name=lib\nredis.register_function('f', function() return 7 end)",
  );
  const next = await reboot(first);
  expect(await next.must("FCALL", "f", 0)).toBe(7);
  await next.must("FLUSHALL");
  expect(await (await reboot(next)).must("GET", KEY)).toBeNull();
});

for (const offsetMs of [-HOUR_MS, HOUR_MS])
  scenario(`a master reboots with a clock that is wrong by ${offsetMs} ms`, async (sim) => {
    const { first, reboot } = await setUp(sim);
    await first.must("CONFIG", "SET", "appendfsync", "always");
    for (let i = 0; i < 50; i++) await first.must("SET", `{${KEY}}${i}`, 1, "PX", HOUR_MS / 2);
    await first.must("CONFIG", "SET", "appendfsync", "no");
    await first.must("SET", KEY, 1);
    const next = await reboot(first, () => sim.clockOffsetsMs.set(first.host, offsetMs));
    expect(await next.must("GET", KEY)).toBe("1");
  });

scenario("a reboot keeps the writes of a replica whose memory is full", async (sim) => {
  const { cluster, first, reboot } = await setUp(sim);
  await cluster.shardOf(first)[1]!.must("CONFIG", "SET", "maxmemory", 1);
  await first.must("SET", KEY, 1);
  expect(await (await reboot(first)).must("GET", KEY)).toBe("1");
});

scenario("a reboot keeps the writes of a replica whose disk is full for a while", async (sim) => {
  const { cluster, first, reboot } = await setUp(sim);
  const { volume } = cluster.shardOf(first)[1]!;
  await first.must("SET", KEY, 1);
  await reboot(first, () => (volume.capacityBytes = 0));
  volume.capacityBytes = Infinity;
  await cluster.untilHealthy();
  expect(await (await cluster.ownerOf(SLOT))!.must("GET", KEY)).toBe("1");
});
