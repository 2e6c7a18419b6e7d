// How FT.CREATE, FT.DROPINDEX and flushes reach all nodes of a cluster.
import { expect } from "bun:test";
import { valueIn } from "../../../../support/search/bare-node.ts";
import { PORT } from "../../connection.ts";
import { repairSlot } from "../../migrations.ts";
import type { Server } from "../../server.ts";
import {
  addServer,
  CONFIG_SAVED_MS,
  cut,
  migrateSlot,
  scenario,
  start,
  startCluster,
  untilPromoted,
} from "../../steps.ts";
import {
  ALL,
  attempt,
  CREATE,
  find,
  mastersOf,
  moveOneKey,
  run,
  startWithIndex,
  untilListed,
  writeDocuments,
} from "./steps.ts";

const DURABLE = { appendonly: "yes", appendfsync: "always" };

const fieldOf = async (server: Server): Promise<string> =>
  String(server.node!.layers.base.catalog.get("i")?.definition?.fields[0]?.name);

const assignedSlots = (server: Server): number => server.node!.cluster!.state.slots.assigned;

const searchConnections = async (server: Server): Promise<number> =>
  String(await run(server, "CLIENT LIST")).match(/flags=N .*cmd=replconf/g)?.length ?? 0;

scenario("a change on any node reaches all masters before its reply, whatever their clocks", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1 });
  const masters = mastersOf(cluster);
  await sim.sleep(1500);
  for (const master of masters) expect(await searchConnections(master)).toBe(0);
  sim.clockOffsetsMs.set(cluster.servers[0]!.host, 300);
  for (const [n, server] of cluster.servers.entries()) {
    const next = cluster.servers[(n + 3) % cluster.servers.length]!;
    expect(await attempt(server, `FT.CREATE i SCHEMA f${n} TAG`)).toBe("OK");
    for (const master of masters) expect(await fieldOf(master)).toBe(`f${n}`);
    expect(await attempt(next, CREATE)).toBe("-Index already exists");
    expect(await attempt(next, "FT.DROPINDEX i")).toBe("OK");
    for (const master of masters) expect(await run(master, "FT._LIST")).toEqual([]);
    expect(await attempt(server, "FT.DROPINDEX i")).toBe("-Unknown Index name");
  }
  await sim.sleep(2500);
  for (const master of masters) expect(await searchConnections(master)).toBe(0);
});

scenario("one of several concurrent creations succeeds", async (sim) => {
  const cluster = await startCluster(sim);
  for (let delayMs = 0; delayMs < 1; delayMs += 0.05) {
    const replies = await Promise.all(
      cluster.servers.map(async (server, n) => {
        await sim.sleep(n * delayMs);
        return await attempt(server, `FT.CREATE i SCHEMA ${n} TAG`);
      }),
    );
    expect(replies.toSorted()).toEqual(["-Index already exists", "-Index already exists", "OK"]);
    for (const server of cluster.servers) expect(await fieldOf(server)).toBe(String(replies.indexOf("OK")));
    await run(cluster.servers[0]!, "FT.DROPINDEX i");
  }
});

scenario("a lagging replica uses the masters' definition", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1, directives: { "cluster-node-timeout": 5000 } });
  const [master, replica] = cluster.shards[0]!;
  await run(replica!, "CONFIG SET masterauth wrong");
  await run(master!, "CLIENT KILL TYPE replica");
  await sim.sleep(100);
  await run(master!, "FT.DROPINDEX i");
  await run(master!, "FT.CREATE i SCHEMA n AS size NUMERIC");
  expect(await fieldOf(replica!)).toBe("n");
  await replica!.must("CONFIG", "SET", "masterauth", "");
  expect(await replica!.must("FT.SEARCH", "i", "@size:[0 9]", "LIMIT", 0, 0, "DIALECT", 2)).toEqual([10]);
});

scenario("a master that was down learns of new and dropped indexes", async (sim) => {
  const cluster = await startWithIndex(sim, { directives: DURABLE });
  const [absent, master, other] = mastersOf(cluster);
  absent.kill();
  await run(master, "FT.DROPINDEX i");
  absent.start();
  await untilListed(cluster, []);
  absent.kill();
  await run(master, CREATE);
  other.kill();
  expect(await attempt(master, "FT.DROPINDEX i")).toStartWith("-TRYAGAIN fewer than half of the masters");
  absent.start();
  other.start();
  await untilListed(cluster, ["i"]);
  await cluster.untilHealthy();
  expect(await find(absent)).toEqual(ALL);
});

scenario("a master that returns after failovers in the other shards is no quorum alone", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1, directives: DURABLE });
  const [[absent, ownReplica], ...others] = cluster.shards as [Server[], ...Server[][]];
  const successors = others.map(([, replica]) => replica!);
  await ownReplica!.must("CONFIG", "SET", "cluster-replica-no-failover", "yes");
  await sim.sleep(CONFIG_SAVED_MS);
  absent!.kill();
  for (const successor of successors) {
    await run(successor, "CLUSTER FAILOVER TAKEOVER");
    await sim.sleep(500);
  }
  await run(successors[0]!, CREATE);
  // It hears that the old masters are replicas, but not who has their slots.
  const heals = [cut(sim, successors, [absent!]), cut(sim, [absent!], successors)];
  await start(sim, absent!);
  const early = attempt(absent!, "FT.INFO i"); // asks the old masters
  await sim.until("the other slots have no owner", () => assignedSlots(absent!) < 6000);
  const requests = ["FT.INFO i", "FT.CREATE i SCHEMA other TAG", "FT.DROPINDEX i"];
  for (const reply of await Promise.all([early, ...requests.map((line) => attempt(absent!, line))]))
    expect(reply).toStartWith("-TRYAGAIN fewer than half of the masters");
  for (const heal of heals) heal();
  await untilListed(cluster, ["i"]);
  expect(await fieldOf(absent!)).toBe("n");
});

scenario("lost shards do not count once their masters are forgotten", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const [master, ...lost] = mastersOf(cluster);
  for (const server of lost.flatMap((each) => cluster.shardOf(each))) server.kill();
  expect(await attempt(master, "FT.DROPINDEX i")).toStartWith("-TRYAGAIN fewer than half of the masters");
  for (const { id } of lost) await run(master, `CLUSTER FORGET ${id}`);
  expect(await attempt(master, "FT.DROPINDEX i")).toBe("OK");
});

scenario("masters that wait for their replicas after a restart do not deny an index", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1, directives: { "cluster-write-acks": 1, save: "" } });
  await sim.sleep(CONFIG_SAVED_MS);
  await run(cluster.servers[0]!, CREATE);
  await writeDocuments(cluster);
  const [first, second, third] = mastersOf(cluster);
  const replicas = cluster.servers.filter(({ isMaster }) => !isMaster);
  const heal = cut(sim, replicas, cluster.servers);
  for (const master of [first, second, third]) master.kill();
  await Promise.all([start(sim, first), start(sim, second)]);
  expect(await find(first)).toStartWith("-TRYAGAIN fewer than half of the masters");
  heal();
  third.start();
  await cluster.untilHealthy();
  expect(await find(first)).toEqual(ALL);
});

scenario("a promoted replica gets the definition that its master never sent", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1, directives: { "async-replication": "yes" } });
  const [master, replica] = cluster.shards[0]!;
  cut(sim, [master!], [replica!]);
  await run(master!, CREATE);
  master!.kill();
  await untilPromoted(sim, replica!);
  await untilListed(cluster, ["i"]);
});

scenario(
  "a joining node adds its indexes without replacing any, and a reset node keeps none",
  async (sim) => {
    const cluster = await startWithIndex(sim);
    const joiner = await cluster.startServer();
    for (const name of ["i", "j"]) await run(joiner, `FT.CREATE ${name} SCHEMA own TAG`);
    await joiner.must("CLUSTER", "MEET", cluster.servers[0]!.host, PORT);
    cluster.shards.push([joiner]);
    await untilListed(cluster, ["i", "j"]);
    await sim.until("the cluster's definition wins", async () => (await fieldOf(joiner)) === "n");
    await cluster.untilHealthy();
    await run(joiner, "CLUSTER RESET SOFT");
    expect(await run(joiner, "FT._LIST")).toEqual([]);
    expect(await find(cluster.servers[0]!)).toEqual(ALL);
  },
);

scenario("a flush drops the indexes everywhere only if its master has slots", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const spare = await addServer(cluster);
  await untilListed(cluster, ["i"]);
  await run(spare, "FLUSHALL");
  expect(await find(spare)).toEqual(ALL);
  await untilListed(cluster, ["i"]);
  const [master, other] = mastersOf(cluster);
  await run(master, "FLUSHALL");
  expect(await find(other)).toStartWith("-i: no such index");
  await untilListed(cluster, []);
});

scenario("DD deletes the documents of all shards, or none while a slot is open", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const [source, target] = mastersOf(cluster);
  const countKeys = async (): Promise<number> =>
    (await Promise.all(mastersOf(cluster).map((each) => run(each, "DBSIZE"))))
      .map(Number)
      .reduce((a, b) => a + b);
  await moveOneKey(cluster, source, target);
  const replica = cluster.shards[2]![1]!;
  expect(await attempt(replica, "FT.DROPINDEX i DD")).toStartWith("-TRYAGAIN");
  expect(await countKeys()).toBe(ALL.length);
  const [reply] = await Promise.all([attempt(replica, "FT.DROPINDEX i DD"), repairSlot(cluster, 0)]);
  expect([reply, await countKeys()]).toEqual(["OK", 0]);
  await untilListed(cluster, []);
});

scenario(
  "a TEMPORARY index lives while any node uses it, and then goes with all its documents",
  async (sim) => {
    const cluster = await startWithIndex(sim);
    const [master] = mastersOf(cluster);
    await run(master, "FT.CREATE t TEMPORARY 2 SCHEMA n NUMERIC");
    for (let n = 0; n < 3; n++) {
      await sim.sleep(1200);
      expect(Number(valueIn(await run(master, "FT.INFO t"), "num_docs"))).toBe(ALL.length);
    }
    await untilListed(cluster, ["i"]);
    expect(await find(master)).toEqual([]);
  },
);

scenario("a TEMPORARY index stays if only a master that missed its searches finds it idle", async (sim) => {
  const cluster = await startWithIndex(sim, { masters: 1 });
  const [master] = mastersOf(cluster);
  const spare = await addServer(cluster);
  await run(master, "CONFIG SET cluster-allow-replica-migration no");
  await run(master, "FT.CREATE t TEMPORARY 2 SCHEMA n NUMERIC");
  await sim.sleep(1500);
  await run(master, "FT.INFO t"); // a master with all slots asks no other
  await migrateSlot(sim, master, spare, 0);
  await sim.sleep(1200);
  expect(await attempt(spare, "FT.SEARCH t * LIMIT 0 0")).toEqual([ALL.length]);
  await untilListed(cluster, ["i"]);
});
