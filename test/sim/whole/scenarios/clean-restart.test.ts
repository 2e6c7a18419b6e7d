// A standalone node with an AOF resumes replication after a clean restart, unless its position is in doubt.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import {
  GATE,
  killAndRestart,
  scenario,
  shutDown,
  start,
  startLongScript,
  startStandalone,
  untilCaughtUp,
  untilInfo,
} from "../steps.ts";

const AOF = { appendonly: "yes", appendfsync: "everysec" };
const INCREMENT = "appendonlydir/appendonly.aof.2.incr.aof";
const POSITION = "appendonlydir/appendonly.aof.position";

class Pair {
  private constructor(
    readonly sim: Simulation,
    readonly master: Server,
    readonly replica: Server,
  ) {}

  static async start(sim: Simulation, directives?: Directives): Promise<Pair> {
    const master = await startStandalone(sim, 1, { ...AOF, ...directives });
    const replicaof = `${master.host} ${PORT}`;
    const pair = new Pair(sim, master, await startStandalone(sim, 2, { ...AOF, ...directives, replicaof }));
    await pair.untilSynced();
    await master.must("SELECT", 3);
    await master.must("SET", "word", "original");
    await pair.write();
    await master.must("CONFIG", "RESETSTAT");
    return pair;
  }

  /** Makes a write that must not be applied twice, and waits for the replica if that is running. */
  async write(): Promise<void> {
    await this.master.must("RPUSH", "list", this.sim.nowMs);
    if (this.replica.isRunning) await this.untilSynced();
  }

  async untilSynced(): Promise<void> {
    await untilInfo(this.sim, this.replica, "replication", "master_link_status", "up");
    await untilCaughtUp(this.sim, this.replica, this.master);
  }

  /** Starts the stopped nodes. Expects equal data after one more sync of the given kind. */
  async expectSync(kind: "partial" | "full"): Promise<void> {
    const { master, replica, sim } = this;
    await start(sim, master);
    await master.must("RPUSH", "list", "before the sync");
    await start(sim, replica);
    await this.write();
    expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.must("DEBUG", "DIGEST"));
    expect(await master.info("stats")).toMatchObject({
      sync_full: kind === "full" ? "1" : "0",
      sync_partial_ok: kind === "full" ? "0" : "1",
    });
    await master.must("CONFIG", "RESETSTAT");
  }
}

function pairScenario(name: string, body: (pair: Pair) => Promise<void>, directives?: Directives): void {
  scenario(name, async (sim) => body(await Pair.start(sim, directives)));
}

for (const appendfsync of ["always", "everysec", "no"])
  pairScenario(
    `appendfsync ${appendfsync}: a replica and then its master restart and continue in the selected database`,
    async (pair) => {
      for (const server of [pair.replica, pair.replica, pair.master]) {
        await shutDown(pair.sim, server);
        await pair.expectSync("partial");
      }
    },
    { appendfsync },
  );

pairScenario("every form of SHUTDOWN saves the position, also after an aborted one", async (pair) => {
  const { master, replica, sim } = pair;
  for (const option of ["NOW", "FORCE", "NOSAVE", "SAVE"]) {
    void replica.connect().call("SHUTDOWN", option);
    await sim.until("the replica has exited", () => !replica.isRunning);
    await pair.expectSync("partial");
  }
  replica.process!.isPaused = true;
  await master.must("INCR", "counter");
  const aborted = master.connect().call("SHUTDOWN");
  await sim.until("the master waits", () => master.node!.shutdown.isInProgress);
  await master.must("SHUTDOWN", "ABORT");
  expect(await aborted).toStartWith("-ERR");
  expect(master.volume.read(POSITION)).toBeUndefined();
  replica.process!.isPaused = false;
  await shutDown(sim, master);
  await pair.expectSync("partial");
});

pairScenario(
  "a replica that was down during two restarts of its master gets the saved backlog",
  async (pair) => {
    const { master, replica, sim } = pair;
    await shutDown(sim, replica);
    for (let restarts = 0; restarts < 2; restarts++) {
      await pair.write();
      await shutDown(sim, master);
      await start(sim, master);
    }
    await pair.expectSync("partial");
  },
);

pairScenario("keys that expire while the master is down are deleted on the replica", async (pair) => {
  const { master, replica, sim } = pair;
  await master.must("SET", "short", 1, "PX", 3000);
  await master.must("HSETEX", "hash", "PX", 3000, "FIELDS", 1, "field", 1);
  await shutDown(sim, master);
  await sim.sleep(4000);
  await pair.expectSync("partial");
  await sim.until("the keys are deleted", () => replica.node!.keys.databases.size(3) === 2);
});

pairScenario("a shutdown during a rewrite keeps the position", async (pair) => {
  await pair.replica.must("CONFIG", "SET", "rdb-key-save-delay", 100_000_000);
  await pair.replica.must("BGREWRITEAOF");
  await pair.write();
  expect(pair.replica.node!.aof.isRewriting).toBe(true);
  await shutDown(pair.sim, pair.replica);
  await pair.expectSync("partial");
});

pairScenario("a half-received transaction is requested again from its start", async (pair) => {
  const { master, replica, sim } = pair;
  Object.assign(sim.network.route(master.host, replica.host), { bufferBytes: 64, extraDelayMs: 5 });
  const pushes = Array.from({ length: 50 }, (_, i) => ["RPUSH", "list", i]);
  expect((await master.connect().pipeline([["MULTI"], ...pushes, ["EXEC"]])).at(-1)).toHaveLength(50);
  const isInside = (): boolean => [...replica.node!.clients.all()].some(({ transaction }) => transaction);
  await sim.until("the replica is inside the transaction", isInside, 1000, 1);
  replica.shutDownNow();
  await pair.expectSync("partial");
});

pairScenario(
  "the missed part of the backlog does not count towards the output buffer limit",
  async (pair) => {
    const { master, replica, sim } = pair;
    await shutDown(sim, replica);
    for (let i = 0; i < 40; i++) await master.must("SET", i, "x".repeat(100_000));
    await master.must("CONFIG", "SET", "client-output-buffer-limit", "replica 2mb 0 0");
    Object.assign(sim.network.route(master.host, replica.host), { bufferBytes: 65_536, extraDelayMs: 50 });
    await pair.expectSync("partial");
  },
  { "repl-backlog-size": "8mb" },
);

pairScenario("the position is used once: a crash after the restart causes a full sync", async (pair) => {
  const { replica, sim } = pair;
  await shutDown(sim, replica);
  const saved = replica.volume.read(POSITION)!;
  await pair.expectSync("partial");
  expect(replica.volume.read(POSITION)).toBeUndefined();
  await killAndRestart(sim, replica);
  await pair.expectSync("full");
  replica.kill();
  replica.volume.write(POSITION, saved);
  await pair.expectSync("full");
});

const EDITS: Record<string, [path: string, edit: (text: string) => string]> = {
  "a truncated AOF": [INCREMENT, (text) => text.slice(0, -3)],
  "an AOF that was appended to": [
    INCREMENT,
    (text) => `${text}*3\r\n$5\r\nRPUSH\r\n$4\r\nlist\r\n$1\r\nx\r\n`,
  ],
  "an AOF that was edited in place": [
    INCREMENT,
    (text) => text.replace("original", "modified").replaceAll(/(?<=#CRC:).{8}/g, "--------"),
  ],
  "a damaged position": [POSITION, (text) => text.replace('"database":3', '"database":4')],
  "an empty position file": [POSITION, () => ""],
};

for (const [what, [path, edit]] of Object.entries(EDITS))
  pairScenario(`${what} causes a full sync`, async (pair) => {
    const { replica, sim } = pair;
    await shutDown(sim, replica);
    await sim.sleep(10);
    const text = replica.volume.read(path)!.toString("latin1");
    expect(edit(text)).not.toBe(text);
    replica.volume.write(path, Buffer.from(edit(text), "latin1"));
    await pair.expectSync("full");
  });

pairScenario("a failed final fsync saves no position", async (pair) => {
  const { replica } = pair;
  replica.volume.failsFsync = true;
  await pair.write();
  replica.shutDownNow();
  replica.volume.failsFsync = false;
  await pair.expectSync("full");
});

pairScenario(
  "a writable replica needs a full sync only after it has been written to",
  async (pair) => {
    const { replica, sim } = pair;
    await shutDown(sim, replica);
    await pair.expectSync("partial");
    await replica.must("SELECT", 3);
    await replica.must("RPUSH", "list", "local");
    await shutDown(sim, replica);
    await pair.expectSync("full");
  },
  { "replica-read-only": "no" },
);

pairScenario("writes that missed the master's AOF cause a full sync", async (pair) => {
  const { master, sim } = pair;
  await master.must("EVAL", "redis.set_repl(redis.REPL_REPLICA) redis.call('rpush', 'list', 'x')", 0);
  await shutDown(sim, master);
  await pair.expectSync("full");
  await master.must("DEBUG", "POPULATE", 10);
  await shutDown(sim, master);
  await pair.expectSync("full");
});

scenario("a shutdown before the start has loaded anything keeps the data", async (sim) => {
  const server = await startStandalone(sim, 1, { appendonly: "yes", save: "3600 1" });
  await server.must("SET", "key", "kept");
  server.shutDownNow();
  server.start().shutDownNow();
  await start(sim, server);
  expect(await server.call("GET", "key")).toBe("kept");
});

scenario("a solo cluster node that has served a full sync expires keys after a restart", async (sim) => {
  const solo = await startStandalone(sim, 1, { ...AOF, "cluster-enabled": "yes" });
  await solo.must("SET", "short", 1, "PX", 60_000);
  const replica = await startStandalone(sim, 2, { replicaof: `${solo.host} ${PORT}` });
  await untilInfo(sim, replica, "replication", "master_link_status", "up");
  replica.kill();
  await shutDown(sim, solo);
  await sim.sleep(60_000);
  await start(sim, solo);
  await untilInfo(sim, solo, "stats", "expired_keys", "1");
});

pairScenario("a shutdown during a script saves no position", async (pair) => {
  await startLongScript(pair.sim, pair.master, `redis.call('set', 'partial', 1) ${GATE}`);
  pair.master.shutDownNow();
  await pair.expectSync("full");
});

pairScenario("an AOF that was turned off has no position until it is turned on again", async (pair) => {
  const { replica, sim } = pair;
  await replica.must("CONFIG", "SET", "appendonly", "no");
  await pair.write();
  await shutDown(sim, replica);
  await pair.expectSync("full");
  await replica.must("CONFIG", "SET", "appendonly", "no");
  await pair.write();
  await replica.must("CONFIG", "SET", "rdb-key-save-delay", 100_000_000, "appendonly", "yes");
  await pair.write();
  await shutDown(sim, replica);
  await pair.expectSync("partial");
});

pairScenario("a shutdown during a full sync does not adopt the master's new position", async (pair) => {
  const { master, replica, sim } = pair;
  Object.assign(sim.network.route(master.host, replica.host), { bufferBytes: 64, extraDelayMs: 20 });
  await master.must("SADD", "set", ...Array.from({ length: 500 }, (_, i) => i));
  await master.must("DEBUG", "CHANGE-REPL-ID");
  await master.must("CLIENT", "KILL", "TYPE", "replica");
  await master.must("RPUSH", "list", "missed");
  await untilInfo(sim, replica, "replication", "master_sync_in_progress", "1");
  replica.shutDownNow();
  await master.must("CONFIG", "RESETSTAT");
  await pair.expectSync("full");
});

for (const [isWritten, kind] of [
  [false, "partial"],
  [true, "full"],
] as const)
  pairScenario(
    `a replica that restarts as a master and ${isWritten ? "writes" : "is idle"}: ${kind} sync`,
    async (pair) => {
      const { master, replica, sim } = pair;
      await shutDown(sim, replica);
      replica.directives = { "cluster-enabled": "no", save: "", ...AOF };
      await start(sim, replica);
      if (isWritten) await replica.must("SET", "own", 1);
      await master.must("RPUSH", "list", "x".repeat(100));
      await replica.must("REPLICAOF", master.host, PORT);
      await pair.expectSync(kind);
    },
  );
