// Two hosts are replaced at once under cluster-write-acks. The cluster recovers, or doctor names the cause and a
// remedy that works.
import { expect } from "bun:test";
import { diagnose } from "../../../../src/admin/doctor/diagnosis.ts";
import { ClusterSurveyor } from "../../../../src/admin/doctor/survey.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { variants } from "../../../support/repetitions.ts";
import type { Simulation } from "../../io/simulation.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { fieldsOf } from "../server.ts";
import { scenario } from "../steps.ts";
import { FIRST_PORT, type SimHost, SimHosts } from "./hosts.ts";
import { Writes } from "./writes.ts";

async function startHosts(sim: Simulation, hosts: number, replicas: number, acks: number): Promise<SimHosts> {
  const directives = { "cluster-write-acks": acks };
  return await SimHosts.start(sim, { hosts, nodes: 1 + replicas, replicas, directives });
}

/** Returns the hosts of the replicas of a host's master. */
async function replicaHostsOf(group: SimHosts, host: SimHost): Promise<SimHost[]> {
  const info = await host.call(host.servers.indexOf(host.masters[0]!), "INFO", "replication");
  const links = Object.entries(fieldsOf(info)).filter(([name]) => /^slave\d/.test(name));
  return group.hosts.filter(({ ip }) => links.some(([, link]) => link.startsWith(`ip=${ip},`)));
}

/** Returns the index of the node on `host` that replicates a node of `upstream`. */
async function replicaOn(host: SimHost, upstream: SimHost): Promise<number> {
  const infos = await Promise.all(host.servers.map((_, i) => host.call(i, "INFO", "replication")));
  return infos.findIndex((info) => fieldsOf(info)["master_host"] === upstream.ip);
}

async function replace(lost: readonly SimHost[], meanwhile: () => Promise<void>): Promise<void> {
  for (const host of lost) host.kill(true);
  for (const host of lost) host.wipe();
  await meanwhile();
  for (const host of lost) host.start();
}

for (const [hosts, replicas, acks] of variants(
  [
    [3, 2, 1],
    [4, 2, 1],
  ] as const,
  0,
))
  scenario(`doctor's remedy revives a shard of ${replicas} replicas on ${hosts} hosts`, async (sim) => {
    const group = await startHosts(sim, hosts, replicas, acks);
    const writes = new Writes(group);
    await writes.untilProgress();
    const first = sim.random.pick(group.hosts);
    const lost = [first, sim.random.pick(await replicaHostsOf(group, first))];
    await replace(lost, () => sim.sleep(4 * NODE_TIMEOUT_MS));
    await sim.sleep(5000);

    const survivor = group.hosts.find((host) => !lost.includes(host))!;
    const cluster = await LiveCluster.connect({ host: survivor.ip, port: FIRST_PORT });
    const { findings } = diagnose(await new ClusterSurveyor().survey(cluster));
    const { message, remedy } = findings.find(({ id }) => id === "failover-blocked")!;
    expect(message).toEndWith("cannot be replaced: an election needs a majority of the masters.");

    expect(remedy).toContain("slotmesh recover ");
    await recover(cluster, undefined, new RecordingUi());
    await group.untilSafe();
    await writes.untilProgress();
  });

scenario("the last listed replica replaces its master without an operator", async (sim) => {
  const group = await startHosts(sim, 5, 2, 1);
  const writes = new Writes(group);
  await writes.untilProgress();
  const first = sim.random.pick(group.hosts);
  await replace([first, sim.random.pick(await replicaHostsOf(group, first))], () =>
    sim.sleep(4 * NODE_TIMEOUT_MS),
  );
  await writes.verify();
});

scenario(
  "a shard with fewer replicas than acknowledgements gets new ones before it fails over",
  async (sim) => {
    const group = await startHosts(sim, 4, 3, 2);
    const writes = new Writes(group);
    const [first, second, crowded, other] = group.hosts as [SimHost, SimHost, SimHost, SimHost];
    const [promoted, candidate] = [await replicaOn(crowded, second), await replicaOn(other, first)];
    const bar = async (index: number, value: string): Promise<void> =>
      expect(await other.call(index, "CONFIG", "SET", "cluster-replica-no-failover", value)).toBe("OK");
    // One host gets three masters. The repair can move only the one that was elected after the loss.
    expect(await crowded.call(promoted, "CLUSTER", "FAILOVER")).toBe("OK");
    for (const index of other.servers.keys()) await bar(index, "yes");
    await writes.untilProgress();
    await replace([first, second], async () => {
      await sim.until("one host has three masters", () => crowded.masters.length === 3);
      await bar(candidate, "no");
      await sim.sleep(NODE_TIMEOUT_MS);
    });
    await writes.verify();
  },
);
