// The source of an atomic migration stalls after it has frozen the slot, and its replica is elected.
import { expect } from "bun:test";
import { finish } from "../exhaustive/finish.ts";
import { JudgedCluster, SLOT } from "../exhaustive/judged-cluster.ts";
import { beginAtomicMigration } from "../migrations.ts";
import type { Server } from "../server.ts";
import { scenario } from "../steps.ts";

scenario("the replica of a stalled source learns from the target that it keeps the slot", async (sim) => {
  const problems: string[] = [];
  const judged = await JudgedCluster.start(sim, "default", [[1, 2], [5], [6]], problems);
  const [source, replica, target] = judged.cluster.servers as [Server, Server, Server];
  const isFrozen = (): boolean => source.node!.cluster!.state.slots.leaving.has(SLOT);
  sim.network.beforeSend = ({ process, peer }) => {
    if (process !== source.process || peer.process !== target.process || !isFrozen()) return;
    sim.network.beforeSend = () => {};
    process.spend(judged.stallMs);
  };
  void beginAtomicMigration(source, target, SLOT);
  await sim.until("the replica is elected", () => replica.isMaster);
  expect(await judged.judge.awaitProgress()).toBe(true);
  expect(judged.judge.probe.newestAcked!.server.name).toBe(replica.name);
  await finish(judged);
  expect(problems).toEqual([]);
});
