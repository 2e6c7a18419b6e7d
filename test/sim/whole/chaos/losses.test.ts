// A history may lose writes only after the end of the last process that had them.
import { expect } from "bun:test";
import { PINNED_SLOTS } from "../../../../src/engine/pinned-slots.ts";
import { slotOf } from "../../../support/load/slots.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { cut, scenario, startCluster } from "../steps.ts";
import { TagHistory } from "./history.ts";
import { Losses } from "./losses.ts";
import type { Guarantee } from "./profiles.ts";

/** Starts one shard of three nodes, which all have a key of each of three histories. */
async function start(sim: Simulation, guarantee: Guarantee = "lastProcess") {
  const directives = { "cluster-pinned-databases": "yes" };
  const cluster = await startCluster(sim, { masters: 1, replicas: 2, directives });
  const shard = cluster.shards[0] as [Server, Server, Server];
  const tagged = ["a", "b"].map((tag) => new TagHistory(tag, slotOf(tag)));
  const histories = [...tagged, new TagHistory("pinned", PINNED_SLOTS[0]!, 1)];
  const write = async (index: number): Promise<void> => {
    const history = histories[index]!;
    await shard[0].connect().mustAll([
      ["SELECT", history.database],
      ["INCR", history.key("counter")],
    ]);
    await sim.sleep(20);
  };
  for (const index of histories.keys()) await write(index);
  const losses = new Losses(cluster, guarantee, histories);
  const excused = (): string[] => histories.filter(({ isDurable }) => !isDurable).map(({ tag }) => tag);
  return { cluster, shard, losses, write, excused };
}

scenario(
  "only the end of the last process excuses a history, even if that process is frozen",
  async (sim) => {
    const { shard, losses, excused } = await start(sim);
    shard[2].process!.isPaused = true;
    shard[0].kill();
    expect(losses.hasLastCopy(shard[1])).toBe(false);
    shard[1].losePower();
    expect([excused(), losses.hasLastCopy(shard[2])]).toEqual([[], true]);
    shard[2].kill();
    expect(excused()).toEqual(["a", "b", "pinned"]);
  },
);

scenario("an outdated replica keeps no history verified", async (sim) => {
  const { shard, write, excused } = await start(sim);
  cut(sim, [shard[0]], [shard[2]]);
  await write(0);
  shard[1].kill();
  expect(excused()).toEqual([]);
  shard[0].kill();
  expect(excused()).toHaveLength(3);
});

scenario("a write that only the master had is not excused by the master's end", async (sim) => {
  const { shard, excused } = await start(sim);
  cut(sim, [shard[0]], shard.slice(1));
  void shard[0].call("INCR", "{a}:counter");
  await sim.sleep(20);
  shard[0].kill();
  expect(excused()).toEqual([]);
});

scenario("a process that has caught up counts as a copy", async (sim) => {
  const { cluster, shard, write, excused } = await start(sim);
  shard[1].kill();
  shard[2].kill();
  await write(0);
  shard[1].start();
  shard[2].start();
  await cluster.untilHealthy();
  shard[0].kill();
  expect(excused()).toEqual([]);
});

scenario("no crash excuses a write that is on disk", async (sim) => {
  const { shard, excused } = await start(sim, "everything");
  for (const server of shard) server.losePower();
  expect(excused()).toEqual([]);
});

scenario(
  "with appendfsync everysec, only a crash with a busy or failing disk excuses writes",
  async (sim) => {
    const { shard, excused } = await start(sim, "idleDisk");
    await sim.until("the disk is idle", () => shard[0].process!.pendingDiskOperations === 0);
    shard[0].kill();
    expect(excused()).toEqual([]);
    shard[2].process!.pendingDiskOperations++;
    shard[2].shutDownNow();
    expect(excused()).toEqual([]);
    shard[1].mayFailOnDisk = true;
    shard[1].kill();
    expect(excused()).toHaveLength(3);
  },
);
