// Atomic slot migration: what clients see during a migration, and which keys the nodes have afterwards.
import { expect, spyOn } from "bun:test";
import { FORMS } from "../../../support/clusters/cluster-data.ts";
import { tagsFor } from "../../../support/load/slots.ts";
import type { Plain } from "../../../support/resp.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { type Connection, PORT } from "../connection.ts";
import { beginAtomicMigration } from "../migrations.ts";
import type { Server } from "../server.ts";
import {
  CONFIG_SAVED_MS,
  killAndRestart,
  migrateSlot,
  newestMigration,
  scenario,
  shutDown,
  start,
  startCluster,
  untilMigrationEnds,
  whilePaused,
} from "../steps.ts";

const [TAG] = tagsFor([0]);
/** Returns the name of a key in slot 0. */
const key = (name: string): string => `{${TAG}}:${name}`;

interface Setup {
  readonly cluster: Cluster;
  /** The owner of slot 0. */
  readonly source: Server;
  readonly sourceReplica: Server;
  readonly target: Server;
}

async function setUp(sim: Simulation): Promise<Setup> {
  const directives = { "cluster-node-timeout": 5000, appendonly: "yes" };
  const cluster = await startCluster(sim, { masters: 2, replicas: 1, directives });
  const [source, sourceReplica, target] = cluster.servers as [Server, Server, Server];
  await target.must("SET", "a", "a key of the target");
  return { cluster, source, sourceReplica, target };
}

const sizes = async ({ source, target }: Setup): Promise<Plain[]> => [
  await source.call("DBSIZE"),
  await target.call("DBSIZE"),
];

/** Checks that every replica has the data of its master, and that no migration connection remains. */
async function expectSettled({ cluster }: Setup): Promise<void> {
  await cluster.untilHealthy();
  for (const shard of cluster.shards) {
    const master = shard.find((server) => server.isMaster)!;
    await cluster.sim.until(`the shard of ${master.name} has settled`, async () => {
      const digests = await Promise.all(shard.map((server) => server.must("DEBUG", "DIGEST")));
      return new Set(digests).size === 1 && (await master.must("CLIENT", "LIST", "TYPE", "master")) === "";
    });
  }
}

/** Writes more data to slot 0 than the connection to the target can buffer. */
async function writeLargeValues({ cluster: { sim }, source, target }: Setup): Promise<void> {
  sim.network.route(source.host, target.host).bufferBytes = 16_384;
  const value = sim.random.bytes(50_000);
  for (let i = 0; i < 40; i++) await source.must("SET", key(`large:${i}`), value);
}

/** Starts migrating slot 0, and runs `work` while the target is paused during the snapshot. */
async function duringSnapshot<T>(setup: Setup, work: () => Promise<T>): Promise<T> {
  const { cluster, source, target } = setup;
  await writeLargeValues(setup);
  expect(await beginAtomicMigration(source, target, 0)).toBe("OK");
  return whilePaused(target, async () => {
    await cluster.sim.sleep(100);
    expect(await newestMigration(source)).toMatchObject({ state: "snapshotting" });
    return work();
  });
}

/** Opens a connection that tracks a key, and checks the key's value. */
async function track(server: Server, name: string, value: Plain): Promise<Connection> {
  const reader = server.connect();
  const replies = await reader.pipeline([
    ["HELLO", 3],
    ["READONLY"],
    ["CLIENT", "TRACKING", "ON"],
    ["GET", name],
  ]);
  expect(replies.slice(1)).toEqual(["OK", "OK", value]);
  return reader;
}

scenario(
  "the source serves clients during the migration, then redirects blocked clients and open transactions",
  async (sim) => {
    const setup = await setUp(sim);
    const { source, target } = setup;
    const [watcher, changer] = [source.connect(), source.connect()];
    await source.must("SET", key("old"), 1);
    const { waited, reader } = await duringSnapshot(setup, async () => {
      const [popped, unserved] = ["jobs", "never"].map((name) =>
        source.connect().call("BLPOP", key(name), 0),
      );
      await changer.mustAll([["MULTI"], ["SET", key("new"), 2], ["INCR", key("old")], ["EXEC"]]);
      await changer.mustAll([
        ["RPUSH", key("jobs"), "a", "b"],
        ["SET", key("expires"), "", "EX", 1000],
      ]);
      await watcher.mustAll([["WATCH", key("old")], ["MULTI"], ["INCR", key("old")]]);
      await changer.mustAll([["MULTI"], ["INCR", key("old")]]);
      expect(await popped).toEqual([key("jobs"), "a"]);
      return { waited: unserved, reader: await track(source, key("old"), "2") };
    });
    expect(await untilMigrationEnds(sim, source)).toMatchObject({ state: "success" });
    const moved = `-MOVED 0 ${target.host}:${PORT}`;
    expect([await waited, await watcher.call("EXEC"), await changer.call("EXEC")]).toEqual([
      moved,
      moved,
      moved,
    ]);
    expect(await source.call("GET", key("old"))).toBe(moved);
    expect(await target.call("MGET", key("old"), key("new"))).toEqual(["2", "2"]);
    expect(await target.call("LRANGE", key("jobs"), 0, -1)).toEqual(["b"]);
    expect(await target.call("TTL", key("expires"))).toBeGreaterThan(900);
    await expectSettled(setup);
    expect(reader.pushes).toEqual([["invalidate", [key("old")]]]);
  },
);

scenario(
  "WATCH and tracking on a missing key are triggered when the key arrives with an imported slot",
  async (sim) => {
    const setup = await setUp(sim);
    const { cluster, source, sourceReplica, target } = setup;
    const name = key("made elsewhere");
    const clients = await Promise.all(
      [source, sourceReplica].map(async (server) => {
        const watcher = server.connect();
        expect(await watcher.pipeline([["READONLY"], ["WATCH", name]])).toEqual(["OK", "OK"]);
        return { watcher, reader: await track(server, name, null) };
      }),
    );
    await migrateSlot(sim, source, target, 0);
    await target.must("SET", name, 1);
    await cluster.untilHealthy();
    await migrateSlot(sim, target, source, 0);
    await expectSettled(setup);
    expect(await source.call("GET", name)).toBe("1");
    for (const { watcher, reader } of clients) {
      expect(await watcher.pipeline([["MULTI"], ["EXEC"]])).toEqual(["OK", null]);
      expect(reader.pushes).toEqual([["invalidate", [name]]]);
    }
  },
);

scenario("every key is visible on exactly one master as soon as the migration ends", async (sim) => {
  const setup = await setUp(sim);
  const { cluster, source, sourceReplica, target } = setup;
  await source.must("MSET", ...Array.from({ length: 2000 }, (_, i) => [key(String(i)), i]).flat());
  source.process!.readingMs = 0.2; // a slow CPU keeps the source deleting the keys during the checks
  await migrateSlot(sim, source, target, 0);
  expect(await sizes(setup)).toEqual([0, 2001]);
  expect(await source.call("KEYS", "*")).toEqual([]);
  await cluster.untilHealthy();
  expect(await sourceReplica.call("KEYS", "*")).toEqual([]);
  await migrateSlot(sim, target, source, 0);
  expect(await sizes(setup)).toEqual([2000, 1]);
  await expectSettled(setup);
});

scenario(
  "the source is idle while it waits for the target, and keeps all keys if the migration is cancelled",
  async (sim) => {
    const setup = await setUp(sim);
    const { source, target } = setup;
    await duringSnapshot(setup, async () => {
      const wakeUps = [spyOn(source.process!, "post"), spyOn(source.process!, "setImmediate")];
      await sim.sleep(1000);
      expect(wakeUps.flatMap((spy) => spy.mock.calls).length).toBeWithin(1, 150);
      await source.must("CLUSTER", "CANCELSLOTMIGRATIONS");
    });
    expect(await newestMigration(source)).toMatchObject({ state: "cancelled" });
    expect(await sizes(setup)).toEqual([40, 1]);
    await migrateSlot(sim, source, target, 0); // succeeds even if the target has not seen the cancellation yet
    await expectSettled(setup);
  },
);

scenario("MIGRATESLOTS fails if the migration is cancelled before the target accepts it", async (sim) => {
  const setup = await setUp(sim);
  const { source, target } = setup;
  await whilePaused(target, async () => {
    const begun = source.connect().call("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id);
    await sim.sleep(100);
    await source.must("CLUSTER", "CANCELSLOTMIGRATIONS");
    expect(await begun).toBe("-ERR the slot migration was cancelled");
  });
  await expectSettled(setup);
});

scenario("clients are redirected only with MOVED, and only after the migration", async (sim) => {
  const { source, target } = await setUp(sim);
  await source.must("SET", key("present"), 1);
  sim.network.route(target.host, source.host).extraDelayMs = 20;
  const client = source.connect();
  const replies = new Set<string>();
  const moved = `-MOVED 0 ${target.host}:${PORT}`;
  const migration = sim.spawn(migrateSlot(sim, source, target, 0));
  while (!replies.has(moved)) {
    // A key-by-key migration would reply ASK to the first request, and TRYAGAIN to the second.
    replies.add(String(await client.call("EXISTS", key("absent"))));
    replies.add(String(await client.call("EXISTS", key("absent"), key("present"))));
    await sim.sleep(1);
  }
  expect([...replies]).toEqual(["0", "1", moved]);
  await migration;
  expect(await target.call("GET", key("present"))).toBe("1");
});

scenario("FLUSHALL on the source fails the migration, and no key reappears", async (sim) => {
  const setup = await setUp(sim);
  const { source, target } = setup;
  await duringSnapshot(setup, () => source.must("FLUSHALL"));
  for (const server of [source, target])
    expect(await untilMigrationEnds(sim, server)).toMatchObject({ state: "failed" });
  expect(await sizes(setup)).toEqual([0, 1]);
  await expectSettled(setup);
});

scenario(
  "FLUSHALL on the target fails the migration, and FLUSHALL on the source then leaves no keys",
  async (sim) => {
    const setup = await setUp(sim);
    const { source, target } = setup;
    // The request runs when the target resumes.
    const { flushed } = await duringSnapshot(setup, async () => ({ flushed: target.call("FLUSHALL") }));
    expect(await flushed).toBe("OK");
    expect(await untilMigrationEnds(sim, source)).toMatchObject({
      state: "failed",
      message: expect.stringContaining("the target was flushed during the migration"),
    });
    await source.must("FLUSHALL");
    await expectSettled(setup);
    expect(await sizes(setup)).toEqual([0, 0]);
  },
);

/** Returns the digest and the expiry time of each key. */
async function contentsOf(server: Server): Promise<Plain[]> {
  const names = ((await server.must("KEYS", "*")) as string[]).toSorted();
  const requests = names.flatMap((name) => [
    ["ECHO", name],
    ["DEBUG", "DIGEST-VALUE", name],
    ["PEXPIRETIME", name],
  ]);
  const connection = server.connect();
  await connection.must("READONLY");
  return connection.pipeline(requests);
}

scenario(
  "CLUSTER MIGRATION IMPORT pulls slots to the target, and both nodes keep their data after a restart",
  async (sim) => {
    const setup = await setUp(sim);
    const { source, target } = setup;
    await sim.sleep(CONFIG_SAVED_MS);
    await source.must("SET", "b", "a key that stays");
    const staying = await contentsOf(source);
    for (const [i, [name, command]] of FORMS.entries()) {
      await source.must(...command(key(name)));
      if (i % 3 === 0) await source.must("EXPIRE", key(name), 3600);
    }
    const expected = [...(await contentsOf(target)), ...(await contentsOf(source)).slice(staying.length)];
    const name = await target.must("CLUSTER", "MIGRATION", "IMPORT", 0, 59);
    expect(await untilMigrationEnds(sim, target)).toMatchObject({
      name,
      state: "success",
      operation: "IMPORT",
    });
    expect(await contentsOf(target)).toEqual(expected);
    await untilMigrationEnds(sim, source);
    await killAndRestart(sim, source);
    await shutDown(sim, target);
    await start(sim, target);
    await expectSettled(setup);
    expect([await contentsOf(source), await contentsOf(target)]).toEqual([staying, expected]);
  },
);

scenario("a user without key permissions migrates a slot and back", async (sim) => {
  const { source, target } = await setUp(sim);
  await source.must("SET", key("a"), "v");
  await source.must("ACL", "SETUSER", "operator", "on", ">pw", "+cluster");
  const operator = source.connect();
  const migrate = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id];
  expect(await operator.pipeline([["AUTH", "operator", "pw"], migrate])).toEqual(["OK", "OK"]);
  expect((await untilMigrationEnds(sim, source)).state).toBe("success");
  expect(await target.call("GET", key("a"))).toBe("v");
  await sim.until("the source accepts the import", async () => {
    const [reply] = await operator.pipeline([["CLUSTER", "MIGRATION", "IMPORT", 0, 0]]);
    return /^[\da-f]{40}$/.test(String(reply));
  });
  await sim.until("the key has returned", async () => (await source.call("GET", key("a"))) === "v");
  expect((await operator.pipeline([["GET", key("a")]]))[0]).toStartWith("-NOPERM");
});
