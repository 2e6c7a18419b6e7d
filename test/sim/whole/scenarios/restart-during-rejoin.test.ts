// A replaced master restarts before it has chosen its new master. It has never known its successor as a replica.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { killAndRestart, lineOf, scenario } from "../steps.ts";

/** Stops the first shard, which owns the slots 0 to 5460, and adds a new master. */
async function stopFirstShard(sim: Simulation) {
  const cluster = await Cluster.start(sim, { replicas: 1, directives: { "cluster-node-timeout": 15_000 } });
  const [master, other, third] = cluster.shards.map(([first]) => first!) as [Server, Server, Server];
  for (const server of cluster.shardOf(master)) server.kill();
  const successor = await cluster.startServer();
  await successor.must("CLUSTER", "MEET", other.host, PORT);
  await sim.sleep(2000);
  const untilSees = (observer: Server, owner: Server, firstRange: string) =>
    sim.until(
      `${observer.name} sees "${firstRange}" at ${owner.name}`,
      async () => (await lineOf(observer, owner))?.ranges.slice(0, 1).join() === firstRange,
    );
  const claim = async (taker: Server, from: number, to: number) => {
    // DELSLOTSRANGE fails if the slots are unassigned. `untilSees` checks the result.
    void (await taker.connect().pipeline([
      ["CLUSTER", "DELSLOTSRANGE", from, to],
      ["CLUSTER", "ADDSLOTSRANGE", from, to],
      ["CLUSTER", "BUMPEPOCH"],
    ]));
    for (const observer of [other, third, successor]) await untilSees(observer, taker, `${from},${to}`);
  };
  const expectRejoin = async () => {
    await sim.sleep(5000);
    expect((await lineOf(master, master))?.masterId).toBe(successor.id);
  };
  return { master, other, successor, claim, untilSees, expectRejoin };
}

scenario(
  "a replaced master follows the node that has exactly its slots, also after a restart",
  async (sim) => {
    const { master, successor, claim, untilSees, expectRejoin } = await stopFirstShard(sim);
    await claim(successor, 0, 5460);
    await untilSees(master.start(), master, "");
    await killAndRestart(sim, master);
    await expectRejoin();
  },
);

scenario("a replaced master that restarts while it waits for its replicas rejoins its shard", async (sim) => {
  const { master, other, successor, claim, untilSees, expectRejoin } = await stopFirstShard(sim);
  await claim(successor, 1, 5460);
  await claim(other, 0, 0);
  await untilSees(master.start(), master, "");
  await killAndRestart(sim, master);
  await expectRejoin();
});

scenario("a replaced master that restarts before it loses its last slot rejoins its shard", async (sim) => {
  const { master, other, successor, claim, untilSees, expectRejoin } = await stopFirstShard(sim);
  await claim(successor, 1, 5460);
  await untilSees(master.start(), master, "0,0");
  master.kill();
  await claim(other, 0, 0);
  master.start();
  await expectRejoin();
});
