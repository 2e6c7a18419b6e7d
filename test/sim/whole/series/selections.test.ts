// Selections by labels across shards. Each counts every series once, or fails with an error.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster, ClusterOptions } from "../cluster.ts";
import { isError } from "../connection.ts";
import { migrateKeyByKey, repairSlot } from "../migrations.ts";
import { ProxyServer } from "../proxy.ts";
import {
  ALL,
  attempt,
  KEYS,
  logIn,
  mastersOf,
  moveOneKey,
  run,
  runOnAll,
  SLOTS,
} from "../search/cluster/steps.ts";
import type { Server } from "../server.ts";
import { addServer, migrateSlot, scenario, startCluster } from "../steps.ts";

const MRANGE = "TS.MRANGE - + FILTER kind=load";
const MGET = "TS.MGET FILTER kind=load";
const COUNT = `${MRANGE} GROUPBY kind REDUCE count`;
const QUERYINDEX = "TS.QUERYINDEX kind=load";
const QUERYLABELS = "TS.QUERYLABELS VALUES name FILTER kind=load";

const sampleOf = (key: string): Plain => [1000, String(KEYS.indexOf(key))];

/** The reply to each selection, in the order of the keys. */
const REPLIES = new Map<string, Plain>([
  [MRANGE, ALL.map((key) => [key, [], [sampleOf(key)]])],
  [MGET, ALL.map((key) => [key, [], sampleOf(key)])],
  [COUNT, [["kind=load", [], [[1000, String(KEYS.length)]]]]],
  [QUERYINDEX, ALL],
  [QUERYLABELS, ALL],
]);

/** Series n has one sample with the value n, and its key as a label. */
async function startWithSeries(sim: Simulation, options?: ClusterOptions): Promise<Cluster> {
  const cluster = await startCluster(sim, options);
  for (const [n, key] of KEYS.entries()) {
    const owner = await cluster.ownerOf(SLOTS[n % SLOTS.length]!);
    await owner!.must("TS.ADD", key, 1000, n, "LABELS", "kind", "load", "name", key);
  }
  await cluster.untilHealthy();
  return cluster;
}

async function expectEachSeriesOnce(server: Server): Promise<void> {
  for (const [line, reply] of REPLIES) expect(await attempt(server, line), line).toEqual(reply);
}

scenario("every master and every replica selects the series of all shards", async (sim) => {
  const cluster = await startWithSeries(sim, { replicas: 1 });
  for (const server of cluster.servers) await expectEachSeriesOnce(server);
});

scenario("the proxy selects the series of all shards, in the order of a pipeline", async (sim) => {
  const cluster = await startWithSeries(sim);
  const client = await (await ProxyServer.start(sim, cluster.servers)).connect();
  const requests = [...REPLIES.keys()].map((line) => line.split(" "));
  expect(await client.pipeline(requests)).toEqual([...REPLIES.values()]);
  const replies = await client.pipeline(KEYS.flatMap((key) => [["DEL", key], QUERYINDEX.split(" ")]));
  expect(replies).toEqual(KEYS.flatMap((_, n) => [1, KEYS.slice(n + 1).toSorted()]));
});

scenario("a selection gets TRYAGAIN while a slot has series on two masters", async (sim) => {
  const cluster = await startWithSeries(sim, { replicas: 1 });
  const [source, target, other] = mastersOf(cluster);
  await moveOneKey(cluster, source, target);
  const attempts = cluster.servers.flatMap((server) =>
    [...REPLIES.keys()].map((line) => attempt(server, line)),
  );
  for (const reply of await Promise.all(attempts))
    expect(reply).toMatch(/^-TRYAGAIN .* slot 0: node .* may have keys there too/);
  await Promise.all([expectEachSeriesOnce(other), repairSlot(cluster, 0)]);
});

for (const kind of ["atomically", "key by key"])
  scenario(`selections count every series once while slots move ${kind}`, async (sim) => {
    const cluster = await startWithSeries(sim);
    const reshard = { isRunning: true, answers: 0 };
    const select = async (server: Server): Promise<void> => {
      while (reshard.isRunning) {
        const [line, expected] = sim.random.pick([...REPLIES]);
        const reply = await attempt(server, line);
        if (isError(reply) && reply.startsWith("-TRYAGAIN")) continue;
        expect(reply, line).toEqual(expected);
        reshard.answers++;
      }
    };
    const move = async (): Promise<void> => {
      for (const slot of SLOTS.slice(0, 4)) {
        await sim.until("the nodes agree", async () => (await cluster.agreementProblem()) === undefined);
        const source = (await cluster.ownerOf(slot))!;
        const target = sim.random.pick(cluster.servers.filter((server) => server !== source));
        if (kind === "atomically") await migrateSlot(sim, source, target, slot);
        else await migrateKeyByKey(cluster, source, target, slot);
      }
      reshard.isRunning = false;
    };
    await Promise.all([move(), ...cluster.servers.map(select)]);
    expect(reshard.answers).toBeGreaterThan(cluster.servers.length);
  });

scenario("a remote shard refuses a user who may not read one of its matching series", async (sim) => {
  const cluster = await startWithSeries(sim);
  const [first, , third] = mastersOf(cluster);
  const readable = KEYS.filter((_, n) => SLOTS[n % SLOTS.length] !== SLOTS.at(-1));
  await runOnAll(cluster, `ACL SETUSER app on >pw +@all ${readable.map((key) => `~${key}`).join(" ")}`);
  const app = await logIn(first, "app", "pw");
  const select = (line: string): Promise<Plain> => app.call(...line.split(" "));
  for (const line of [MRANGE, MGET]) expect(await select(line)).toMatch(/^-NOPERM .* read permission/);
  expect(await select(QUERYLABELS)).toEqual(readable.toSorted());
  await run(third, "ACL SETUSER app ~*");
  expect(await select(MRANGE)).toEqual(REPLIES.get(MRANGE)!);
  await run(third, "ACL SETUSER app -@timeseries");
  for (const line of REPLIES.keys())
    expect(await select(line)).toMatch(new RegExp(`^-NOPERM the user may not run .* on node ${third.id}`));
  await run(third, "ACL DELUSER app");
  expect(await select(MGET)).toBe(`-NOPERM the user 'app' is missing or disabled on node ${third.id}`);
});

scenario("a transaction or a script selects by labels only on a master with all slots", async (sim) => {
  const cluster = await startWithSeries(sim, { masters: 1 });
  const [master] = mastersOf(cluster);
  const inTransaction = async (line: string): Promise<Plain> =>
    (await master.connect().pipeline([["MULTI"], line.split(" "), ["EXEC"]])).at(-1)!;
  const inScript = (line: string): Promise<Plain> =>
    master.call("EVAL", "return redis.call(unpack(ARGV))", 0, ...line.split(" "));
  for (const [line, reply] of REPLIES) expect(await inTransaction(line)).toEqual([reply]);
  expect(await inScript(QUERYINDEX)).toEqual(ALL);
  await migrateSlot(sim, master, await addServer(cluster), 0);
  for (const line of REPLIES.keys())
    for (const reply of [await inTransaction(line), await inScript(line)])
      expect(String(reply)).toContain("only on a master that serves all slots");
});
