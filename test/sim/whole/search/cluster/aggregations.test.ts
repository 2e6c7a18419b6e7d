// FT.AGGREGATE, FT.CURSOR and FT.HYBRID across shards, while slots move and nodes fail.
import { expect } from "bun:test";
import type { Argument, Plain } from "../../../../support/resp.ts";
import { valueIn } from "../../../../support/search/bare-node.ts";
import type { Simulation } from "../../../io/simulation.ts";
import { vectorOf } from "../../chaos/search/indexes.ts";
import type { Cluster, ClusterOptions } from "../../cluster.ts";
import type { Connection } from "../../connection.ts";
import { migrateKeyByKey } from "../../migrations.ts";
import type { Server } from "../../server.ts";
import {
  connect,
  cut,
  killAndRestart,
  migrateSlot,
  scenario,
  startCluster,
  untilPromoted,
} from "../../steps.ts";
import { KEYS, logIn, mastersOf, run, runOnAll, SLOTS, startWithIndex } from "./steps.ts";

const SCHEMA = "n NUMERIC SORTABLE text TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2";
const CHUNK_ROWS = 5;
const ORIGIN = ["PARAMS", 2, "v", vectorOf(0)];

const request = (line: string): Argument[] => line.split(" ");

/** Each group has documents of all three shards. */
const GROUPS = request(
  "FT.AGGREGATE i * APPLY floor(@n/12) AS half GROUPBY 1 @half REDUCE COUNT 0 AS count REDUCE SUM 1 @n AS sum SORTBY 1 @half",
);
const HYBRID = [
  ...request("FT.HYBRID i SEARCH last VSIM @v $v KNN 2 K 3 COMBINE RRF 2 CONSTANT 1"),
  ...ORIGIN,
];
const OPEN_CURSOR = request(
  `FT.AGGREGATE i * LOAD 1 @__key SORTBY 1 @n MAX 100 WITHCURSOR COUNT ${CHUNK_ROWS}`,
);

/** Document n is at the position n. Only the last document has the word "last". */
async function startWithVectors(sim: Simulation, options?: ClusterOptions): Promise<Cluster> {
  const cluster = await startCluster(sim, options);
  await run(cluster.servers[0]!, `FT.CREATE i SCHEMA ${SCHEMA}`);
  for (const [n, key] of KEYS.entries()) {
    const owner = await cluster.ownerOf(SLOTS[n % SLOTS.length]!);
    await owner!.must("HSET", key, "n", n, "text", key === KEYS.at(-1) ? "last" : "other", "v", vectorOf(n));
  }
  await cluster.untilHealthy();
  return cluster;
}

const columnOf = (table: Plain, name: string): Plain[] =>
  (table as Plain[]).slice(1).map((row) => valueIn(row, name));

async function scoresOf(connection: Connection): Promise<Record<string, number>> {
  const rows = valueIn(await connection.must(...HYBRID), "results") as Plain[];
  return Object.fromEntries(rows.map((row) => [valueIn(row, "__key"), Number(valueIn(row, "__score"))]));
}

async function expectWholeAnswers(connection: Connection): Promise<void> {
  const groups = await connection.must(...GROUPS);
  expect([columnOf(groups, "count"), columnOf(groups, "sum")]).toEqual([
    ["12", "12"],
    ["66", "210"],
  ]);
  expect(await scoresOf(connection)).toEqual({
    [KEYS.at(-1)!]: 1 / 2,
    [KEYS[0]!]: 1 / 2,
    [KEYS[1]!]: expect.closeTo(1 / 3),
    [KEYS[2]!]: 1 / 4,
  });
}

/** Each of the servers must give whole answers, without a pause, until `change` has ended. */
async function expectAnswersDuring(servers: readonly Server[], change: () => Promise<void>): Promise<void> {
  const state = { isChanging: true };
  const clients = servers.map(async (server) => {
    const connection = await connect(server);
    while (state.isChanging) await expectWholeAnswers(connection);
    await expectWholeAnswers(connection);
  });
  await Promise.all([change().then(() => (state.isChanging = false)), ...clients]);
}

/** Returns the request that reads the second chunk. */
async function openCursor(client: Connection | Server): Promise<Argument[]> {
  const [table, id] = (await client.must(...OPEN_CURSOR)) as [Plain, number];
  expect(columnOf(table, "__key")).toEqual(KEYS.slice(0, CHUNK_ROWS));
  return ["FT.CURSOR", "READ", "i", id];
}

/** Reads the remaining keys of a cursor, through each of the clients in turn. */
async function readRest(clients: readonly (Connection | Server)[], read: readonly Argument[]) {
  const keys: Plain[] = [];
  for (let turn = 0; ; turn++) {
    const [table, id] = (await clients[turn % clients.length]!.must(...read)) as [Plain, number];
    keys.push(...columnOf(table, "__key"));
    if (id === 0) return keys;
  }
}

scenario("pages without SORTBY have each row once, whichever node is asked", async (sim) => {
  const masters = mastersOf(await startWithIndex(sim));
  const keys: string[] = [];
  for (let offset = 0; offset < KEYS.length; offset += 2) {
    const reply = await run(masters[offset % 3]!, `FT.AGGREGATE i * LOAD 1 __key LIMIT ${offset} 2`);
    keys.push(...(reply as string[][]).slice(1).map(([, key]) => key!));
  }
  expect(keys.toSorted()).toEqual(KEYS.toSorted());
});

scenario("aggregations are whole during both kinds of slot migration, and so is a cursor", async (sim) => {
  const cluster = await startWithVectors(sim);
  const [first, second, third] = mastersOf(cluster);
  const read = await openCursor(first);
  await expectAnswersDuring(cluster.servers, async () => {
    await migrateSlot(sim, first, second, SLOTS[0]);
    await cluster.untilHealthy();
    await migrateKeyByKey(cluster, third, first, SLOTS[5]);
    await cluster.untilHealthy();
  });
  expect(
    [await cluster.ownerOf(SLOTS[0]), await cluster.ownerOf(SLOTS[5])].map((owner) => owner?.name),
  ).toEqual([second.name, first.name]);
  expect(await readRest(cluster.servers, read)).toEqual(KEYS.slice(CHUNK_ROWS));
});

scenario("aggregations outlast a failover, and so does a cursor on the promoted replica", async (sim) => {
  const cluster = await startWithVectors(sim, { replicas: 1 });
  const [master, successor] = cluster.shards[0]!;
  const [, , other] = mastersOf(cluster);
  const read = await openCursor(successor!);
  await expectAnswersDuring([successor!, other], async () => {
    master!.kill();
    await untilPromoted(sim, successor!);
  });
  expect(await readRest([other, successor!], read)).toEqual(KEYS.slice(CHUNK_ROWS));
});

scenario("every node reads a replica's cursor, which ignores later writes", async (sim) => {
  const cluster = await startWithVectors(sim, { replicas: 1 });
  const [master, replica] = cluster.shards[0]!;
  const read = await openCursor(replica!);
  await master!.must("DEL", KEYS[18]!);
  expect(await readRest(cluster.servers, read)).toEqual(KEYS.slice(CHUNK_ROWS));
  for (const server of [master!, replica!])
    expect(await server.call(...read)).toStartWith("-Cursor not found");
});

scenario("a cursor whose node has died gives ERR, and does not return with the node", async (sim) => {
  const cluster = await startWithVectors(sim, { replicas: 1 });
  const [master, , other] = mastersOf(cluster);
  const replica = cluster.shards[0]![1]!;
  const [onReplica, onMaster] = [await openCursor(replica), await openCursor(master)];
  await killAndRestart(sim, replica);
  await cluster.untilHealthy();
  expect(await other.call(...onReplica)).toStartWith("-Cursor not found");
  const lost = `-ERR the cursor is lost, because node ${master.id.slice(0, 8)}`;
  master.kill();
  expect(await other.call(...onMaster)).toStartWith(lost);
  await untilPromoted(sim, replica);
  await expectWholeAnswers(await connect(other));
  expect(await other.call(...onMaster)).toStartWith(lost);
});

scenario("a forwarded read without a response gives ERR, because it may have run", async (sim) => {
  const cluster = await startWithVectors(sim, { directives: { "cluster-node-timeout": 60_000 } });
  const [owner, other] = mastersOf(cluster);
  const read = await openCursor(owner);
  cut(sim, [owner], [other]);
  expect(await other.connect().call(...read)).toMatch(/^-ERR the cursor is lost, .*: repeat FT.AGGREGATE$/);
});

scenario("only its user can read or close a cursor through another node", async (sim) => {
  const cluster = await startWithVectors(sim);
  const [owner, other] = mastersOf(cluster);
  for (const name of ["app", "guest"]) await runOnAll(cluster, `ACL SETUSER ${name} on >pw +@all ~*`);
  const opener = await logIn(owner, "app", "pw");
  const [app, guest] = [await logIn(other, "app", "pw"), await logIn(other, "guest", "pw")];
  const [read, unread] = [await openCursor(opener), await openCursor(opener)];
  for (const client of [guest, other]) {
    expect(await client.call(...read)).toStartWith("-Cursor not found");
    expect(await client.call(...read.with(1, "DEL"))).toBe("-Cursor does not exist");
  }
  expect(await readRest([app], read)).toEqual(KEYS.slice(CHUNK_ROWS));
  expect(await app.call(...unread.with(1, "DEL"))).toBe("OK");
  expect(await opener.call(...unread)).toStartWith("-Cursor not found");
});

scenario("a cursor closes when another node drops its index", async (sim) => {
  const [first, second, third] = mastersOf(await startWithVectors(sim));
  const read = await openCursor(first);
  await run(third, "FT.DROPINDEX i");
  expect(await second.call(...read)).toStartWith("-Cursor not found");
});

scenario("a cursor closes after MAXIDLE without a read, and at the latest after 300 s", async (sim) => {
  const [server] = mastersOf(await startWithIndex(sim, { masters: 1 }));
  const open = async (maxIdleMs: number): Promise<number> =>
    (
      (await run(server, `FT.AGGREGATE i * SORTBY 1 @n WITHCURSOR COUNT 1 MAXIDLE ${maxIdleMs}`)) as number[]
    )[1]!;
  const read = (id: number): Promise<Plain> => server.call("FT.CURSOR", "READ", "i", id);
  const [short, long] = [await open(3000), await open(999_999)];
  for (const n of [1, 2]) {
    await sim.sleep(2500);
    expect(await read(short)).toEqual([[1, ["n", String(n)]], short]);
  }
  await sim.sleep(4500);
  expect(await read(short)).toStartWith("-Cursor not found");
  await sim.sleep(285_000);
  expect(await read(long)).toEqual([[1, ["n", "1"]], long]);
  await sim.sleep(302_000);
  expect(await read(long)).toStartWith("-Cursor not found");
});

scenario("the steps after KNN run only on the nearest documents of the cluster", async (sim) => {
  const cluster = await startWithVectors(sim);
  const [first, , third] = mastersOf(cluster);
  // This document is its shard's nearest, and the fifth of the cluster.
  await third.must("HDEL", KEYS[4]!, "n");
  const doubled = (k: number): Argument[] => [
    "FT.AGGREGATE",
    "i",
    `*=>[KNN ${k} @v $v]`,
    ...request("APPLY @n*2 AS twice SORTBY 1 @twice DIALECT 2"),
    ...ORIGIN,
  ];
  for (const server of [first, third]) {
    expect(columnOf(await server.must(...doubled(4)), "twice")).toEqual(["0", "2", "4", "6"]);
    expect(await server.call(...doubled(5))).toMatch(/^-.*\bn\b/);
  }
});

scenario("a narrow user's groups, ranks and cursors have only the permitted keys", async (sim) => {
  const cluster = await startWithVectors(sim);
  const [first, second] = mastersOf(cluster);
  await runOnAll(cluster, "ACL SETUSER app on >pw +@all ~*3 ~*4");
  const app = await logIn(first, "app", "pw");
  // The permitted documents are 3, 4, 13, 14 and 23.
  expect(columnOf(await app.must(...GROUPS), "sum")).toEqual(["7", "50"]);
  expect(await scoresOf(app)).toEqual({
    [KEYS[23]!]: 1 / 2,
    [KEYS[3]!]: 1 / 2,
    [KEYS[4]!]: expect.closeTo(1 / 3),
    [KEYS[13]!]: 1 / 4,
  });
  const [, id] = (await app.must(...OPEN_CURSOR.slice(0, -1), 1)) as [Plain, number];
  const elsewhere = await logIn(second, "app", "pw");
  const [table] = (await elsewhere.must("FT.CURSOR", "READ", "i", id)) as [Plain];
  expect(columnOf(table, "__key")).toEqual([KEYS[4]!]);
  await runOnAll(cluster, "ACL SETUSER app resetkeys ~*4");
  expect(await elsewhere.call("FT.CURSOR", "READ", "i", id)).toStartWith("-NOPERM");
});

scenario("COLLECT has the rows of all shards, also through another node's cursor", async (sim) => {
  const cluster = await startWithIndex(sim);
  const [first, second] = mastersOf(cluster);
  const collect = "REDUCE COLLECT 11 FIELDS 1 @third DISTINCT SORTBY 2 @n DESC LIMIT 1 2 AS rows";
  const line = `FT.AGGREGATE i * LOAD 1 @n APPLY floor(@n/12) AS half APPLY floor(@n/4) AS third GROUPBY 1 @half ${collect} SORTBY 1 @half`;
  const group = (half: number) => [
    "half",
    `${half}`,
    "rows",
    [1, 0].map((n) => ["third", `${3 * half + n}`]),
  ];
  for (const server of cluster.servers) expect(await run(server, line)).toEqual([2, group(0), group(1)]);
  const [, id] = (await run(first, `${line} WITHCURSOR COUNT 1`)) as [Plain, number];
  expect(await run(second, `FT.CURSOR READ i ${id} COUNT 2`)).toEqual([[1, group(1)], 0]);
});
