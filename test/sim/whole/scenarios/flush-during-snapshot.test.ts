// FLUSHALL and FLUSHDB wait only briefly for a running snapshot. These scenarios use a slow CPU, so that the
// snapshot needs longer than that and the flush aborts it.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import { fieldsOf, type Server } from "../server.ts";
import {
  attachReplica,
  connect,
  killAndRestart,
  scenario,
  startStandalone,
  untilCaughtUp,
  untilInfo,
  untilLogged,
  whilePaused,
} from "../steps.ts";

/** The keys have many different slots, and a snapshot reads the clock after each slot. */
const FILL = ["MSET", ...Array.from({ length: 1000 }, (_, i) => [`key:${i}`, "value"]).flat()];
const INFO = ["INFO", "persistence"];
const SAVING = "rdb_bgsave_in_progress";

async function startFilled(sim: Simulation): Promise<Server> {
  const server = await startStandalone(sim, 1);
  await server.must(...FILL);
  server.process!.readingMs = 0.1;
  return server;
}

/** Returns the number of keys that databases 0 and 1 have after a crash. */
async function savedSizes(sim: Simulation, server: Server): Promise<Plain[]> {
  const connection = (await killAndRestart(sim, server)).connect();
  const [first, , second] = await connection.pipeline([["DBSIZE"], ["SELECT", 1], ["DBSIZE"]]);
  return [first!, second!];
}

/** Sends requests that the server receives together, so that no background step runs between them. */
async function atOnce(sim: Simulation, server: Server, requests: readonly string[][]): Promise<Plain[]> {
  const connection = await connect(server);
  const { replies } = await whilePaused(server, async () => {
    const sent = { replies: connection.pipeline(requests) };
    await sim.sleep(2);
    return sent;
  });
  return replies;
}

scenario(
  "FLUSHALL disconnects a replica in a full sync, and aborts BGSAVE without marking it as failed",
  async (sim) => {
    const master = await startFilled(sim);
    const replica = await startStandalone(sim, 2);
    await replica.must("REPLICAOF", master.host, PORT);
    await untilLogged(sim, replica, "Full resync from master");
    const replicas = ["CLIENT", "LIST", "TYPE", "replica"];
    const [before, started, flushed, after, info, written] = await atOnce(sim, master, [
      replicas,
      ["BGSAVE"],
      ["FLUSHALL"],
      replicas,
      INFO,
      ["SET", "a", "b"],
    ]);
    expect(before).toContain(replica.host);
    expect([started, flushed, after, written]).toEqual(["Background saving started", "OK", "", "OK"]);
    expect(fieldsOf(info!)).toMatchObject({ [SAVING]: "0", rdb_last_bgsave_status: "ok" });
  },
);

scenario("FLUSHDB restarts BGSAVE", async (sim) => {
  const server = await startFilled(sim);
  await server.connect().mustAll([
    ["SELECT", 1],
    ["SET", "here", 1],
  ]);
  const [, flushed, info] = await atOnce(sim, server, [["BGSAVE"], ["FLUSHDB"], INFO]);
  expect([flushed, fieldsOf(info!)[SAVING]]).toEqual(["OK", "0"]);
  await untilInfo(sim, server, "persistence", "rdb_changes_since_last_save", "0");
  expect(await savedSizes(sim, server)).toEqual([0, 1]);
});

for (const command of ["FLUSHDB", "FLUSHALL"])
  scenario(`${command} restarts the save that follows a replica's full sync`, async (sim) => {
    const master = await startFilled(sim);
    const replica = await startStandalone(sim, 2);
    replica.process!.readingMs = 0.5;
    await attachReplica(sim, replica, master);
    await atOnce(sim, master, [[command], ["SET", "after", "1"]]);
    await untilCaughtUp(sim, replica, master);
    await untilInfo(sim, replica, "persistence", "rdb_changes_since_last_save", "0");
    expect(await savedSizes(sim, replica)).toEqual([1, 0]);
  });

scenario(
  "BGSAVE eventually completes although a database is flushed and refilled repeatedly",
  async (sim) => {
    const server = await startFilled(sim);
    const round = [FILL, ["BGSAVE"], ["FLUSHDB"], INFO];
    const replies = await atOnce(sim, server, Array.from({ length: 6 }, () => round).flat());
    const survivals = replies.filter((_, i) => i % round.length === 3).map((info) => fieldsOf(info)[SAVING]);
    expect(survivals.join("")).toMatch(/^0+1/);
    await untilInfo(sim, server, "persistence", SAVING, "0");
  },
);
