// After a disk failure, only an fsync or a rewrite can repair the AOF. The node must retry either, and the
// backoff must not keep the node unavailable for long after the disk has recovered.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { attachReplica, scenario, start, startStandalone, untilInfo } from "../steps.ts";

const FAILURE_MS = 1000;
const RECOVERY_MS = 3000;

/** Makes every fsync fail while `action` runs, and for `FAILURE_MS` afterwards. */
async function failDisk(sim: Simulation, server: Server, action?: () => Promise<unknown>): Promise<void> {
  server.volume.failsFsync = true;
  await action?.();
  await sim.sleep(FAILURE_MS);
  expect((await server.info("persistence"))["aof_last_bgrewrite_status"]).toBe("err");
  server.volume.failsFsync = false;
}

function untilWritten(sim: Simulation, server: Server): Promise<void> {
  const isAccepted = async () => (await server.call("SET", "after", 2)) === "OK";
  return sim.until("a write is accepted", isAccepted, RECOVERY_MS);
}

async function expectDurable(sim: Simulation, server: Server): Promise<void> {
  server.losePower();
  await start(sim, server);
  expect(await server.must("MGET", "before", "after")).toEqual(["1", "2"]);
}

scenario("always: a replica catches up soon after a disk failure during its full sync", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await startStandalone(sim, 2, { appendonly: "yes", appendfsync: "always" });
  await master.must("SET", "before", 1);
  await failDisk(sim, replica, () => attachReplica(sim, replica, master));
  const client = master.connect();
  await client.must("SET", "after", 2);
  expect(await client.call("WAIT", 1, RECOVERY_MS)).toBe(1);
  await expectDurable(sim, replica);
});

scenario("always: writes resume soon after a disk failure while the AOF is turned on", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "always" });
  await server.must("CONFIG", "SET", "appendonly", "no");
  await server.must("SET", "before", 1);
  await server.must("CONFIG", "SET", "rdb-key-save-delay", 50_000, "appendonly", "yes");
  await failDisk(sim, server);
  await untilWritten(sim, server);
  await expectDurable(sim, server);
});

scenario("everysec: the rewrite that replaces an unsynced increment is retried", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "everysec" });
  const client = server.connect();
  server.volume.fsyncMs = 50;
  await client.must("SET", "before", 1);
  await client.must("BGREWRITEAOF");
  await failDisk(sim, server);
  await client.must("SET", "after", 2);
  expect(await client.call("WAITAOF", 1, 0, RECOVERY_MS)).toEqual([1, 0]);
  await expectDurable(sim, server);
});

for (const policy of ["everysec", "no", "always"])
  scenario(`writes resume after a failed fsync if appendfsync is then set to ${policy}`, async (sim) => {
    const server = await startStandalone(sim, 1, { appendonly: "yes", appendfsync: "everysec" });
    await server.must("SET", "before", 1);
    await failDisk(sim, server, () => untilInfo(sim, server, "persistence", "aof_last_write_status", "err"));
    await server.must("CONFIG", "SET", "appendfsync", policy);
    await untilWritten(sim, server);
    server.losePower();
    await start(sim, server);
    expect(await server.must("GET", "before")).toBe("1");
  });
