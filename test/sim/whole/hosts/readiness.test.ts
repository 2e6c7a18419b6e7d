// A host is ready only while its nodes could take over, so a rolling restart can trust its readiness.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Directives } from "../server.ts";
import { silenceConnection } from "../silence.ts";
import { scenario } from "../steps.ts";
import { slowDownIndexBuilds, socketsToReplicas, whileDiskIsFull } from "./faults.ts";
import { type SimHost, SimHosts } from "./hosts.ts";
import { SILENCE_MS } from "./rolling-restart.ts";
import { MAX_SEARCH_GAP_MS, Searches } from "./searches.ts";
import { Writes } from "./writes.ts";

const NODE_TIMEOUT_MS = 3000;

async function startHosts(sim: Simulation, more?: Directives): Promise<[SimHosts, SimHost]> {
  const directives = { "cluster-node-timeout": NODE_TIMEOUT_MS, appendfsync: "everysec", ...more };
  const group = await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1, directives });
  return [group, sim.random.pick(group.hosts)];
}

scenario("a host that stops while the link to its replica is silent loses no write", async (sim) => {
  const [group, host] = await startHosts(sim);
  const writes = new Writes(group);
  const [socket] = await socketsToReplicas(sim, host);
  void sim.spawn(silenceConnection(sim, socket!, SILENCE_MS, "<->"));
  await writes.untilProgress();
  for (const each of group.hosts) await each.untilReady();
  await host.stop();
  await writes.verify();
});

scenario(
  "a replica whose link is silent connects again, and its host is not ready until then",
  async (sim) => {
    const [group, host] = await startHosts(sim);
    const writes = new Writes(group);
    const [socket] = await socketsToReplicas(sim, host);
    const { peer } = socket!;
    const replicaHost = group.hostOf(peer.process);
    await writes.untilProgress(); // a replica would replace a link that was already idle sooner
    void sim.spawn(silenceConnection(sim, socket!, SILENCE_MS, "<->"));
    await sim.until("the master has sent a write", () => socket!.hasBytesInTransit);
    expect(await replicaHost.probe()).toContain("behind its master");
    await sim.until("the replica's host is ready", () => replicaHost.problem === undefined, 20_000);
    expect(peer.isClosed).toBe(true);
    await writes.verify();
  },
);

scenario("a probe does not take its answer from a check that began before it", async (sim) => {
  const [group, host] = await startHosts(sim);
  const [socket] = await socketsToReplicas(sim, host);
  const replicaHost = group.hostOf(socket!.peer.process);
  // The first check finds the replica healthy, and then waits for the host's other node.
  const otherNode = replicaHost.masters[0]!.process!;
  otherNode.isPaused = true;
  const earlier = sim.spawn(replicaHost.probe());
  await sim.sleep(100);
  void sim.spawn(silenceConnection(sim, socket!, SILENCE_MS, "<->"));
  // The reply waits for the silent replica.
  void sim.spawn(host.call(host.servers.indexOf(host.masters[0]!), "FLUSHALL"));
  await sim.until("the master has sent the write", () => socket!.hasBytesInTransit, 100, 1);
  const later = replicaHost.probe();
  await sim.sleep(10);
  otherNode.isPaused = false;
  expect(await later).toContain("behind its master");
  await earlier;
});

scenario("a restarted host takes its master back only when it has built its indexes", async (sim) => {
  const [group, host] = await startHosts(sim);
  const searches = await Searches.start(group);
  await host.stop();
  const buildMs = 2 * MAX_SEARCH_GAP_MS;
  slowDownIndexBuilds(sim, buildMs);
  const startedAtMs = sim.nowMs;
  await host.start().untilReady();
  expect(sim.nowMs - startedAtMs).toBeGreaterThan(buildMs);
  expect(host.masters).toHaveLength(1);
  searches.verify();
});

scenario("a host whose disk is full is not ready, and hands its master over", async (sim) => {
  const [group, host] = await startHosts(sim);
  const writes = new Writes(group);
  await whileDiskIsFull(sim, host, async () => {
    await sim.until("the master is handed over", () => host.masters.length === 0);
    await writes.untilProgress();
    expect(host.problem).toBeDefined();
  });
  await group.untilSafe();
  await writes.verify();
});

scenario("a host whose disk works again is ready only when it has its master back", async (sim) => {
  const [group, host] = await startHosts(sim);
  const writes = new Writes(group);
  await whileDiskIsFull(sim, host, () =>
    sim.until("the master is handed over", () => host.masters.length === 0),
  );
  await sim.until("the host is ready", async () => (await host.probe()) === undefined, 60_000);
  expect(host.masters).toHaveLength(1);
  await writes.verify();
});

scenario("a host that stops just after it has received a master hands that master over", async (sim) => {
  const [group, host] = await startHosts(sim);
  const index = host.servers.findIndex(({ isMaster }) => !isMaster);
  expect(await host.call(index, "CLUSTER", "FAILOVER")).toBe("OK");
  await sim.until("the replica is promoted", () => host.masters.length === 2);
  await host.stop();
  expect(group.running.flatMap(({ masters }) => masters)).toHaveLength(3);
});

scenario("a master disconnects a replica whose acknowledgements do not arrive", async (sim) => {
  const [group, host] = await startHosts(sim, { "cluster-write-acks": 1 });
  const writes = new Writes(group);
  const [socket] = await socketsToReplicas(sim, host);
  void sim.spawn(silenceConnection(sim, socket!, SILENCE_MS, "<-"));
  await sim.until("the replica has left the silent connection", () => socket!.peer.isClosed, 10_000);
  await writes.verify();
});

scenario(
  "a repair ends when a host stops and hands back the master that it has just received",
  async (sim) => {
    const [group, host] = await startHosts(sim);
    await Searches.start(group);
    host.kill();
    await sim.until(
      "its master is replaced",
      () => group.running.flatMap(({ masters }) => masters).length === 3,
    );
    await sim.sleep(2000);
    slowDownIndexBuilds(sim, 2000); // so that another host runs the repair
    host.start();
    await sim.until("its former master is a replica", () => host.masters.length === 0);
    await sim.until("the host has its master back", () => host.masters.length === 1);
    await host.stop();
    host.start();
    await sim.until("the host is ready", () => host.problem === undefined, 10_000);
  },
);
