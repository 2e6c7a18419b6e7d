// Shows that the judge reports a loss or a stall when it should, and only then.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import type { Directives, Server } from "../server.ts";
import { cut, scenario } from "../steps.ts";
import { Judge } from "./judge.ts";

const ALWAYS = { appendonly: "yes", appendfsync: "always" };

/** Starts three shards of three nodes, and a judge of the first shard that collects its reports. */
async function startJudged(sim: Simulation, extra: Directives = {}) {
  const directives = { "cluster-write-acks": 1, "repl-diskless-sync-delay": 0, ...extra };
  const cluster = await Cluster.start(sim, { replicas: 2, directives });
  const problems: string[] = [];
  const judge = await Judge.start(cluster, 0, { onProblem: (problem) => problems.push(problem) });
  await sim.sleep(500);
  return { cluster, judge, problems, shard: cluster.shards[0] as [Server, Server, Server] };
}

scenario("a failover without a loss or a stall passes", async (sim) => {
  const { judge, problems, shard } = await startJudged(sim);
  shard[0].kill();
  expect(await judge.awaitProgress()).toBe(true);
  await judge.finish();
  expect(problems).toEqual([]);
});

scenario("an acknowledged write that the master lacks is reported", async (sim) => {
  const { judge, problems, shard } = await startJudged(sim);
  await shard[0].must("DEL", judge.probe.newestAcked!.key);
  await judge.finish();
  expect(problems).toEqual([expect.stringContaining("lost writes: the master n1 lacks 1 of")]);
});

scenario("a write is excused only when its last copy ends", async (sim) => {
  const { judge, shard } = await startJudged(sim);
  const write = judge.probe.writes[3]!;
  shard[2].process!.isPaused = true;
  shard[0].kill();
  shard[1].losePower();
  expect(judge.durability.required).toContain(write);
  shard[2].kill();
  expect(judge.durability.required).not.toContain(write);
});

scenario("a write that the nodes have discarded is not excused by their end", async (sim) => {
  const { judge, shard } = await startJudged(sim);
  const write = judge.probe.writes[3]!;
  await shard[0].must("DEL", write.key);
  await sim.sleep(100);
  for (const server of shard) server.kill();
  expect(judge.durability.required).toEqual([write]);
});

scenario("a write that is acknowledged without enough copies is not excused", async (sim) => {
  const { judge, shard } = await startJudged(sim);
  // The judge reads the directives of the start, so this master seems to break its promise.
  await shard[0].must("CONFIG", "SET", "cluster-write-acks", 0);
  cut(sim, [shard[0]], shard.slice(1));
  await sim.sleep(200);
  shard[0].kill();
  expect(judge.durability.required).toContain(judge.probe.newestAcked!);
});

scenario("no power failure excuses a write with appendfsync always", async (sim) => {
  const { judge, shard } = await startJudged(sim, ALWAYS);
  const { required } = judge.durability;
  for (const server of shard) server.losePower();
  expect(required.length).toBeGreaterThan(5);
  expect(judge.durability.required).toEqual(required);
});

scenario("one disk with appendfsync always keeps a write required", async (sim) => {
  const { cluster, judge, shard } = await startJudged(sim);
  shard[2].kill();
  shard[2].directives = { ...shard[2].directives, ...ALWAYS };
  shard[2].start();
  await cluster.untilHealthy();
  await sim.sleep(1000);
  for (const server of shard) server.kill();
  expect(judge.durability.required).toContain(judge.probe.writes[3]!);
});

scenario("a shard that does not replace its dead master is reported", async (sim) => {
  const { judge, problems, shard } = await startJudged(sim, {
    "cluster-replica-no-failover": "yes",
    "cluster-write-acks": 0,
  });
  shard[0].kill();
  await sim.sleep(judge.progress.boundMs - 100);
  expect(problems).toEqual([]);
  await sim.sleep(400);
  expect(problems).toEqual([expect.stringMatching(/^no progress: .* every node but n1 works/)]);
});

scenario(
  "progress is due with two working nodes, but not with one or in a partial partition",
  async (sim) => {
    const { cluster, judge, shard } = await startJudged(sim);
    const others = cluster.servers.filter((server) => server !== shard[0]);
    cut(sim, [shard[0]], others);
    expect(judge.progress.isDue).toBe(false);
    cut(sim, others, [shard[0]]);
    expect(judge.progress.isDue).toBe(true);
    shard[1].process!.isPaused = true;
    expect(judge.progress.isDue).toBe(false);
  },
);

scenario("a restarted node without a durable disk counts only after it has caught up", async (sim) => {
  const { cluster, judge, shard } = await startJudged(sim);
  const isDueWithout = ({ process }: Server): boolean => {
    process!.isPaused = true;
    const { isDue } = judge.progress;
    process!.isPaused = false;
    return isDue;
  };
  shard[1].kill();
  shard[1].start();
  expect([isDueWithout(shard[0]), isDueWithout(shard[2]), judge.progress.isDue]).toEqual([false, true, true]);
  await cluster.untilHealthy();
  await sim.sleep(500);
  expect(isDueWithout(shard[0])).toBe(true);
});
