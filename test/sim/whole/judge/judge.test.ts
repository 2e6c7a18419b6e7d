// Shows that the judge reports a loss or a stall when it should, and only then.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { DEFAULT_FILES, type Directives, type Server } from "../server.ts";
import { cut, scenario } from "../steps.ts";
import { Judge } from "./judge.ts";

const ACKS = { "cluster-write-acks": 1 };

/** Starts three shards, and a judge of the first shard that collects its reports. The nodes have no files by default. */
async function startJudged(sim: Simulation, extra: Directives = {}, replicas = 2) {
  const directives = { "repl-diskless-sync-delay": 0, ...extra };
  const cluster = await Cluster.start(sim, { replicas, directives });
  const problems: string[] = [];
  const judge = await Judge.start(cluster, 0, { onProblem: (problem) => problems.push(problem) });
  await sim.sleep(500);
  return { cluster, judge, problems, shard: cluster.shards[0] as [Server, Server, Server] };
}

const FAULTS: Record<string, (cluster: Cluster, master: Server, replica: Server) => unknown> = {
  "a dead master": (_, master) => master.kill(),
  "a master with a hung disk": (_, master) => master.volume.hang(20_000),
  "a frozen replica": (_cluster, _master, replica) => (replica.process!.isPaused = true),
  "a cut link": ({ sim }, master, replica) => [cut(sim, [master], [replica]), cut(sim, [replica], [master])],
};

for (const [name, inject] of Object.entries(FAULTS))
  scenario(`a shard of two nodes with ${name} must serve, and does`, async (sim) => {
    const { cluster, judge, problems, shard } = await startJudged(sim, DEFAULT_FILES, 1);
    inject(cluster, shard[0], shard[1]);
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
  const { judge, shard } = await startJudged(sim, ACKS);
  // The judge reads the directives of the start, so this master seems to break its promise.
  await shard[0].must("CONFIG", "SET", "cluster-write-acks", 0);
  cut(sim, [shard[0]], shard.slice(1));
  await sim.sleep(2000);
  shard[0].kill();
  expect(judge.durability.required).toContain(judge.probe.newestAcked!);
});

scenario("no power failure excuses a write with appendfsync always", async (sim) => {
  const { judge, shard } = await startJudged(sim, DEFAULT_FILES);
  const { required } = judge.durability;
  for (const server of shard) server.losePower();
  expect(required.length).toBeGreaterThan(5);
  expect(judge.durability.required).toEqual(required);
});

scenario("a damaged disk excuses only the writes that no disk has any more", async (sim) => {
  const { judge, shard } = await startJudged(sim, DEFAULT_FILES, 1);
  const { required } = judge.durability;
  shard[0].kill();
  shard[1].replaceDisk();
  expect(judge.durability.required).toEqual(required);
  shard[0].truncateAof();
  expect(judge.durability.required).toContain(required[0]!);
  expect(judge.durability.required).not.toContain(required.at(-1)!);
});

scenario("the disk of an outdated replica keeps its writes required", async (sim) => {
  const { judge, shard } = await startJudged(sim, DEFAULT_FILES, 1);
  const { required } = judge.durability;
  shard[1].kill();
  expect(await judge.awaitProgress()).toBe(true);
  shard[0].replaceDisk();
  expect(judge.durability.required).toEqual(expect.arrayContaining(required));
  expect(judge.durability.required).not.toContain(judge.probe.newestAcked!);
});

scenario("a shard that does not serve is reported after the bound", async (sim) => {
  const { judge, problems, shard } = await startJudged(sim, {}, 1);
  await shard[0].must("CONFIG", "SET", "min-replicas-to-write", 2);
  await sim.sleep(judge.progress.boundMs - 100);
  expect(problems).toEqual([]);
  await sim.sleep(400);
  expect(problems).toEqual([expect.stringMatching(/^no progress: .* every node works/)]);
});

scenario(
  "no progress is due in a one-way partition, or with too few replicas for cluster-write-acks",
  async (sim) => {
    const { cluster, judge, shard } = await startJudged(sim, ACKS);
    const others = cluster.servers.filter((server) => server !== shard[0]);
    cut(sim, [shard[0]], others);
    expect(judge.progress.isDue).toBe(false);
    cut(sim, others, [shard[0]]);
    expect(judge.progress.isDue).toBe(true);
    shard[1].process!.isPaused = true;
    expect(judge.progress.isDue).toBe(false);
  },
);

scenario("a restarted master must serve without its replica only if it had continued alone", async (sim) => {
  const { judge, shard } = await startJudged(sim, DEFAULT_FILES, 1);
  const [master, replica] = shard;
  const servesAfterRestart = async (server: Server): Promise<boolean> => {
    server.kill();
    server.start();
    await sim.sleep(100);
    return judge.awaitProgress();
  };
  replica.process!.isPaused = true;
  expect(await servesAfterRestart(master)).toBe(false);
  replica.process!.isPaused = false;
  expect(await judge.awaitProgress()).toBe(true);
  const [winner, other] = shard.toSorted((a, b) => Number(b.isMaster) - Number(a.isMaster));
  other!.kill();
  expect(await judge.awaitProgress()).toBe(true);
  expect(await servesAfterRestart(winner!)).toBe(true);
});
