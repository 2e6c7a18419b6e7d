// Tests which data file a node loads with the default directives, and when it refuses to choose.
import { expect } from "bun:test";
import { remove } from "../../../../src/io/disk.ts";
import { StartError } from "../../../../src/io/serving/start-error.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import { type Directives, Server } from "../server.ts";
import { killAndRestart, scenario, shutDown, start, untilInfo } from "../steps.ts";

const STANDALONE = { "cluster-enabled": "no" };
const RECORD = "appendonly.aof.dump";

class RefusingServer extends Server {
  refusal = "";

  protected override mayExitWith(cause: unknown): boolean {
    this.refusal = String(cause);
    return cause instanceof StartError;
  }

  async expectRefusal(pattern: RegExp): Promise<void> {
    this.start();
    await this.sim.until("the start has failed", () => !this.isRunning);
    expect(this.refusal).toMatch(pattern);
  }

  configure(directives: Directives): this {
    this.directives = { ...STANDALONE, ...directives };
    return this;
  }

  remove(prefix: string): void {
    for (const path of this.volume.list())
      if (path.startsWith(`${rootOf(this.host)}/${prefix}`)) remove(path);
  }

  /** Gives each file a new modification time, as `cp -r` does. */
  async copyDirectory(): Promise<void> {
    for (const path of this.volume.list()) {
      await this.sim.sleep(10);
      this.volume.write(path, this.volume.read(path)!);
    }
  }
}

/** Starts a server in which `key` has the value "old". */
async function startWithKey(
  sim: Simulation,
  directives: Directives = {},
  number = 1,
): Promise<RefusingServer> {
  const server = new RefusingServer(sim, number).configure(directives);
  await start(sim, server);
  await server.must("SET", "key", "old");
  return server;
}

async function restartAndGet(sim: Simulation, server: Server): Promise<unknown> {
  return (await killAndRestart(sim, server)).must("GET", "key");
}

/** Calls `run` with a hook that ends the server at its first fsync, then at its second, until there are no more. */
async function atEachSync(
  sim: Simulation,
  run: (arm: (server: Server) => void) => Promise<void>,
): Promise<void> {
  for (const how of ["kill", "losePower"] as const) {
    let hasEnded = true;
    for (let syncs = 0; hasEnded; syncs++) {
      hasEnded = false;
      let left = syncs;
      await run((server) => {
        sim.disk.beforeSync = () => {
          if (left-- !== 0) return;
          hasEnded = true;
          server.endInCall(how);
        };
      });
      expect(hasEnded || syncs > 1).toBe(true);
    }
  }
}

const BOTH_CHOICES =
  /To load the RDB file, move \S+appendonly\.aof\.\* away\. To load the AOF, move \S+dump\.rdb away/;

scenario(
  "a directory with only dump.rdb keeps its keys and gains an AOF, wherever the start is cut short",
  async (sim) => {
    let number = 0;
    await atEachSync(sim, async (arm) => {
      const server = await startWithKey(sim, { appendonly: "no" }, ++number);
      await shutDown(sim, server);
      arm(server.configure({}));
      server.start();
      await sim.sleep(100);
      sim.disk.beforeSync = () => {};
      expect(await restartAndGet(sim, server)).toBe("old");
      await server.must("SET", "key", "new");
      server.losePower();
      expect(await restartAndGet(sim, server)).toBe("new");
      server.kill();
    });
  },
);

for (const command of ["SAVE", "BGSAVE", "SHUTDOWN"])
  scenario(`the dump of ${command} never stops a start, wherever the save is cut short`, async (sim) => {
    let number = 0;
    await atEachSync(sim, async (arm) => {
      const server = await startWithKey(sim, {}, ++number);
      await server.must("SAVE");
      await sim.sleep(1100);
      await server.must("SET", "key", "new");
      arm(server);
      void server.connect().call(command);
      await sim.sleep(100);
      sim.disk.beforeSync = () => {};
      expect(await restartAndGet(sim, server)).toBe("new");
      expect(await restartAndGet(sim, server)).toBe("new");
      server.kill();
    });
  });

for (const [name, end] of [
  ["a shutdown", shutDown],
  ["a kill, which leaves the same dump", (_: Simulation, server: Server) => server.kill()],
] as const)
  scenario(
    `a backup that is copied back after ${name} stops the start, and both choices work`,
    async (sim) => {
      for (const [number, removed, value] of [
        [1, "dump.rdb", "new"],
        [2, "appendonlydir/", "old"],
      ] as const) {
        const server = await startWithKey(sim, {}, number);
        await server.must("SAVE");
        const backup = server.volume.read("dump.rdb")!;
        await server.must("SET", "key", "new");
        await server.must("BGREWRITEAOF");
        await sim.sleep(500);
        await end(sim, server);
        await sim.sleep(10);
        server.volume.write("dump.rdb", backup);
        await server.expectRefusal(BOTH_CHOICES);
        server.remove(removed);
        expect(await restartAndGet(sim, server)).toBe(value);
        expect(await restartAndGet(sim, server)).toBe(value);
      }
    },
  );

scenario("another server's dump stops the start of a server that has never saved", async (sim) => {
  const [server, other] = [await startWithKey(sim), await startWithKey(sim, {}, 2)];
  await shutDown(sim, other);
  server.kill();
  server.volume.write("dump.rdb", other.volume.read("dump.rdb")!);
  await server.expectRefusal(BOTH_CHOICES);
});

scenario("a copy of the whole directory starts, also without the record", async (sim) => {
  const server = await startWithKey(sim);
  await server.must("SAVE");
  await server.must("SET", "key", "new");
  for (const hasRecord of [true, false]) {
    server.kill();
    if (!hasRecord) server.remove(RECORD);
    await server.copyDirectory();
    expect(await restartAndGet(sim, server)).toBe("new");
  }
});

scenario(
  "a dump that was saved while the AOF was off loads, and stops the start of a copy whose base has the same second",
  async (sim) => {
    for (const isCopied of [false, true]) {
      const server = await startWithKey(sim, {}, isCopied ? 1 : 2);
      await server.must("CONFIG", "SET", "appendonly", "no");
      await server.must("SET", "key", "new");
      await shutDown(sim, server);
      if (isCopied) await server.copyDirectory().then(() => server.expectRefusal(BOTH_CHOICES));
      else expect(await restartAndGet(sim, server)).toBe("new");
    }
  },
);

scenario(
  "an unmarked dump, as from Redis, wins over an older AOF that no directive asks for",
  async (sim) => {
    const [server, other] = [await startWithKey(sim), await startWithKey(sim, { appendonly: "no" }, 2)];
    server.kill();
    server.remove(RECORD);
    await sim.sleep(2000);
    await other.must("SET", "key", "new");
    await shutDown(sim, other);
    server.volume.write("dump.rdb", other.volume.read("dump.rdb")!);
    expect(await restartAndGet(sim, server)).toBe("new");
    expect(await restartAndGet(sim, server)).toBe("new");
  },
);

scenario("a copied directory loads a later dump whose mark matches the AOF's size", async (sim) => {
  const server = await startWithKey(sim);
  await server.must("CONFIG", "SET", "appendonly", "no");
  await server.must("SET", "key", "new");
  await sim.sleep(2000);
  await shutDown(sim, server);
  await server.copyDirectory();
  expect(await restartAndGet(sim, server)).toBe("new");
});

// Redis 7.0.15 writes the same header as slotmesh, so the files do not show which product has saved the dump.
for (const preamble of ["yes", "no"])
  for (const delayMs of [0, 3000])
    scenario(
      `a copy ${delayMs} ms after a save needs a directive without the record, preamble ${preamble}`,
      async (sim) => {
        const choices = { yes: "new", no: "saved" };
        for (const [number, [appendonly, expected]] of Object.entries(choices).entries()) {
          const server = await startWithKey(sim, { "aof-use-rdb-preamble": preamble }, number + 1);
          await sim.sleep(2000);
          await server.must("SET", "key", "saved");
          await server.must("SAVE");
          await server.must("SET", "key", "new");
          server.kill();
          server.remove(RECORD);
          await sim.sleep(delayMs);
          await server.copyDirectory();
          await server.expectRefusal(/appendonly yes.*appendonly no/);
          server.configure({ appendonly });
          expect(await restartAndGet(sim, server)).toBe(expected);
        }
      },
    );

for (const directives of [{ appendonly: "no" }, { save: "" }] as Directives[])
  scenario(`${JSON.stringify(directives)} starts only if the dump has all writes of the AOF`, async (sim) => {
    const server = await startWithKey(sim);
    await server.must("SAVE");
    await server.must("SET", "key", "new");
    server.kill();
    await server.configure(directives).expectRefusal(/has writes that no RDB file has/);
    await shutDown(sim, await start(sim, server.configure({})));
    expect(await restartAndGet(sim, server.configure(directives))).toBe("new");
  });

scenario("an AOF that CONFIG SET has turned off does not stop the start of a cache", async (sim) => {
  const server = await startWithKey(sim);
  await server.must("CONFIG", "SET", "appendonly", "no", "save", "");
  expect(await restartAndGet(sim, server.configure({ save: "" }))).toBe(null);
});

scenario("a dump that was saved under another dbfilename does not stop the start", async (sim) => {
  const server = await startWithKey(sim, { "enable-protected-configs": "yes" });
  await server.must("SAVE");
  await server.must("CONFIG", "SET", "dbfilename", "other.rdb");
  await server.must("BGSAVE");
  await untilInfo(sim, server, "persistence", "rdb_bgsave_in_progress", "0");
  await server.must("SET", "key", "new");
  expect(await restartAndGet(sim, server)).toBe("new");
  expect(await restartAndGet(sim, server.configure({ dbfilename: "other.rdb" }))).toBe("new");
});

scenario("servers that differ only in dbfilename keep separate AOFs in one directory", async (sim) => {
  const server = await startWithKey(sim);
  const names = ["a.rdb", "b.rdb"];
  for (const dbfilename of names) {
    expect(await restartAndGet(sim, server.configure({ dbfilename }))).toBe(null);
    await server.must("SET", "key", dbfilename);
  }
  for (const dbfilename of names)
    expect(await restartAndGet(sim, server.configure({ dbfilename, appendonly: "yes" }))).toBe(dbfilename);
  expect(await restartAndGet(sim, server.configure({}))).toBe("old");
});
