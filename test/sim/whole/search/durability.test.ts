// Index definitions after a power loss.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { scenario, start, startCluster, startStandalone } from "../steps.ts";
import { CREATE, run } from "./cluster/steps.ts";

const DURABLE = { appendonly: "yes", appendfsync: "always" };

/** Returns the indexes that a server finds on its disk. */
async function namesAfterRestart(sim: Simulation, server: Server): Promise<unknown> {
  return await run(await start(sim, server), "FT._LIST");
}

scenario("with appendfsync always, an acknowledged change of an index survives", async (sim) => {
  const server = await startStandalone(sim, 1, DURABLE);
  await run(server, CREATE);
  server.losePower();
  expect(await namesAfterRestart(sim, server)).toEqual(["i"]);
  await run(server, "FT.ALTER i SCHEMA ADD g TAG INDEXMISSING");
  server.losePower();
  expect(await run(await start(sim, server), "FT.SEARCH i ismissing(@g) DIALECT 2")).toEqual([0]);
  await run(server, "FT.DROPINDEX i");
  server.losePower();
  expect(await namesAfterRestart(sim, server)).toEqual([]);
});

scenario("in a cluster, every master has synced a new index before the reply", async (sim) => {
  const { servers } = await startCluster(sim, { directives: DURABLE });
  await run(servers[0]!, CREATE);
  for (const server of servers) server.losePower();
  for (const server of servers) {
    expect(await namesAfterRestart(sim, server)).toEqual(["i"]);
    server.losePower(); // the next server must not get the index from this one
  }
});

scenario("the first base of an AOF has the indexes of a server without keys", async (sim) => {
  const server = await startStandalone(sim, 1, DURABLE);
  await run(server, CREATE);
  await run(server, "DEBUG RELOAD");
  server.losePower();
  expect(await namesAfterRestart(sim, server)).toEqual(["i"]);
});
