// REPLCONF WRITE-HOLD, the server's part of a consistent backup: what it postpones, what ends it, and which keys its
// snapshot has.
import { expect } from "bun:test";
import { EXPORTED_DATABASE } from "../../../../assembly/abi.ts";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { connect, migrateSlot, scenario, startCluster, startStandalone, untilPromoted } from "../steps.ts";
import { SnapshotClient } from "./support/snapshot-client.ts";
import { keyIn } from "./support/testbed.ts";

const LONG_LEASE_MS = 2000;
const HOLD = ["REPLCONF", "write-hold"];
const STARTED = /^\+FULLRESYNC /;
const CHANGED = "-TRYAGAIN the slots or the role changed during the write hold";

async function hold(sim: Simulation, server: Server, leaseMs = LONG_LEASE_MS): Promise<SnapshotClient> {
  const client = await SnapshotClient.open(sim, server);
  await client.hold(leaseMs);
  return client;
}

/** Returns how long a write on a new connection takes. */
async function timeWrite(sim: Simulation, server: Server): Promise<number> {
  const startedAtMs = sim.nowMs;
  await server.connect().must("INCR", "counter");
  return sim.nowMs - startedAtMs;
}

async function startPair(sim: Simulation): Promise<[Server, Server]> {
  return (await startCluster(sim, { masters: 2, replicas: 0 })).servers as [Server, Server];
}

scenario("a hold postpones every kind of write until PSYNC, and serves reads", async (sim) => {
  const server = await startStandalone(sim, 1, { "repl-diskless-sync-delay": 60 });
  await server.must("SET", "before", 1);
  const client = await hold(sim, server);
  const replies: Plain[][] = [];
  const writes = [
    [["SET", "plain", 1]],
    [["MULTI"], ["SET", "queued", 1], ["EXEC"]],
    [["EVAL", "return redis.call('SET', 'scripted', 1)", 0]],
  ].map(async (requests) => replies.push(await server.connect().mustAll(requests)));
  await sim.sleep(100);
  expect(await server.call("KEYS", "*")).toEqual(["before"]);
  expect(replies).toEqual([]);
  expect(await client.psync()).toMatch(STARTED);
  await Promise.all(writes);
  expect(await client.keys()).toEqual(["before"]);
  expect(await server.call("DBSIZE")).toBe(4);
});

scenario("a hold ends with its lease, and PSYNC then fails", async (sim) => {
  const server = await startStandalone(sim, 1);
  const client = await hold(sim, server, 200);
  expect(await timeWrite(sim, server)).toBeWithin(150, 250);
  expect(await client.psync()).toBe("-TRYAGAIN the lease of the write hold has expired");
  expect(await client.psync()).toStartWith("-TRYAGAIN");
  await sim.sleep(1000);
  await client.hold(200);
  expect(await client.psync()).toMatch(STARTED);
});

scenario("a hold ends with its connection, or on request, and leaves CLIENT PAUSE alone", async (sim) => {
  const server = await startStandalone(sim, 1);
  (await hold(sim, server)).close();
  expect(await timeWrite(sim, server)).toBeLessThan(50);
  await sim.sleep(500);
  const holdingClient = server.connect();
  await holdingClient.must(...HOLD, LONG_LEASE_MS);
  await server.must("CLIENT", "UNPAUSE");
  const write = timeWrite(sim, server);
  await sim.sleep(100);
  await server.must("CLIENT", "PAUSE", 300, "WRITE");
  await holdingClient.must(...HOLD, 0);
  expect(await write).toBeWithin(380, 500);
});

scenario("repeated holds leave most of the time to writes", async (sim) => {
  const server = await startStandalone(sim, 1);
  const holdingClients = [server.connect(), server.connect()];
  const endAtMs = sim.nowMs + 5000;
  const repeating = holdingClients.map(async (holdingClient) => {
    for (; sim.nowMs < endAtMs; await sim.sleep(10)) void (await holdingClient.call(...HOLD, 200));
  });
  let postponedMs = 0;
  for (; sim.nowMs < endAtMs; await sim.sleep(20)) {
    const writeMs = await timeWrite(sim, server);
    expect(writeMs).toBeLessThan(250);
    if (writeMs > 50) postponedMs += writeMs;
  }
  await Promise.all(repeating);
  expect(postponedMs).toBeWithin(500, 1300);
});

scenario("a hold needs a valid lease, the permission for PSYNC, and no transaction", async (sim) => {
  const server = await startStandalone(sim, 1);
  for (const lease of [-1, LONG_LEASE_MS + 1, "soon"])
    expect(await server.call(...HOLD, lease)).toStartWith("-ERR value is");
  const [, , results] = await server.connect().pipeline([["MULTI"], [...HOLD, 100], ["EXEC"]]);
  expect(String(results)).toContain("not allowed in a transaction");
  await server.must("ACL", "SETUSER", "narrow", "on", ">secret", "+replconf");
  const narrow = await connect(server);
  await narrow.must("AUTH", "narrow", "secret");
  expect(await narrow.call(...HOLD, 100)).toMatch(/^-NOPERM .*'psync'/);
  expect(await timeWrite(sim, server)).toBeLessThan(50);
});

scenario("a backup shares no snapshot, and does not count as a replica", async (sim) => {
  const server = await startStandalone(sim, 1);
  const keys = Array.from({ length: 1000 }, (_, i) => `key:${i}`);
  await server.must("MSET", ...keys.flatMap((key) => [key, 1]));
  server.process!.readingMs = 0.2;
  const earlier = await SnapshotClient.open(sim, server);
  expect(await earlier.psync()).toMatch(STARTED);
  await server.must("BGSAVE");
  await server.must("SET", "late", 1);
  const backup = await hold(sim, server);
  expect(await backup.psync()).toMatch(STARTED);
  expect(await backup.keys()).toEqual([...keys, "late"].toSorted());
  expect(await earlier.keys()).toEqual(keys.toSorted());
  earlier.close();
  await sim.sleep(100);
  expect((await server.info("replication"))["connected_slaves"]).toBe("0");
  expect(await server.call("WAIT", 1, 100)).toBe(0);
});

scenario("a failover ends a hold, and a replica refuses one", async (sim) => {
  const [master, replica] = (await startCluster(sim, { masters: 1, replicas: 1 })).servers as [
    Server,
    Server,
  ];
  expect(await replica.call(...HOLD, 100)).toBe("-TRYAGAIN this node is a replica");
  const client = await SnapshotClient.open(sim, master);
  expect(await client.hold(LONG_LEASE_MS)).toMatch(new RegExp(`^${master.id} .* myself,master .* 0-16383$`));
  const write = master.connect().call("SET", "a", 1);
  await replica.must("CLUSTER", "FAILOVER");
  await untilPromoted(sim, replica);
  expect(await write).toStartWith("-MOVED");
  await sim.until("the former master is in sync", async () => {
    return (await master.info("replication"))["master_link_status"] === "up";
  });
  expect(await client.psync()).toBe(CHANGED);
});

scenario("an atomic migration succeeds during a hold and ends it, even if the slot returns", async (sim) => {
  const [source, target] = await startPair(sim);
  await source.must("SET", keyIn(0, "a"), 1);
  const clients = [await hold(sim, source), await hold(sim, target)];
  await migrateSlot(sim, source, target, 0);
  await migrateSlot(sim, target, source, 0);
  for (const client of clients) expect(await client.psync()).toBe(CHANGED);
});

scenario(
  "a key that MIGRATE delivers after the target's snapshot is in the source's snapshot",
  async (sim) => {
    const [source, target] = await startPair(sim);
    const key = keyIn(0, "a");
    await source.must("SET", key, 1);
    await target.must("CLUSTER", "SETSLOT", 0, "IMPORTING", source.id);
    await source.must("CLUSTER", "SETSLOT", 0, "MIGRATING", target.id);
    const onTarget = await hold(sim, target);
    const migrated = source.connect().must("MIGRATE", target.host, PORT, key, 0, 10_000);
    await sim.sleep(100);
    const onSource = await hold(sim, source);
    expect(await onTarget.psync()).toMatch(STARTED);
    await sim.sleep(100);
    expect(await target.call("CLUSTER", "COUNTKEYSINSLOT", 0)).toBe(1);
    expect(await onSource.psync()).toMatch(STARTED);
    await migrated;
    expect([await onSource.keys(), await onTarget.keys()]).toEqual([[key], []]);
    expect(await source.call("DBSIZE")).toBe(0);
  },
);

scenario("a snapshot keeps the keys of a slot that is exported while it runs", async (sim) => {
  const [source, target] = await startPair(sim);
  const lastSlot = 8000;
  const exported = Array.from({ length: 300 }, (_, i) => keyIn(lastSlot, i));
  const others = Array.from({ length: 6000 }, (_, i) => `key:${i}`);
  const replies = await source.connect().pipeline([...exported, ...others].map((key) => ["SET", key, 1]));
  const stored = [...exported, ...others].filter((_, i) => replies[i] === "OK");
  source.process!.readingMs = 0.2;
  const client = await hold(sim, source);
  expect(await client.psync()).toMatch(STARTED);
  await migrateSlot(sim, source, target, lastSlot);
  const { snapshots } = source.node!.layers.persistence;
  await sim.until("the keys are deleted", () => source.node!.keys.databases.size(EXPORTED_DATABASE) === 0);
  expect(snapshots.isEmpty).toBe(false);
  expect(await client.keys()).toEqual(stored.toSorted());
});

for (const name of ['""', "hidden"])
  scenario(`a hold is refused after rename-command psync ${name}`, async (sim) => {
    const server = await startStandalone(sim, 1, { "rename-command": `psync ${name}` });
    expect(await server.must(...HOLD, LONG_LEASE_MS).catch(String)).toContain("needs PSYNC");
    expect(await timeWrite(sim, server)).toBeLessThan(100);
  });
