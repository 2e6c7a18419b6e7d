// Tests atomic slot migration (CLUSTER MIGRATESLOTS) between real nodes. The tests check what clients see
// during a migration, and which keys the nodes have afterwards. Most tests share one cluster, whose nodes
// have the AOF enabled.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { changes, fill, type ClusterContents, readContents } from "../support/cluster-data.ts";
import { ClusterLoad } from "../support/cluster-load.ts";
import {
  createWithCli,
  info,
  type NodeLine,
  nodesOf,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { slotOf, tagsFor } from "../support/load/slots.ts";
import { freePorts } from "../support/ports.ts";
import { redisCli, type Server, startSlotmesh, startRedis } from "../support/servers.ts";
import {
  isInProgress,
  migrateSlots,
  ownsSlot,
  slotMigrations,
  untilMigrationEnds,
} from "../support/atomic-migration.ts";

const scope = fileScope();
const FLAGS = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": 5000,
  "repl-diskless-sync-delay": 0,
  appendonly: "yes",
};
const LIMIT_MS = 20_000;
const FIRST_SLOTS = Array.from({ length: 60 }, (_, i) => i);
/** A hash tag of slot 0, for the tests that migrate a single slot. */
const [TAG = ""] = tagsFor([0]);

const servers = new Map<number, Server>();

beforeAll(async () => {
  const ports = await freePorts(6);
  const started = await Promise.all(ports.map((port) => startSlotmesh(scope, FLAGS, { port })));
  for (const server of started) servers.set(server.port, server);
  await createWithCli(started, 1);
  await untilHealthy();
}, 60_000);

async function untilHealthy(): Promise<readonly NodeLine[]> {
  const ports = [...servers.keys()];
  const nodes = await untilAgreed(ports);
  await untilOk(ports);
  await untilReplicating(nodes.filter((node) => !isMaster(node)).map(({ port }) => port));
  return nodes;
}

const isMaster = (node: NodeLine): boolean => node.flags.includes("master");

interface Endpoints {
  readonly source: NodeLine;
  readonly target: NodeLine;
  readonly atSource: Client;
  readonly atTarget: Client;
}

/** Returns the owner of slot 0 as the source and another master as the target, with a client for each. */
async function endpoints(): Promise<Endpoints> {
  const masters = (await untilHealthy()).filter(isMaster);
  const source = masters.find((node) => ownsSlot(node, 0))!;
  const target = masters.find((node) => node !== source)!;
  const atSource = await servers.get(source.port)!.connect();
  return { source, target, atSource, atTarget: await servers.get(target.port)!.connect() };
}

async function contentsOfMasters(): Promise<ClusterContents> {
  return readContents((await untilHealthy()).filter(isMaster).map(({ port }) => port));
}

/** Waits until every replica has the same DEBUG DIGEST as its master. */
async function untilReplicasMatch(): Promise<void> {
  const nodes = await untilHealthy();
  const isSame = async (): Promise<boolean> => {
    const digests = new Map<string, unknown>();
    for (const { id, port } of nodes)
      digests.set(id, await (await servers.get(port)!.connect()).ask("DEBUG", "DIGEST"));
    return nodes.every((node) => isMaster(node) || digests.get(node.id) === digests.get(node.master));
  };
  await eventually(isSame, LIMIT_MS, "every replica has the same data as its master");
}

/** Writes 18 MB to slot 0, which is more than the socket buffers can take. */
async function writeLargeValues(client: Client): Promise<void> {
  const value = (): Uint8Array => crypto.getRandomValues(new Uint8Array(50_000));
  const replies = await client.pipeline(
    Array.from({ length: 360 }, (_, i) => ["SET", `{${TAG}}:much:${i}`, value()]),
  );
  expect(replies.every(({ raw }) => raw.toString() === "+OK\r\n")).toBe(true);
}

/** Starts migrating slot 0, pauses the target during the snapshot, runs `work`, and resumes the target. */
async function duringSnapshot(
  { source, target, atSource }: Endpoints,
  work: () => Promise<void>,
): Promise<void> {
  await writeLargeValues(atSource);
  const { child } = servers.get(target.port)!;
  const isSnapshotting = async (): Promise<boolean> => {
    await atSource.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id);
    child.kill("SIGSTOP");
    if ((await slotMigrations(atSource))[0]!["state"] === "snapshotting") return true;
    // On a busy machine, the target may be paused too early or too late. Move the slot back if needed, and
    // retry.
    child.kill("SIGCONT");
    const { state } = await untilMigrationEnds(atSource);
    if (state === "success") await migrateSlots({ port: target.port, slots: ["0"] }, [0], source.id);
    return false;
  };
  try {
    await eventually(isSnapshotting, LIMIT_MS, "the target is paused during the snapshot");
    await work();
  } finally {
    child.kill("SIGCONT");
  }
}

/** Waits until the node uses less than 20 ms of CPU time in 300 ms. */
async function untilIdle({ port }: NodeLine): Promise<void> {
  const usedMs = async (): Promise<number> => {
    const { used_cpu_user, used_cpu_sys } = await info(port, "cpu");
    return (Number(used_cpu_user) + Number(used_cpu_sys)) * 1000;
  };
  const isIdle = async (): Promise<boolean> => {
    const before = await usedMs();
    await Bun.sleep(300);
    return (await usedMs()) - before < 20;
  };
  await eventually(isIdle, 2500, "the node is idle");
}

test("clients under load see at most one MOVED per migrated slot, and no errors, ASK or TRYAGAIN", async () => {
  const [clients, moves, requests] = [6, 3, 500];
  const load = new ClusterLoad({
    ports: [...servers.keys()],
    clients,
    keysPerClient: 128,
    slots: FIRST_SLOTS,
  });
  scope.defer(() => load.close());
  await load.start();
  const untilLoadProgresses = async (): Promise<void> => {
    const before = load.report.requests;
    await eventually(() => load.report.requests > before + requests, LIMIT_MS, "the load makes progress");
  };
  await untilLoadProgresses();
  load.resetCounters();
  for (let i = 0; i < moves; i++) {
    const { source, target } = await endpoints();
    await migrateSlots(source, FIRST_SLOTS, target.id);
    await untilLoadProgresses();
  }
  const report = await load.stop();
  const clean = { errors: 0, errorTexts: {}, lost: 0, stale: 0, wrong: 0, findings: [] };
  expect(report).toMatchObject({ ...clean, asked: 0, tryAgain: 0 });
  expect(report.moved).toBeGreaterThan(0);
  expect(report.moved).toBeLessThanOrEqual(moves * clients * FIRST_SLOTS.length);
  await untilReplicasMatch();
});

test("values of every type are migrated unchanged, with their expiry times", async () => {
  const { source, target, atSource, atTarget } = await endpoints();
  await fill(source.port, 30);
  const before = await contentsOfMasters();
  await atSource.ok("SET", `{${TAG}}:brief`, "", "PX", 1);
  await atSource.ok("SET", `{${TAG}}:soon`, "", "PX", 2000);
  const all = Array.from({ length: 16384 }, (_, slot) => slot);
  const moved = [...before.digests.keys()].filter((key) => ownsSlot(source, slotOf(key)));
  expect(moved.length).toBeGreaterThan(50);
  await migrateSlots(source, all, target.id);
  const gone = async (): Promise<boolean> =>
    (await atTarget.ask("EXISTS", `{${TAG}}:brief`, `{${TAG}}:soon`)) === 0;
  await eventually(gone, LIMIT_MS, "the short-lived keys have expired");
  const after = await contentsOfMasters();
  expect(changes(before, after)).toEqual([]);
  expect(after.expiries).toEqual(before.expiries);
  await untilReplicasMatch();
});

test("the source serves clients during the migration, then redirects blocked clients and open transactions", async () => {
  const both = await endpoints();
  const { source, target, atSource, atTarget } = both;
  const open = (): Promise<Client> => servers.get(source.port)!.connect();
  const [popper, waiter, watcher, changer, reader] = await Promise.all([
    open(),
    open(),
    open(),
    open(),
    open(),
  ]);
  const key = (name: string): string => `{${TAG}}:${name}`;
  const moved = `-MOVED 0 127.0.0.1:${target.port}`;
  await atSource.ok("SET", key("old"), 1);
  let popped: Promise<unknown> = Promise.resolve();
  let waited: Promise<unknown> = Promise.resolve();
  await duringSnapshot(both, async () => {
    popped = popper.ask("BLPOP", key("jobs"), 0);
    waited = waiter.ask("BLPOP", key("never"), 0);
    await atSource.pipeline([["MULTI"], ["SET", key("new"), 2], ["INCR", key("old")], ["EXEC"]]);
    await atSource.pipeline([
      ["RPUSH", key("jobs"), "a", "b"],
      ["SET", key("expires"), "", "EX", 1000],
    ]);
    await watcher.pipeline([["WATCH", key("old")], ["MULTI"], ["INCR", key("old")]]);
    await changer.pipeline([["MULTI"], ["INCR", key("old")]]);
    await reader.reply("HELLO", 3);
    await reader.ok("CLIENT", "TRACKING", "ON");
    expect(await reader.ask("GET", key("old"))).toBe("2");
    expect(await popped).toEqual([key("jobs"), "a"]);
  });
  expect(await untilMigrationEnds(atSource)).toMatchObject({ state: "success" });
  expect(await waited).toBe(moved);
  expect(await watcher.ask("EXEC")).toBe(moved);
  expect(await changer.ask("EXEC")).toBe(moved);
  expect((await reader.read()).raw.toString()).toContain(
    `invalidate\r\n*1\r\n$${key("old").length}\r\n${key("old")}`,
  );
  expect(await atSource.ask("GET", key("old"))).toBe(moved);
  expect(await atTarget.ask("MGET", key("old"), key("new"))).toEqual(["2", "2"]);
  expect(await atTarget.ask("LRANGE", key("jobs"), 0, -1)).toEqual(["b"]);
  expect(Number(await atTarget.ask("TTL", key("expires")))).toBeGreaterThan(900);
  await untilReplicasMatch();
});

test("WATCH and tracking on a missing key are triggered when the key arrives with an imported slot", async () => {
  const { source, target, atSource, atTarget } = await endpoints();
  const key = `{${TAG}}:made elsewhere`;
  const replica = (await untilHealthy()).find(({ master }) => master === source.id)!;
  const asked = [source, replica].map(async ({ port }) => {
    const server = servers.get(port)!;
    const [watcher, reader] = [await server.connect(), await server.connect({ protocol: 3 })];
    for (const client of [watcher, reader]) await client.ok("READONLY");
    await watcher.ok("WATCH", key);
    await reader.ok("CLIENT", "TRACKING", "ON");
    expect(await reader.ask("GET", key)).toBe(null);
    return { watcher, reader };
  });
  const clients = await Promise.all(asked);
  await migrateSlots(source, [0], target.id);
  await atTarget.ok("SET", key, 1);
  await migrateSlots((await endpoints()).source, [0], source.id);
  await untilReplicasMatch();
  expect(await atSource.ask("GET", key)).toBe("1");
  for (const { watcher, reader } of clients) {
    await watcher.ok("MULTI");
    expect(await watcher.ask("EXEC")).toBe(null);
    expect((await reader.read()).raw.toString()).toContain(`invalidate\r\n*1\r\n$${key.length}\r\n${key}`);
  }
});

test("every key is visible on exactly one master as soon as the migration ends", async () => {
  const { source, target, atSource, atTarget } = await endpoints();
  const keys = Array.from({ length: 5000 }, (_, i) => ["SET", `{${TAG}}:one:${i}`, i]);
  await atSource.pipeline(keys);
  const sizes = async (): Promise<number> =>
    Number(await atSource.ask("DBSIZE")) + Number(await atTarget.ask("DBSIZE"));
  const before = await sizes();
  await atSource.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id);
  // Poll without pausing, so that the checks run while the source is still deleting the keys incrementally.
  for (let isMoving = true; isMoving;) isMoving = isInProgress((await slotMigrations(atSource))[0]!);
  expect(await sizes()).toBe(before);
  expect(await atSource.ask("KEYS", `{${TAG}}*`)).toEqual([]);
  const replica = (await untilHealthy()).find(({ master }) => master === source.id)!;
  const atReplica = await servers.get(replica.port)!.connect();
  expect(await atReplica.ask("KEYS", `{${TAG}}*`)).toEqual([]);
  await migrateSlots((await endpoints()).source, [0], source.id);
  expect(await sizes()).toBe(before);
  await untilReplicasMatch();
});

test("the source is idle while it waits for the target, and keeps all keys if the migration is cancelled", async () => {
  const both = await endpoints();
  const { atSource, atTarget } = both;
  const sizes = async (): Promise<unknown> => [await atSource.ask("DBSIZE"), await atTarget.ask("DBSIZE")];
  await writeLargeValues(atSource);
  const before = await sizes();
  await duringSnapshot(both, async () => {
    await untilIdle(both.source);
    await atSource.ok("CLUSTER", "CANCELSLOTMIGRATIONS");
  });
  expect((await slotMigrations(atSource))[0]).toMatchObject({ state: "cancelled" });
  expect(await sizes()).toEqual(before);
  await migrateSlots(both.source, [0], both.target.id); // succeeds even if the target has not seen the cancellation yet
  await untilReplicasMatch();
});

test("MIGRATESLOTS replies with an error if the migration is cancelled before the target accepts it", async () => {
  const { source, target, atSource } = await endpoints();
  const { child } = servers.get(target.port)!;
  child.kill("SIGSTOP");
  try {
    const begun = atSource.reply("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id);
    const other = await servers.get(source.port)!.connect();
    const isCancelled = async (): Promise<boolean> =>
      (await other.text("CLUSTER", "CANCELSLOTMIGRATIONS")) === "OK";
    await eventually(isCancelled, LIMIT_MS, "the migration has started and is cancelled");
    expect((await begun).raw.toString()).toBe("-ERR the slot migration was cancelled\r\n");
  } finally {
    child.kill("SIGCONT");
  }
});

test("FLUSHALL on the source fails the migration, and no key reappears", async () => {
  const both = await endpoints();
  const { atSource, atTarget } = both;
  const before = await atTarget.ask("DBSIZE");
  await duringSnapshot(both, () => atSource.ok("FLUSHALL"));
  expect(await untilMigrationEnds(atSource)).toMatchObject({ state: "failed" });
  expect(await untilMigrationEnds(atTarget)).toMatchObject({ state: "failed" });
  expect([await atSource.ask("DBSIZE"), await atTarget.ask("DBSIZE")]).toEqual([0, before]);
  await untilReplicasMatch();
});

test("FLUSHALL on the target fails the migration, and FLUSHALL on the source then leaves no keys", async () => {
  const both = await endpoints();
  const { atSource, atTarget } = both;
  let flushed: Promise<void> | undefined;
  await duringSnapshot(both, async () => {
    flushed = atTarget.ok("FLUSHALL"); // runs when the target resumes
  });
  await flushed;
  expect(await untilMigrationEnds(atSource)).toMatchObject({
    state: "failed",
    message: expect.stringContaining("the target was flushed during the migration"),
  });
  await atSource.ok("FLUSHALL");
  await untilReplicasMatch();
  expect([await atSource.ask("DBSIZE"), await atTarget.ask("DBSIZE")]).toEqual([0, 0]);
});

test("no migration connection remains in CLIENT LIST", async () => {
  for (const { port } of (await untilHealthy()).filter(isMaster)) {
    const client = await servers.get(port)!.connect();
    await eventually(
      async () => (await client.text("CLIENT", "LIST", "TYPE", "master")) === "",
      LIMIT_MS,
      "all migration connections are closed",
    );
  }
});

test("CLUSTER MIGRATION IMPORT pulls slots to the target, and both nodes keep their data after a restart", async () => {
  const { source, target, atSource, atTarget } = await endpoints();
  await fill(source.port, 10);
  await atSource.ok("SET", `{${TAG}}:fetched`, 1);
  const before = await contentsOfMasters();
  const id = await atTarget.text("CLUSTER", "MIGRATION", "IMPORT", 0, 59);
  expect(await untilMigrationEnds(atTarget)).toMatchObject({
    name: id,
    state: "success",
    operation: "IMPORT",
  });
  expect(await atTarget.ask("GET", `{${TAG}}:fetched`)).toBe("1");
  for (const { port } of [source, target]) {
    const { dir } = servers.get(port)!;
    await servers.get(port)!.stop(port === source.port ? "SIGKILL" : "SIGTERM");
    servers.set(port, await startSlotmesh(scope, FLAGS, { port, dir }));
  }
  expect(changes(before, await contentsOfMasters())).toEqual([]);
  await untilReplicasMatch();
});

test("atomic migration to or from a redis-server is refused, but redis-cli migrates slots key by key", async () => {
  const { source, atSource } = await endpoints();
  const redis = await startRedis(scope, { "cluster-enabled": "yes" });
  await redisCli(["--cluster", "add-node", redis.address, `127.0.0.1:${source.port}`]);
  servers.set(redis.port, redis);
  const target = (await untilHealthy()).find(({ port }) => port === redis.port)!;
  const before = await contentsOfMasters();
  const refusal = await atSource.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 0, 0, "NODE", target.id);
  expect(refusal).toContain(
    "-ERR Target node does not support atomic slot migration and cannot import the slots",
  );
  expect((await nodesOf(source.port)).find(({ id }) => id === source.id)!.slots).toEqual(source.slots);
  const flags = { from: source.id, to: target.id, slots: 5 };
  await redisCli([
    "--cluster",
    "reshard",
    `127.0.0.1:${source.port}`,
    "--cluster-yes",
    ...Object.entries(flags).flatMap(([flag, value]) => [`--cluster-${flag}`, value]),
  ]);
  expect((await untilHealthy()).find(({ id }) => id === target.id)!.slots).toEqual(["0-4"]);
  expect(await atSource.ask("CLUSTER", "MIGRATION", "IMPORT", 0, 4)).toContain(
    "-ERR Source node does not support atomic slot migration and cannot export the slots",
  );
  expect(changes(before, await contentsOfMasters())).toEqual([]);
});

test("slotmesh nodes migrate slots atomically although a majority needs redis-server masters, which vote only for replicas", async () => {
  const flags = { "cluster-enabled": "yes" };
  const ours = await Promise.all([startSlotmesh(scope, flags), startSlotmesh(scope, flags)]);
  const theirs = await Promise.all([startRedis(scope, flags), startRedis(scope, flags)]);
  const all = [...ours, ...theirs];
  await createWithCli(all, 0);
  const ports = all.map(({ port }) => port);
  await untilAgreed(ports);
  await untilOk(ports);
  const nodes = await nodesOf(ports[0]!);
  const [source, target] = ports.map((port) => nodes.find((node) => node.port === port)!);
  await migrateSlots(source!, [0], target!.id);
  for (const node of await untilAgreed(ports)) expect(ownsSlot(node, 0)).toBe(node.port === target!.port);
});
