// Searches across shards while slots move and masters fail. Each returns all documents once, or TRYAGAIN.
import { expect } from "bun:test";
import { valueIn } from "../../../../support/search/bare-node.ts";
import { NODE_TIMEOUT_MS } from "../../cluster.ts";
import { PORT } from "../../connection.ts";
import { migrateKeyByKey, repairSlot } from "../../migrations.ts";
import {
  addServer,
  connect,
  cut,
  lineOf,
  migrateSlot,
  scenario,
  startCluster,
  startLongScript,
  GATE,
  untilPromoted,
  untilState,
} from "../../steps.ts";
import {
  ALL,
  attempt,
  CREATE,
  find,
  KEYS,
  mastersOf,
  moveOneKey,
  run,
  SEARCH,
  SLOTS,
  startWithIndex,
  writeDocuments,
} from "./steps.ts";

scenario("every node answers for all shards, in the order of its pipeline", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  for (const server of cluster.servers) {
    const page = "FT.SEARCH i @n:[2,20] SORTBY n DESC LIMIT 3 2"
      .split(" ")
      .map((word) => word.replace(",", " "));
    const replies = await server
      .connect()
      .pipeline([page, ["PING"], ["FT.INFO", "i"], ["FT.SEARCH", "j", "*"]]);
    expect(replies.slice(0, 2)).toEqual([[19, KEYS[17]!, ["n", "17"], KEYS[16]!, ["n", "16"]], "PONG"]);
    expect(Number(valueIn(replies[2]!, "num_docs"))).toBe(KEYS.length);
    expect(replies[3]).toStartWith("-j: no such index");
  }
  const [master, other] = mastersOf(cluster);
  const countRequests = (): number => other.node!.layers.base.stats.totals.commands;
  const before = countRequests();
  for (let n = 0; n < 20; n++) await run(master, SEARCH);
  expect(countRequests() - before).toBeLessThan(2 * 20); // one round each, and some heartbeats
  const [, , replies] = await master.connect().pipeline([["MULTI"], SEARCH.split(" "), ["EXEC"]]);
  expect(String(replies)).toContain("only on a master that serves all slots");
  expect(await master.call("EVAL", "return redis.call('FT.SEARCH','i','*')", 0)).toContain(
    "serves all slots",
  );
});

scenario("a master with all slots answers alone, also in a script, until it opens a slot", async (sim) => {
  const cluster = await startWithIndex(sim, { masters: 1, replicas: 1 });
  const [master, replica] = cluster.servers;
  const target = await addServer(cluster);
  const count = () => master!.call("EVAL", "return redis.call('FT.SEARCH','i','*')[1]", 0);
  expect(await count()).toBe(KEYS.length);
  for (const server of [replica!, target]) expect(await find(server)).toEqual(ALL);
  await moveOneKey(cluster, master!, target);
  expect(await count()).toContain("serves all slots");
});

scenario("searches succeed while slots move without a pause", async (sim) => {
  const cluster = await startWithIndex(sim);
  await addServer(cluster);
  const reshard = { isRunning: true };
  const searchers = cluster.servers.map(async (server) => {
    while (reshard.isRunning) expect(await find(server)).toEqual(ALL);
  });
  const move = async (): Promise<void> => {
    for (let n = 0; n < 8; n++) {
      const slot = sim.random.pick(SLOTS);
      await sim.until("the nodes agree", async () => (await cluster.agreementProblem()) === undefined);
      const source = (await cluster.ownerOf(slot))!;
      const others = cluster.servers.filter((server) => server !== source);
      if (n % 2 === 0) await migrateSlot(sim, source, sim.random.pick(others), slot);
      else await migrateKeyByKey(cluster, source, sim.random.pick(others), slot);
    }
    reshard.isRunning = false;
  };
  for (const server of cluster.servers) await run(server, "CONFIG SET cluster-allow-replica-migration no");
  await Promise.all([move(), ...searchers]);
});

scenario("an open slot gives TRYAGAIN, also after failovers have erased its state", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const [source, target, other] = mastersOf(cluster);
  await moveOneKey(cluster, source, target);
  expect(await find(other)).toMatch(/^-TRYAGAIN .* slot 0: node .* may have keys there too/);
  for (const shard of cluster.shards.slice(0, 2)) {
    await run(shard[1]!, "CLUSTER FAILOVER");
    await untilPromoted(sim, shard[1]!);
    await cluster.untilHealthy();
    expect(await find(other)).toMatch(/^-TRYAGAIN .* slot 0: node .* may have keys there too/);
  }
  const [found] = await Promise.all([find(other), repairSlot(cluster, 0)]);
  expect(found).toEqual(ALL);
});

scenario(
  "a slow target's report does not confirm an answer from before it returned its keys",
  async (sim) => {
    const cluster = await startWithIndex(sim);
    const [source, target, other] = mastersOf(cluster);
    expect(await find(other)).toEqual(ALL);
    await moveOneKey(cluster, source, target);
    await run(source, "CLUSTER SETSLOT 0 STABLE");
    const heal = cut(sim, [other], [target]);
    const found = find(other);
    await sim.sleep(20);
    await repairSlot(cluster, 0);
    heal();
    expect(await found).toEqual(ALL);
  },
);

scenario("a search outlasts a failover, and names a master that nothing replaces", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const [first, , other] = mastersOf(cluster);
  const successor = cluster.shards[0]![1]!;
  expect(await find(other)).toEqual(ALL);
  first.process!.isPaused = true;
  const abandoned = other.connect();
  void abandoned.call(...SEARCH.split(" "));
  const found = find(other);
  await sim.sleep(50);
  abandoned.close();
  expect(await found).toEqual(ALL);
  successor.kill();
  expect(await find(other)).toContain(`slots 0-5460: node ${successor.id.slice(0, 8)}`);
  expect((await other.info("clients"))["blocked_clients"]).toBe("0");
});

scenario("a master that was replaced during a stall does not answer from its old data", async (sim) => {
  const cluster = await startWithIndex(sim, { masters: 1, replicas: 1 });
  const [stale, successor] = cluster.servers;
  const connection = await connect(stale!);
  const heal = cut(sim, [successor!], [stale!]);
  stale!.process!.isPaused = true;
  await run(successor!, "CLUSTER FAILOVER TAKEOVER");
  await untilState(sim, [successor!], "ok");
  await successor!.must("DEL", KEYS[0]!);
  const reply = connection.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0);
  await sim.sleep(2 * NODE_TIMEOUT_MS);
  stale!.process!.isPaused = false;
  await sim.sleep(100);
  heal();
  expect(await reply).toEqual([KEYS.length - 1]);
});

scenario("a replaced master delays no search while it loads its data", async (sim) => {
  const cluster = await startWithIndex(sim, { replicas: 1 });
  const [former, successor] = cluster.shards[0]!;
  former!.kill();
  await untilPromoted(sim, successor!);
  // The node stays in the state of a long load: it answers on the bus, but ignores the claims of its peers.

  former!.start().node!.persistence.continueLoading = () => false;
  former!.process!.lagMs = 2;
  await sim.until(
    "the former master is back",
    async () => !(await lineOf(successor!, former!))!.flags.includes("fail"),
  );
  expect(await find(successor!)).toEqual(ALL);
  expect(await former!.call("DBSIZE")).toStartWith("-LOADING");
});

scenario("a shard reveals neither an unacknowledged write nor a part of a script", async (sim) => {
  const directives = { "cluster-write-acks": 1, "cluster-node-timeout": 5000 };
  const cluster = await startCluster(sim, { replicas: 1, directives });
  const [master, other] = mastersOf(cluster);
  await sim.until("the replicas are in sync", () => cluster.shards.every((shard) => shard[1]!.isAnnounced));
  await run(master, CREATE);
  await writeDocuments(cluster);
  const staysPending = async (count: number, release: () => unknown): Promise<void> => {
    const reply = attempt(other, "FT.SEARCH i * LIMIT 0 0");
    expect(await Promise.race([reply, sim.sleep(300)])).toBeUndefined();
    await release();
    expect(await reply).toEqual([count]);
  };
  const heal = cut(sim, [master], [cluster.shards[0]![1]!]);
  void master.connect().call("DEL", KEYS[0]!);
  await sim.sleep(20);
  await staysPending(KEYS.length - 1, heal);
  const script = `redis.call('DEL', KEYS[1]) ${GATE} redis.call('DEL', KEYS[2])`;
  const { finish } = await startLongScript(sim, master, script, [KEYS[6]!, KEYS[12]!]);
  await staysPending(KEYS.length - 3, finish);
});

scenario(
  "a new master without replicas delays no search although writes need acknowledgements",
  async (sim) => {
    const cluster = await startCluster(sim, { replicas: 1, directives: { "cluster-write-acks": 1 } });
    await sim.until("the replicas are in sync", () => cluster.shards.every((shard) => shard[1]!.isAnnounced));
    await writeDocuments(cluster);
    const spare = await addServer(cluster);
    await run(cluster.servers[0]!, CREATE);
    await sim.sleep(3 * NODE_TIMEOUT_MS);
    for (const server of [cluster.servers[0]!, spare]) expect(await find(server)).toEqual(ALL);
  },
);

scenario(
  "a dead replica or a dead master without slots fails no search before it is suspected",
  async (sim) => {
    const cluster = await startWithIndex(sim, {
      replicas: 1,
      directives: { "cluster-node-timeout": 30_000 },
    });
    const [master] = mastersOf(cluster);
    const spare = await addServer(cluster);
    cluster.shards[1]![1]!.kill();
    spare.process!.isPaused = true;
    expect(await find(master)).toEqual(ALL);
    spare.kill();
    expect(await find(master)).toEqual(ALL);
  },
);

scenario("a joining node that knows no master yet does not deny that an index exists", async (sim) => {
  const cluster = await startWithIndex(sim);
  const server = await cluster.startServer();
  const heal = cut(sim, cluster.servers, [server]);
  await server.must("CLUSTER", "MEET", cluster.servers[0]!.host, PORT);
  for (const line of [SEARCH, "FT.INFO i", "FT.DROPINDEX i"])
    expect(await attempt(server, line)).toStartWith("-TRYAGAIN this node does not know any master");
  heal();
  await sim.until("the node finds all documents", async () => Bun.deepEquals(await find(server), ALL));
});
