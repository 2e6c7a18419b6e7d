// A machine's wall clock steps, as after a correction by NTP. Timeouts ignore the step, and timestamps follow it.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import type { Server } from "../server.ts";
import {
  attachReplica,
  connect,
  cut,
  luaSpin,
  scenario,
  startCluster,
  startStandalone,
  untilPromoted,
  whilePaused,
} from "../steps.ts";

const STEP_MS = 600_000;

const valueOf = (pairs: Plain[], name: string): number => Number(pairs[pairs.indexOf(name) + 1]);

/** Returns the age of the last PONG from `peer` in CLUSTER NODES, by the wall clock of `server`. */
async function pongAgeMs(sim: Simulation, server: Server, peer: Server): Promise<number> {
  const lines = String(await server.must("CLUSTER", "NODES")).split("\n");
  const pongAtMs = Number(lines.find((line) => line.startsWith(peer.id))!.split(" ")[5]);
  return sim.wallClockOf(server.host) - pongAtMs;
}

for (const [direction, stepMs] of Object.entries({ back: -STEP_MS, forward: STEP_MS })) {
  for (const role of ["master", "replica"]) {
    scenario(`min-replicas-to-write stays met when the ${role}'s clock steps ${direction}`, async (sim) => {
      const master = await startStandalone(sim, 1, { "min-replicas-to-write": 1, "min-replicas-max-lag": 2 });
      const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
      await sim.sleep(1500);
      sim.stepClock((role === "master" ? master : replica).host, stepMs);
      for (let i = 0; i < 10; i++) {
        expect(await master.call("SET", "key", i)).toBe("OK");
        await sim.sleep(500);
      }
      expect(await master.info("stats")).toMatchObject({ sync_full: "1", sync_partial_ok: "0" });
      replica.losePower();
      await sim.sleep(4000);
      expect(await master.call("SET", "key", 0)).toStartWith("-NOREPLICAS");
    });
  }

  scenario(`idle times and ages ignore a step ${direction}`, async (sim) => {
    const server = await startStandalone(sim, 1, { timeout: 5 });
    const idle = await connect(server);
    await idle.must("SET", "key", 1);
    expect(await idle.call("AUTH", "unknown", "password")).toStartWith("-WRONGPASS");
    sim.stepClock(server.host, stepMs);
    await sim.sleep(2500);
    expect(await server.call("CLIENT", "LIST")).toContain(" age=2 idle=2 ");
    expect(await server.call("CLIENT", "KILL", "MAXAGE", 60)).toBe(0);
    expect(await server.call("OBJECT", "IDLETIME", "key")).toBeWithin(1, 4);
    expect((await server.info("server")).uptime_in_seconds).toBe("2");
    const [denial] = (await server.must("ACL", "LOG")) as Plain[][];
    expect(valueOf(denial!, "age-seconds")).toBeWithin(2, 3);
    await sim.until("the idle client is closed", () => idle.isClosed, 4000);
  });

  scenario(`CLIENT PAUSE keeps its length across a step ${direction}`, async (sim) => {
    const server = await startStandalone(sim, 1);
    await server.must("CLIENT", "PAUSE", 1000, "WRITE");
    const startedAtMs = sim.nowMs;
    sim.stepClock(server.host, stepMs);
    await server.must("CLIENT", "PAUSE", 1, "WRITE");
    await server.must("SET", "key", 1);
    expect(sim.nowMs - startedAtMs).toBeWithin(900, 1100);
  });

  scenario(`a script becomes busy on time after a step ${direction}`, async (sim) => {
    const server = await startStandalone(sim, 1, { "busy-reply-threshold": 500 });
    sim.onLog = (host, text) => void (text === "step now" && sim.stepClock(host, stepMs));
    await server.must("EVAL", `redis.log(redis.LOG_NOTICE, 'step now') ${luaSpin(1000)}`, 0);
    expect(sim.lines.join("\n")).toMatch(/still in execution after 5\d\d milliseconds/);
  });

  scenario(`a replica whose clock steps ${direction} replaces its dead master`, async (sim) => {
    const cluster = await startCluster(sim, { replicas: 1 });
    const [master, replica] = cluster.shards[0]!;
    master!.losePower();
    sim.stepClock(replica!.host, stepMs);
    await sim.until("the replica is promoted", () => replica!.isMaster, 5 * NODE_TIMEOUT_MS);
  });

  scenario(`timestamps follow a step ${direction}`, async (sim) => {
    const cluster = await startCluster(sim);
    const [server, peer] = cluster.servers as [Server, Server];
    const ageMs = (atMs: number): number => sim.wallClockOf(server.host) - atMs;
    sim.stepClock(server.host, stepMs);
    await sim.sleep(1000);
    expect(await pongAgeMs(sim, server, peer)).toBeWithin(-5, NODE_TIMEOUT_MS);
    const [link] = (await server.must("CLUSTER", "LINKS")) as Plain[][];
    expect(ageMs(valueOf(link!, "create-time"))).toBeWithin(0, sim.nowMs);
    await server.must("SAVE");
    expect(ageMs(Number(await server.must("LASTSAVE")) * 1000)).toBeWithin(0, 1100);
    expect(ageMs(Number((await server.info("server")).server_time_usec) / 1000)).toBeWithin(0, 100);
    expect(await cluster.healthProblem()).toBeUndefined();
  });
}

scenario("CLUSTER NODES shows the true times of PONGs from before and after a stall", async (sim) => {
  const [server, alive, dead] = (await startCluster(sim)).servers as [Server, Server, Server];
  dead.losePower();
  await sim.sleep(50); // its last PONG arrives
  await whilePaused(server, () => sim.sleep(10_000));
  await sim.sleep(2000);
  await whilePaused(server, () => sim.sleep(10_000));
  await sim.sleep(1000);
  expect(await pongAgeMs(sim, server, alive)).toBeWithin(-5, NODE_TIMEOUT_MS);
  expect(await pongAgeMs(sim, server, dead)).toBeWithin(22_000, 24_000);
});

scenario("a master that was replaced while its machine was suspended accepts no write", async (sim) => {
  const cluster = await startCluster(sim, { replicas: 1 });
  const [master, replica] = cluster.shards[0] as [Server, Server];
  const client = await connect(master);
  await client.must("SET", "b", 1);
  const peers = cluster.servers.filter((server) => server !== master);
  cut(sim, peers, [master]);
  const suspendedAtMs = sim.nowMs;
  await whilePaused(master, async () => {
    await untilPromoted(sim, replica);
    await sim.sleep(NODE_TIMEOUT_MS);
    master.process!.suspendedMs = sim.nowMs - suspendedAtMs;
  });
  expect(await client.call("SET", "b", 2)).toStartWith("-CLUSTERDOWN");
});
