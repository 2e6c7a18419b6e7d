// Under `everysec` and `no`, a node keeps running after a failed write to its AOF. A kill would undo the changes that
// are only in its memory, so no read may reveal them.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import { NO_REPLY } from "../connection.ts";
import type { Server } from "../server.ts";
import { attachReplica, killAndRestart, scenario, startStandalone, untilInfo } from "../steps.ts";
import { CASES, pipelineOf } from "./cases.ts";
import { LIBRARY, type Pipeline, UNTOUCHED, WRAPPERS } from "./wrappers.ts";

const MISCONF = "MISCONF Errors writing to the AOF file: No space left on device";

const startWith = (sim: Simulation, appendfsync: string, number = 1): Promise<Server> =>
  startStandalone(sim, number, {
    appendonly: "yes",
    appendfsync,
    "auto-aof-rewrite-percentage": 0,
  });

async function ask(server: Server, requests: Pipeline): Promise<Plain[]> {
  const client = server.connect();
  const replies = await client.pipeline(requests);
  client.close();
  return replies;
}

const fillDisk = ({ volume }: Server): void => void (volume.capacityBytes = volume.usedBytes);

function freeDisk(sim: Simulation, server: Server): Promise<void> {
  server.volume.capacityBytes = Infinity;
  return untilInfo(sim, server, "persistence", "aof_last_write_status", "ok");
}

for (const appendfsync of ["everysec", "no"])
  scenario(`appendfsync ${appendfsync} refuses only the reads that a kill would contradict`, async (sim) => {
    const server = await startWith(sim, appendfsync);
    await server.must("MSET", "key", "old", "other", "old");
    fillDisk(server);
    expect(await ask(server, [["SET", "key", "new"]])).toEqual([NO_REPLY]);
    // INFO depends on all earlier writes, and must not make them count as logged.
    for (let i = 0; i < 3; i++) {
      expect((await server.info("persistence"))["aof_last_write_status"]).toBe("err");
      expect(await server.call("GET", "key")).toBe(`-${MISCONF}`);
      expect(await server.call("MGET", "other", "missing")).toEqual(["old", null]);
      expect((await ask(server, [["MULTI"], ["GET", "other"], ["EXEC"]])).at(-1)).toEqual(["old"]);
      await sim.sleep(1000);
    }
    await killAndRestart(sim, server);
    expect(await server.call("GET", "key")).toBe("old");
  });

scenario("no kind of change is readable until the AOF has it", async (sim) => {
  const server = await startWith(sim, "everysec");
  await server.must("FUNCTION", "LOAD", LIBRARY);
  for (const [number, { name, setup = [], cause, change, reads, waiter }] of CASES.entries()) {
    if (change === undefined || cause !== undefined || waiter !== undefined) continue;
    const prefix = `${number}:`;
    await ask(server, [["FLUSHALL"], ["SET", UNTOUCHED, 1], ...pipelineOf(setup, prefix)]);
    const plain = reads.map((read) => pipelineOf([read], prefix));
    const probes = [...plain, ...plain.flatMap((requests) => WRAPPERS.map((wrap) => wrap(requests)))];
    const askAll = (): Promise<Plain[][]> => Promise.all(probes.map((probe) => ask(server, probe)));
    const before = await askAll();
    fillDisk(server);
    expect((await ask(server, pipelineOf(change, prefix))).at(-1), name).toBe(NO_REPLY);
    for (const [i, replies] of (await askAll()).entries())
      if (!String(replies).includes(MISCONF)) expect(replies, `${name}: ${probes[i]}`).toEqual(before[i]!);
    await freeDisk(sim, server);
    const after = await askAll();
    expect(String(after), name).not.toContain(MISCONF);
    expect(after, name).not.toEqual(before);
  }
});

scenario("a failed fsync refuses no read, because a kill loses nothing", async (sim) => {
  const server = await startWith(sim, "everysec");
  server.volume.failsFsync = true;
  await server.must("SET", "key", "new");
  await untilInfo(sim, server, "persistence", "aof_last_write_status", "err");
  await sim.sleep(2000);
  expect([await server.call("GET", "key"), await server.call("DBSIZE")]).toEqual(["new", 1]);
});

scenario("a replica with a full disk refuses the reads of keys that its AOF lacks", async (sim) => {
  const master = await startWith(sim, "everysec");
  await master.must("MSET", "key", "old", "other", "old");
  const replica = await attachReplica(sim, await startWith(sim, "everysec", 2), master);
  await sim.sleep(2000); // the replica may rewrite its AOF
  fillDisk(replica);
  await master.must("SET", "key", "new");
  await untilInfo(sim, replica, "persistence", "aof_last_write_status", "err");
  expect([await replica.call("GET", "key"), await replica.call("GET", "other")]).toEqual([
    `-${MISCONF}`,
    "old",
  ]);
  await freeDisk(sim, replica);
  expect(await replica.call("GET", "key")).toBe("new");
});
