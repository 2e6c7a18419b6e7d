// Scenarios in which a failed fsync or a power failure damages the AOF's last increment.
import { expect, test } from "bun:test";
import { type Simulation, simulate } from "../../io/simulation.ts";
import { Server } from "../server.ts";
import { start } from "../steps.ts";
import { NO_REPLY } from "../connection.ts";

const SEEDS = [1, 2, 3, 4];
const INCREMENT = "appendonlydir/appendonly.aof.1.incr.aof";
/** Spans many pages, so that a later append does not make all of them dirty again. */
const LARGE = "x".repeat(40_000);

async function started(sim: Simulation, appendfsync: string): Promise<Server> {
  const server = new Server(sim, 1, { appendonly: "yes", appendfsync });
  await start(sim, server);
  await server.must("SET", "before", "1");
  return server;
}

async function expectStartToFail(sim: Simulation, server: Server): Promise<void> {
  server.mayFailOnDisk = true;
  server.start();
  await sim.until("the start fails", () => !server.isRunning);
}

for (const failedStarts of [0, 1])
  test(`always: writes after a failed fsync and ${failedStarts} failed starts survive a power loss`, () => {
    for (const seed of SEEDS)
      simulate(seed, async (sim) => {
        const server = await started(sim, "always");
        server.volume.failsFsync = server.mayFailOnDisk = true;
        expect(await server.call("SET", "unacknowledged", LARGE)).toBe(NO_REPLY);
        expect(server.isRunning).toBe(false);
        if (failedStarts > 0) await expectStartToFail(sim, server);
        server.volume.failsFsync = server.mayFailOnDisk = false;
        await start(sim, server);
        await server.must("SET", "after", "2");
        server.losePower();
        await start(sim, server);
        expect(await server.must("MGET", "before", "after")).toEqual(["1", "2"]);
      });
  });

test("always: a failed fsync at startup does not drop what a killed process left in the page cache", () => {
  for (const seed of SEEDS)
    simulate(seed, async (sim) => {
      const server = await started(sim, "no");
      await server.must("SET", "cached", LARGE);
      server.kill();
      server.directives = { ...server.directives, appendfsync: "always" };
      server.volume.failsFsync = true;
      await expectStartToFail(sim, server);
      server.volume.failsFsync = server.mayFailOnDisk = false;
      await start(sim, server);
      await server.must("SET", "after", "2");
      server.losePower();
      await start(sim, server);
      expect(await server.must("MGET", "cached", "after")).toEqual([LARGE, "2"]);
    });
});

test("everysec: after a failed fsync, writes resume and no data is missing, even during the rewrite", () => {
  for (const seed of SEEDS)
    simulate(seed, async (sim) => {
      const server = await started(sim, "everysec");
      const status = async (): Promise<unknown> => (await server.info("persistence")).aof_last_write_status;
      server.volume.failsFsync = true;
      await server.must("SET", "during", LARGE);
      await sim.until("the fsync fails", async () => (await status()) === "err");
      // A rewrite would replace the increment, so keep it from finishing.
      await server.must("CONFIG", "SET", "rdb-key-save-delay", "100000000");
      server.volume.failsFsync = false;
      await sim.until("the disk recovers", async () => (await status()) === "ok");
      await server.must("SET", "after", "2");
      await sim.sleep(2500);
      server.losePower();
      await start(sim, server);
      expect(await server.must("MGET", "before", "during", "after")).toEqual(["1", LARGE, "2"]);
    });
});

test.each([
  ["after a complete command", ""],
  ["inside an argument", "*3\r\n$3\r\nSET\r\n$4\r\ntorn\r\n$20\r\nab"],
  ["inside a transaction", "*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$4\r\ntorn\r\n$1\r\na\r\n"],
])("a zero-filled tail %s is truncated, unless aof-load-truncated is off", (_, torn) => {
  simulate(1, async (sim) => {
    const server = await started(sim, "everysec");
    server.kill();
    const intact = server.volume.read(INCREMENT)!;
    const damaged = Buffer.concat([intact, Buffer.from(torn), Buffer.alloc(70_000)]);
    server.volume.write(INCREMENT, damaged);
    server.directives = { ...server.directives, "aof-load-truncated": "no" };
    await expectStartToFail(sim, server);
    expect(server.volume.read(INCREMENT)).toEqual(damaged);
    server.directives = { ...server.directives, "aof-load-truncated": "yes" };
    await start(sim, server);
    expect(await server.must("KEYS", "*")).toEqual(["before"]);
    expect(server.volume.read(INCREMENT)).toEqual(intact);
  });
});

test("a damaged length stops the start, instead of truncating the later commands", () => {
  simulate(1, async (sim) => {
    const server = await started(sim, "always");
    await server.must("SET", "large", LARGE);
    await server.must("SET", "later", "a\r\n*b");
    server.kill();
    const intact = server.volume.read(INCREMENT)!;
    const damaged = Buffer.from(intact.toString("latin1").replace("$40000", "$50000"), "latin1");
    server.volume.write(INCREMENT, damaged);
    await expectStartToFail(sim, server);
    expect(sim.lines.join("\n")).toContain("although complete commands follow");
    expect(server.volume.read(INCREMENT)).toEqual(damaged);
    // A torn value is still truncated if it merely contains commands.
    const torn = "*3\r\n$3\r\nSET\r\n$4\r\ntorn\r\n$99\r\n\r\n*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPI";
    server.volume.write(INCREMENT, Buffer.concat([intact, Buffer.from(torn)]));
    await start(sim, server);
    expect(await server.must("EXISTS", "before", "large", "later", "torn")).toBe(3);
  });
});

test("a truncated increment stops the start until the later increment is emptied", () => {
  simulate(1, async (sim) => {
    const server = await started(sim, "no");
    await server.must("SET", "torn", "2");
    await server.must("CONFIG", "SET", "rdb-key-save-delay", "100000000");
    await server.must("BGREWRITEAOF");
    await server.must("SET", "later", "3");
    server.kill();
    const intact = server.volume.read(INCREMENT)!;
    server.volume.write(INCREMENT, intact.subarray(0, intact.lastIndexOf("#CRC") - 3));
    await expectStartToFail(sim, server);
    expect(sim.lines.join("\n")).toContain("the truncated file is not the last file");
    server.volume.write(INCREMENT.replace(".1.", ".2."), Buffer.alloc(0));
    await start(sim, server);
    expect(await server.must("KEYS", "*")).toEqual(["before"]);
  });
});

test("zeros that are followed by data stop the start", () => {
  simulate(1, async (sim) => {
    const server = await started(sim, "everysec");
    server.kill();
    const intact = server.volume.read(INCREMENT)!;
    const damaged = Buffer.concat([intact, Buffer.alloc(512), intact]);
    server.volume.write(INCREMENT, damaged);
    await expectStartToFail(sim, server);
    expect(server.volume.read(INCREMENT)).toEqual(damaged);
  });
});
