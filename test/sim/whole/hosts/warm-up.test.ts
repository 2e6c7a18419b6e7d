// The warm-up: what it leaves untouched, when it runs, and what waits for it.
import { expect, spyOn } from "bun:test";
import { ScratchNode } from "../../../../src/cli/warm-up/scratch-node.ts";
import { MAX_WAIT_MS, WarmUp } from "../../../../src/cli/warm-up/warm-up.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { scenario, startCluster } from "../steps.ts";
import { SimHosts } from "./hosts.ts";

const statusOf = (server: Server) => server.node!.layers.base.status;
const warmUp = (server: Server): void => server.process!.within(() => new WarmUp(server.node!).start());
const untilWarm = (sim: Simulation, server: Server) =>
  sim.until("the node is warm", () => !statusOf(server).isWarmingUp, MAX_WAIT_MS / 2);

async function startShard(sim: Simulation) {
  const { servers } = await startCluster(sim, { masters: 1, replicas: 1, directives: { appendonly: "yes" } });
  const rounds = spyOn(ScratchNode.prototype, "runRound");
  sim.cleanups.push(() => rounds.mockRestore());
  return { master: servers[0]!, replica: servers[1]!, rounds };
}

scenario("a warm-up changes no key, script, user, log or statistic", async (sim) => {
  const { master, rounds } = await startShard(sim);
  await master.must("CONFIG", "SET", "repl-ping-replica-period", 3600);
  await master.must("SET", "text", "mine");
  const observed =
    /^(db\d|aof_current|master_repl_offset|rdb_changes|keyspace_|total_conn|total_error|connected_|pubsub_|number_of|used_memory_lua|cmdstat_(?!info|replconf|acl))/;
  const observe = async () => [
    Object.entries(await master.info("everything")).filter(([name]) => observed.test(name)),
    await master.must("ACL", "USERS"),
  ];
  const before = await observe();
  warmUp(master);
  expect(await master.info("server")).toHaveProperty("warm_up_in_progress", "1");
  await untilWarm(sim, master);
  expect(rounds).toHaveBeenCalled();
  expect(await master.info("server")).not.toHaveProperty("warm_up_in_progress");
  expect(await observe()).toEqual(before);
  expect(await master.must("GET", "text")).toBe("mine");
});

scenario("a node skips its warm-up if that could exceed the memory limit", async (sim) => {
  const { master, rounds } = await startShard(sim);
  rounds.mockImplementation(function* () {});
  const warmsUp = async (limitMib: number, maxmemory: string): Promise<boolean> => {
    await master.must("CONFIG", "SET", "maxmemory", maxmemory);
    const resources = { cores: 1, memoryBytes: limitMib * 2 ** 20 };
    master.process!.within(() => new WarmUp(master.node!, () => resources).start());
    await untilWarm(sim, master);
    return rounds.mock.calls.length > 0;
  };
  expect(await warmsUp(160, "0")).toBe(false);
  expect(await warmsUp(512, "353mb")).toBe(false);
  expect(await warmsUp(512, "352mb")).toBe(true);
});

scenario("a busy master postpones its warm-up, and its replica does not", async (sim) => {
  const { master, replica, rounds } = await startShard(sim);
  const writeFor = async (ms: number): Promise<void> => {
    for (const endMs = sim.nowMs + ms; sim.nowMs < endMs; await sim.sleep(20))
      await Promise.all(Array.from({ length: 40 }, () => master.must("INCR", "n")));
  };
  rounds.mockImplementation(function* () {});
  await writeFor(200);
  warmUp(master);
  await writeFor(3000);
  expect(rounds).not.toHaveBeenCalled();
  expect(statusOf(master).isWarmingUp).toBe(false);

  warmUp(replica);
  await writeFor(1000);
  const count = rounds.mock.calls.length;
  expect(count).toBeGreaterThan(0);
  await sim.until("the quiet master has warmed up", () => rounds.mock.calls.length === 2 * count);
  await sim.until("both nodes refresh their code", () => rounds.mock.calls.length === 2 * count + 2, 30_000);
});

scenario("a failed warm-up is logged, and the node keeps serving", async (sim) => {
  const { master, rounds } = await startShard(sim);
  const warn = spyOn(master.node!.log, "warn");
  rounds.mockImplementation(() => {
    throw new Error("no memory");
  });
  warmUp(master);
  await untilWarm(sim, master);
  expect(warn.mock.calls).toEqual([["The warm-up failed, so the first requests may be slow: no memory"]]);
  expect(await master.must("INCR", "n")).toBe(1);
});

scenario("a restarted host takes its masters back and is ready only when its nodes are warm", async (sim) => {
  const group = await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1 });
  const host = group.hosts[0]!;
  await host.stop();
  for (const server of host.start().servers) statusOf(server).isWarmingUp = true;
  await sim.sleep(MAX_WAIT_MS);
  expect(await host.probe()).toBe("node 7000 is warming up");
  expect(host.masters).toHaveLength(0);
  for (const server of host.servers) statusOf(server).isWarmingUp = false;
  await group.untilSafe();
  expect(host.masters).toHaveLength(1);
});

scenario("a stopping host prefers a warm replica", async (sim) => {
  const group = await SimHosts.start(sim, { hosts: 3, nodes: 3, replicas: 2 });
  const [stopping, ...others] = group.hosts;
  for (const cold of others) {
    for (const server of cold.servers) statusOf(server).isWarmingUp = true;
    await stopping!.stop();
    expect(others.map(({ masters }) => masters.length)).toEqual(
      others.map((host) => (host === cold ? 1 : 2)),
    );
    for (const server of cold.servers) statusOf(server).isWarmingUp = false;
    stopping!.start();
    await group.untilSafe();
  }
});
