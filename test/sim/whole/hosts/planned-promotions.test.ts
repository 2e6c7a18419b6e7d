// `failover`, `rebalance --placement` and `drain` consult the health of the replica that they promote.
import { expect } from "bun:test";
import type { OperatorUi } from "../../../../src/admin/operator-ui.ts";
import { failover } from "../../../../src/admin/failover.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { drain } from "../../../../src/admin/membership/drain.ts";
import { untilInSync } from "../../../../src/admin/placement/sync.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import { scenario, startCluster, untilInfo } from "../steps.ts";
import { slowDownIndexBuilds } from "./faults.ts";

const BUILD_MS = 90_000;

const recordingIn = (lines: string[]): OperatorUi => ({
  interruptMessage: undefined,
  cleanUp: async () => {},
  confirm: async (plan) => lines.push(plan) > 0,
  printLine: (line) => void lines.push(line),
  showProgress: () => {},
});

async function startShard(sim: Simulation) {
  const directives = { appendonly: "yes", appendfsync: "everysec" };
  const [master, replica] = (await startCluster(sim, { masters: 1, replicas: 1, directives })).servers;
  const cluster = await LiveCluster.connect({ host: master!.host, port: PORT });
  const { nodes } = await cluster.untilAgreed();
  const [source, line] = [master, replica].map((server) => nodes.find(({ id }) => id === server!.id)!);
  const wait = (candidate?: string) => untilInSync(cluster, source!, [line!], () => "node", candidate);
  return { master: master!, replica: replica!, cluster, wait };
}

scenario("a manual failover waits for the replica's indexes", async (sim) => {
  const { master, replica, cluster } = await startShard(sim);
  slowDownIndexBuilds(sim, BUILD_MS);
  const startedAtMs = sim.nowMs;
  await master.must("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  const plans: string[] = [];
  await failover(cluster, { node: replica.id }, recordingIn(plans));
  expect(plans[0]).toContain("finishes building its search indexes");
  expect(sim.nowMs - startedAtMs).toBeGreaterThan(BUILD_MS);
  expect(replica.isMaster).toBe(true);
});

scenario("a repair waits for a candidate's indexes without a limit", async (sim) => {
  const { master, replica, wait } = await startShard(sim);
  slowDownIndexBuilds(sim, BUILD_MS);
  const startedAtMs = sim.nowMs;
  await master.must("FT.CREATE", "i", "SCHEMA", "n", "NUMERIC");
  await wait();
  expect(sim.nowMs - startedAtMs).toBeLessThan(BUILD_MS);
  await wait(replica.id);
  expect(sim.nowMs - startedAtMs).toBeGreaterThan(BUILD_MS);
});

scenario("a manual failover and a repair wait until the replica is warm", async (sim) => {
  const { replica, cluster, wait } = await startShard(sim);
  const { status } = replica.node!.layers.base;
  for (const promote of [
    () => wait(replica.id),
    () => failover(cluster, { node: replica.id }, recordingIn([])),
  ]) {
    status.isWarmingUp = true;
    await wait();
    void sim.sleep(10_000).then(() => (status.isWarmingUp = false));
    await promote();
    expect(status.isWarmingUp).toBe(false);
  }
  expect(replica.isMaster).toBe(true);
});

scenario("a repair stops at a candidate whose disk is full, but not at another replica", async (sim) => {
  const { master, replica, wait } = await startShard(sim);
  replica.volume.capacityBytes = 0;
  await master.must("SET", "key", "v".repeat(1 << 20));
  await sim.until(
    "the AOF fails",
    async () => (await replica.info("persistence")).aof_last_write_status === "err",
  );
  await wait();
  expect(await wait(replica.id).catch(String)).toContain("node cannot write to its disk");
});

scenario("a drain that promotes no replica finishes although a replica cannot save", async (sim) => {
  const directives = { appendonly: "yes" };
  const { servers } = await startCluster(sim, { masters: 1, replicas: 2, directives });
  const [master, staying, leaving] = servers;
  await staying!.must("CONFIG", "SET", "save", "3600 1");
  staying!.volume.capacityBytes = 0;
  await staying!.must("BGSAVE");
  await untilInfo(sim, staying!, "persistence", "rdb_last_bgsave_status", "err");
  staying!.volume.capacityBytes = Infinity; // CLUSTER FORGET saves nodes.conf
  const cluster = await LiveCluster.connect({ host: master!.host, port: PORT });
  const lines: string[] = [];
  const options = { node: leaving!.host, by: "slots", weights: new Map(), replicaOf: undefined } as const;
  await drain(cluster, options, recordingIn(lines));
  expect(lines.at(-1)).toContain("was removed from the cluster");
});
