// Among equally current replicas, an election prefers one whose indexes are built.
import { expect } from "bun:test";
import type { Simulation } from "../../../io/simulation.ts";
import type { Server } from "../../server.ts";
import { addReplica, cut, scenario, shutDown, startCluster, untilCaughtUp, untilInfo } from "../../steps.ts";
import { slowDownIndexing } from "./indexing.ts";
import { CREATE, KEYS, run, writeDocuments } from "./steps.ts";

/** Starts a shard whose replica with the smaller id, which wins a tie otherwise, is building an index. */
async function prepare(sim: Simulation): Promise<{ master: Server; building: Server; built: Server }> {
  const directives = { "cluster-node-timeout": 3000, "repl-ping-replica-period": 3600 };
  const cluster = await startCluster(sim, { replicas: 1, directives });
  const [master, first] = cluster.shards[0] as [Server, Server];
  const second = await addReplica(cluster, master);
  const [building, built] = first.id < second.id ? [first, second] : [second, first];
  await writeDocuments(cluster);
  slowDownIndexing(sim, building);
  await run(master, CREATE);
  for (const [replica, count] of [
    [building, "1"],
    [built, "0"],
  ] as const) {
    await untilCaughtUp(sim, replica, master);
    await untilInfo(sim, replica, "search", "search_number_of_active_indexes_indexing", count);
  }
  return { master, building, built };
}

async function winnerOf(sim: Simulation, ...replicas: Server[]): Promise<string> {
  await sim.until("a replica is promoted", () => replicas.some(({ isMaster }) => isMaster));
  return replicas.find(({ isMaster }) => isMaster)!.name;
}

const hasLogged = (sim: Simulation, server: Server, text: string): boolean =>
  sim.lines.some((line) => line.includes(` ${server.name} `) && line.includes(text));

const NO_DELAY = "Start of election delayed for 0 milliseconds";

scenario("the replica with built indexes wins without a delay", async (sim) => {
  const { master, building, built } = await prepare(sim);
  master.kill();
  expect(await winnerOf(sim, building, built)).toBe(built.name);
  expect(hasLogged(sim, built, NO_DELAY)).toBeTrue();
});

scenario("a master that shuts down hands over to the replica with built indexes", async (sim) => {
  const { master, building, built } = await prepare(sim);
  await sim.sleep(3000); // the master learns the offsets from heartbeats
  await shutDown(sim, master);
  expect(await winnerOf(sim, building, built)).toBe(built.name);
});

scenario("a more current replica wins although it is building its indexes", async (sim) => {
  const { master, building, built } = await prepare(sim);
  cut(sim, [master], [built]);
  await master.must("DEL", KEYS[0]!);
  await untilCaughtUp(sim, building, master);
  master.kill();
  expect(await winnerOf(sim, building, built)).toBe(building.name);
  expect(hasLogged(sim, building, NO_DELAY)).toBeTrue();
});

scenario("a replica does not wait for built indexes that a sibling has not reported", async (sim) => {
  const { master, building, built } = await prepare(sim);
  // Redis reports nothing, and orders the candidates by id.
  Object.defineProperty(built.node!.layers.search.maintenance, "buildState", { value: undefined });
  master.kill();
  expect(await winnerOf(sim, building, built)).toBe(building.name);
  expect(hasLogged(sim, building, NO_DELAY)).toBeTrue();
});
