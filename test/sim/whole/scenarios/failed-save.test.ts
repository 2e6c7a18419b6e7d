// A node that refuses writes after a failed background save.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { scenario, startStandalone, untilInfo } from "../steps.ts";

for (const [when, save, hasChange] of [
  ["without unsaved changes", "1 1", false],
  ["long before its next save point", "3600 1", true],
] as const)
  scenario(`a node whose save fails ${when} accepts writes once the disk works`, async (sim) => {
    const server = await startStandalone(sim, 1, { appendonly: "no", save });
    if (hasChange) await server.must("SET", "key", "old");
    const { volume } = server;
    const { capacityBytes } = volume;
    volume.capacityBytes = volume.usedBytes;
    await server.must("BGSAVE");
    await sim.sleep(12_000);
    expect(await server.call("SET", "key", "new")).toStartWith("-MISCONF");
    volume.capacityBytes = capacityBytes;
    await sim.sleep(6000);
    expect(await server.call("SET", "key", "new")).toBe("OK");
  });

/** Deletes the RDB file while the disk is full, and frees the disk once the save has failed. */
async function failToReplaceDump(sim: Simulation, server: Server): Promise<void> {
  const { volume } = server;
  const { capacityBytes } = volume;
  sim.disk.rmSync(`${volume.root}/dump.rdb`);
  volume.capacityBytes = volume.usedBytes;
  await untilInfo(sim, server, "persistence", "rdb_last_bgsave_status", "err");
  volume.capacityBytes = capacityBytes;
}

scenario("the retry for a deleted RDB file keeps a file that an operator has put in place", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "no", save: "3600 1" });
  const { volume } = server;
  await server.must("SET", "key", "backup");
  await server.must("SAVE");
  const backup = volume.read("dump.rdb")!;
  await server.must("SET", "key", "newer");
  await failToReplaceDump(sim, server);
  volume.write("dump.rdb", backup);
  await untilInfo(sim, server, "persistence", "rdb_last_bgsave_status", "ok");
  expect(volume.read("dump.rdb")).toEqual(backup);
  await untilInfo(sim, server, "persistence", "rdb_changes_since_last_save", "1");
});

scenario("the retry for a deleted RDB file replaces an old file under a new dbfilename", async (sim) => {
  const server = await startStandalone(sim, 1, {
    appendonly: "no",
    save: "3600 1",
    "enable-protected-configs": "yes",
  });
  const { volume } = server;
  await server.must("SET", "key", "old");
  await server.must("SAVE");
  const old = volume.read("dump.rdb")!;
  volume.write("other.rdb", old);
  await server.must("SET", "key", "new");
  await failToReplaceDump(sim, server);
  await server.must("CONFIG", "SET", "dbfilename", "other.rdb");
  await untilInfo(sim, server, "persistence", "rdb_last_bgsave_status", "ok");
  expect(Buffer.from(volume.read("other.rdb")!).toString("latin1")).toContain("\x03key\x03new");
});
