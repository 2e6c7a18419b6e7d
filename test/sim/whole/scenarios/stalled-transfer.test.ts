// The nodes of an embedded cluster share a process, so they stall together.
import { expect } from "bun:test";
import { beginAtomicMigration } from "../migrations.ts";
import type { Server } from "../server.ts";
import { scenario, startCluster, untilMigrationEnds, whilePaused } from "../steps.ts";

scenario("a stall of source and target during the ownership transfer does not fail it", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1, directives: { "cluster-node-timeout": 60_000 } });
  const [source, , target, replica] = cluster.servers as [Server, Server, Server, Server];
  await source.must("SET", "b", 1);
  sim.network.route(source.host, target.host).extraDelayMs = 10;
  replica.process!.isPaused = true; // the target cannot answer TAKE at once
  await beginAtomicMigration(source, target, 3300);
  await sim.until("TAKE is sent", () => source.node!.cluster!.state.slots.leaving.size > 0, 10_000, 1);
  await whilePaused(source, () => whilePaused(target, () => sim.sleep(1500)));
  expect(await untilMigrationEnds(sim, source)).toMatchObject({ state: "success" });
});
