// The AOF keeps every acknowledged write while its first base file is being created. A node creates that file
// after a full sync and when `appendonly` is turned on.
import { expect } from "bun:test";
import type { Plain } from "../../../support/resp.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import type { Directives, Server } from "../server.ts";
import { attachReplica, killAndRestart, scenario, startStandalone, untilCaughtUp } from "../steps.ts";

const KEY_COUNT = 2000;
const ALWAYS = { appendonly: "yes", appendfsync: "always" };
/** Keeps a background AOF rewrite from finishing until `resumeRewrite` is called. */
const STALLED = { ...ALWAYS, "rdb-key-save-delay": 60_000_000 };
const STALLED_AND_OFF = { ...STALLED, appendonly: "no" };

const resumeRewrite = (server: Server): Promise<Plain> =>
  server.must("CONFIG", "SET", "rdb-key-save-delay", 0);
const aofDirectoryOf = ({ host }: Server): string => `${rootOf(host)}/appendonlydir`;

async function startPopulated(sim: Simulation, directives?: Directives): Promise<Server> {
  const server = await startStandalone(sim, 1, directives);
  await server.must("MSET", ...Array.from({ length: KEY_COUNT }, (_, i) => [`key:${i}`, i]).flat());
  return server;
}

/** Kills the server, restarts it from its AOF and returns its number of keys. */
async function sizeAfterCrash(sim: Simulation, server: Server): Promise<Plain> {
  server.directives = { ...server.directives, ...ALWAYS, "rdb-key-save-delay": 0 };
  return (await killAndRestart(sim, server)).call("DBSIZE");
}

for (const [which, appendfsync, hasData] of [
  ["an empty replica", "always", false],
  ["a replica with old data", "always", true],
  ["a replica with appendfsync everysec", "everysec", false],
] as const)
  scenario(`${which} that is promoted right after a full sync keeps all keys`, async (sim) => {
    const replica = await startStandalone(sim, 2, { ...STALLED, appendfsync });
    if (hasData) await replica.must("SET", "old", "data");
    await attachReplica(sim, replica, await startPopulated(sim));
    await replica.must("REPLICAOF", "NO", "ONE");
    await replica.must("SET", "after", "promotion");
    expect(await sizeAfterCrash(sim, replica)).toBe(KEY_COUNT + 1);
    expect(await replica.call("MGET", "key:7", "after", "old")).toEqual(["7", "promotion", null]);
  });

scenario("with aof-use-rdb-preamble no, the received RDB is rewritten as commands", async (sim) => {
  const replica = await startStandalone(sim, 2, { ...ALWAYS, "aof-use-rdb-preamble": "no" });
  await attachReplica(sim, replica, await startPopulated(sim));
  const directory = aofDirectoryOf(replica);
  await sim.until(
    "the RDB base is gone",
    () => !sim.disk.readdirSync(directory).some((name) => name.includes(".rdb")),
  );
  expect(sim.disk.readFileSync(`${directory}/appendonly.aof.manifest`, "utf8")).toContain(".base.aof");
  expect(await sizeAfterCrash(sim, replica)).toBe(KEY_COUNT);
});

scenario("writes wait for the first base file, and reads do not", async (sim) => {
  const server = await startPopulated(sim, STALLED_AND_OFF);
  await server.must("CONFIG", "SET", "appendonly", "yes");
  const write = server.connect().call("SET", "during", "rewrite");
  expect(await Promise.race([write, sim.sleep(500)])).toBeUndefined();
  expect(await server.call("DBSIZE")).toBe(KEY_COUNT);
  expect((await server.info("persistence"))["aof_rewrite_in_progress"]).toBe("1");
  await resumeRewrite(server);
  expect(await write).toBe("OK");
  expect(await sizeAfterCrash(sim, server)).toBe(KEY_COUNT + 1);
});

for (const [setting, commands, appendfsync] of [
  ["appendonly yes", ["CONFIG SET appendonly yes", "INCR n", "INCR n"], "always"],
  ["appendonly yes after a write", ["INCR n", "CONFIG SET appendonly yes", "INCR n"], "always"],
  [
    "appendfsync always",
    ["CONFIG SET appendonly yes", "INCR n", "CONFIG SET appendfsync always", "INCR n"],
    "no",
  ],
] as const)
  scenario(
    `a transaction that sets ${setting} and writes is on disk when it is acknowledged`,
    async (sim) => {
      const server = await startPopulated(sim, { ...STALLED_AND_OFF, appendfsync });
      await server.must("CONFIG", "SET", "rdb-key-save-delay", 0);
      // With a replica attached, the node propagates writes even before the AOF is enabled.
      await attachReplica(sim, await startStandalone(sim, 2), server);
      await server.must("CONFIG", "SET", "rdb-key-save-delay", STALLED["rdb-key-save-delay"]);
      await server.connect().mustAll(["MULTI", ...commands, "EXEC"].map((command) => command.split(" ")));
      expect(await sizeAfterCrash(sim, server)).toBe(KEY_COUNT + 1);
      expect(await server.call("GET", "n")).toBe("2");
    },
  );

scenario("writes are rejected while the first base file cannot be written", async (sim) => {
  const server = await startPopulated(sim, STALLED_AND_OFF);
  await server.must("CONFIG", "SET", "appendonly", "yes");
  const obstacle = `${aofDirectoryOf(server)}/appendonly.aof.1.base.rdb`;
  sim.disk.mkdirSync(obstacle);
  await resumeRewrite(server);
  expect(await server.call("SET", "refused", "write")).toMatch(/^-MISCONF.*Is a directory/);
  sim.disk.rmSync(obstacle, { recursive: true });
  await server.must("BGREWRITEAOF");
  await sim.until("a write succeeds", async () => (await server.call("SET", "accepted", "write")) === "OK");
  expect(await sizeAfterCrash(sim, server)).toBe(KEY_COUNT + 1);
});

scenario("a replica acknowledges nothing until its first base file is on disk", async (sim) => {
  const master = await startPopulated(sim);
  const replica = await attachReplica(sim, await startStandalone(sim, 2, STALLED_AND_OFF), master);
  await replica.must("CONFIG", "SET", "appendonly", "yes");
  await master.must("SET", "streamed", "write");
  await untilCaughtUp(sim, replica, master);
  expect(await master.call("WAIT", 1, 1500)).toBe(0);
  await resumeRewrite(replica);
  expect(await master.call("WAIT", 1, 0)).toBe(1);
  expect(await sizeAfterCrash(sim, replica)).toBe(KEY_COUNT + 1);
});
