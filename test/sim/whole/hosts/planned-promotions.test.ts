// `failover`, `rebalance --placement` and `drain` consult the health of the replica that they promote.
import { expect } from "bun:test";
import type { Dialogue } from "../../../../src/admin/dialogue.ts";
import { failover } from "../../../../src/admin/failover.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { untilInSync } from "../../../../src/admin/placement/sync.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import { scenario, startCluster } from "../steps.ts";
import { slowDownIndexBuilds } from "./faults.ts";

const BUILD_MS = 90_000;

async function startShard(sim: Simulation) {
  const directives = { appendonly: "yes" };
  const [master, replica] = (await startCluster(sim, { masters: 1, replicas: 1, directives })).servers;
  const cluster = await LiveCluster.connect({ host: master!.host, port: PORT });
  const { nodes } = await cluster.untilAgreed();
  const [source, line] = [master, replica].map((server) => nodes.find(({ id }) => id === server!.id)!);
  const wait = (candidates: string[]) => untilInSync(cluster, source!, [line!], () => "node", candidates);
  return { master: master!, replica: replica!, cluster, wait };
}

scenario("a manual failover waits for the replica's indexes", async (sim) => {
  const { master, replica, cluster } = await startShard(sim);
  slowDownIndexBuilds(sim, BUILD_MS);
  const startedAtMs = sim.nowMs;
  await master.must("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  const plans: string[] = [];
  const dialogue: Dialogue = {
    interruptMessage: undefined,
    cleanUp: async () => {},
    confirm: async (plan) => plans.push(plan) > 0,
    printLine: () => {},
    showProgress: () => {},
  };
  await failover(cluster, { node: replica.id }, dialogue);
  expect(plans[0]).toContain("finishes building its search indexes");
  expect(sim.nowMs - startedAtMs).toBeGreaterThan(BUILD_MS);
  expect(replica.isMaster).toBe(true);
});

scenario("a repair waits for a candidate's indexes without a limit", async (sim) => {
  const { master, replica, wait } = await startShard(sim);
  slowDownIndexBuilds(sim, BUILD_MS);
  const startedAtMs = sim.nowMs;
  await master.must("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  await wait([]);
  expect(sim.nowMs - startedAtMs).toBeLessThan(BUILD_MS);
  await wait([replica.id]);
  expect(sim.nowMs - startedAtMs).toBeGreaterThan(BUILD_MS);
});

scenario("a repair stops at a candidate whose disk is full, but not at another replica", async (sim) => {
  const { master, replica, wait } = await startShard(sim);
  replica.volume.capacityBytes = 0;
  await master.must("SET", "key", "v".repeat(1 << 20));
  await sim.until(
    "the AOF fails",
    async () => (await replica.info("persistence")).aof_last_write_status === "err",
  );
  await wait([]);
  expect(await wait([replica.id]).catch(String)).toContain("node cannot write to its disk");
});
