// Tests atomic slot migration (CLUSTER MIGRATESLOTS) between real nodes. The tests check what clients see
// during a migration, and which keys the nodes have afterwards. Most tests share one cluster, whose nodes
// have the AOF enabled.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { changes, fill, type ClusterContents, readContents } from "../../support/clusters/cluster-data.ts";
import { ClusterLoad } from "../../support/clusters/cluster-load.ts";
import {
  createWithCli,
  type NodeLine,
  nodesOf,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { slotOf, tagsFor } from "../../support/load/slots.ts";
import { freePorts } from "../../support/ports.ts";
import { repetitions } from "../../support/repetitions.ts";
import { redisCli, type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";
import { migrateSlots, ownsSlot } from "../../support/migration/atomic-migration.ts";

const scope = fileScope();
const FLAGS = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": 5000,
  "repl-diskless-sync-delay": 0,
  appendonly: "yes",
};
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
});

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
  await eventually(isSame, "every replica has the same data as its master");
}

test("clients under load see at most one MOVED per migrated slot, and no errors, ASK or TRYAGAIN", async () => {
  const [clients, moves, requests] = [repetitions(3, 6), repetitions(2, 3), repetitions(200, 500)];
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
    await eventually(() => load.report.requests > before + requests, "the load makes progress");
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
  await fill(source.port, repetitions(8, 30));
  const before = await contentsOfMasters();
  await atSource.ok("SET", `{${TAG}}:brief`, "", "PX", 1);
  await atSource.ok("SET", `{${TAG}}:soon`, "", "PX", 2000);
  const all = Array.from({ length: 16384 }, (_, slot) => slot);
  const moved = [...before.digests.keys()].filter((key) => ownsSlot(source, slotOf(key)));
  expect(moved.length).toBeGreaterThan(repetitions(13, 50));
  await migrateSlots(source, all, target.id);
  const gone = async (): Promise<boolean> =>
    (await atTarget.ask("EXISTS", `{${TAG}}:brief`, `{${TAG}}:soon`)) === 0;
  await eventually(gone, "the short-lived keys have expired");
  const after = await contentsOfMasters();
  expect(changes(before, after)).toEqual([]);
  expect(after.expiries).toEqual(before.expiries);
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
    await eventually(isCancelled, "the migration has started and is cancelled");
    expect((await begun).raw.toString()).toBe("-ERR the slot migration was cancelled\r\n");
  } finally {
    child.kill("SIGCONT");
  }
});

test("no migration connection remains in CLIENT LIST", async () => {
  for (const { port } of (await untilHealthy()).filter(isMaster)) {
    const client = await servers.get(port)!.connect();
    await eventually(
      async () => (await client.text("CLIENT", "LIST", "TYPE", "master")) === "",
      "all migration connections are closed",
    );
  }
});

test("atomic migration to or from a redis-server is refused, but redis-cli migrates slots key by key", async () => {
  const { source, atSource } = await endpoints();
  const redis = await startRedis7(scope, { "cluster-enabled": "yes" });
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
  const theirs = await Promise.all([startRedis7(scope, flags), startRedis7(scope, flags)]);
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
