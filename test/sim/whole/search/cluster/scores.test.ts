// A cluster gives exactly the scores and the order of a single server.
import { expect, spyOn } from "bun:test";
import { SCORERS } from "../../../../../src/engine/search/model.ts";
import { STATISTICS } from "../../../../../src/search/cluster/statistics.ts";
import { Indexes } from "../../../../../src/server/search/indexes.ts";
import type { Argument, Plain } from "../../../../support/resp.ts";
import { valueIn } from "../../../../support/search/bare-node.ts";
import type { Simulation } from "../../../io/simulation.ts";
import type { Cluster } from "../../cluster.ts";
import type { Connection } from "../../connection.ts";
import { migrateKeyByKey } from "../../migrations.ts";
import { keyIn } from "../../scenarios/support/testbed.ts";
import type { Server } from "../../server.ts";
import { migrateSlot, scenario, startCluster, startStandalone } from "../../steps.ts";
import { logIn, mastersOf, run, runOnAll, SLOTS } from "./steps.ts";

const CREATE =
  "FT.CREATE i PAYLOAD_FIELD b SCHEMA a TEXT WEIGHT 2 b TEXT g TAG n NUMERIC v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2";
const USER = "ACL SETUSER app on >pw +@all ~*[1357]";
const WORDS = ["run", "running", "runs", "rung", "walk", "walked", "tea", "team", "teas", "cup"];
const QUERIES = [
  "*",
  "running",
  "tea walk",
  "(run cup)=>{$slop: 2}",
  '"tea cup" | walk',
  "ru* ~tea -cup",
  "%tean% @n:[5 70]",
  "@g:{red}",
  "@g:{red} @g:{blue} @n:[0 60]",
  "@g:{red | bl*}",
  "@n:[5 70]",
];
const VECTOR = ["PARAMS", 2, "q", "A"];

/** The shards differ in their words and in the lengths of their documents. */
async function prepare(sim: Simulation, create = CREATE): Promise<{ cluster: Cluster; single: Server }> {
  const { random } = sim;
  const [cluster, single] = [await startCluster(sim), await startStandalone(sim, 99)];
  for (const server of [cluster.servers[0]!, single]) await run(server, create);
  for (const server of [...cluster.servers, single]) await run(server, USER);
  for (let n = 0; n < 90; n++) {
    const at = n % SLOTS.length;
    const text = (): string =>
      Array.from({ length: random.between(1, 2 + at) }, () => random.pick(WORDS.slice(at))).join(" ");
    const tags = random.pick(["red", "blue", "red,blue", "black"].slice(at >> 1));
    const fields = ["a", text(), "b", text(), "g", tags, "n", n, "v", Uint8Array.of(n)];
    for (const server of [(await cluster.ownerOf(SLOTS[at]!))!, single])
      await server.must("HSET", keyIn(SLOTS[at]!, n), ...fields);
  }
  return { cluster, single };
}

function requestsOf(query: string, scorer: string): Argument[][] {
  const options = ["SCORER", scorer, "DIALECT", 2];
  const page = ["NOCONTENT", "LIMIT", 1, 30, ...options];
  return [
    ["FT.SEARCH", "i", query, ...page],
    ["FT.SEARCH", "i", query, "WITHSCORES", "EXPLAINSCORE", "WITHPAYLOADS", ...page],
    [
      "FT.SEARCH",
      "i",
      query,
      "WITHSCORES",
      "WITHSORTKEYS",
      "SORTBY",
      "n",
      "FILTER",
      "n",
      9,
      80,
      "SLOP",
      3,
      "INORDER",
      ...page,
    ],
    ["FT.SEARCH", "i", `(${query})=>[KNN 9 @v $q]`, "WITHSCORES", ...VECTOR, ...page],
    ["FT.AGGREGATE", "i", query, "ADDSCORES", "SORTBY", 3, "@__score", "DESC", "@n", ...options],
    [
      "FT.HYBRID",
      "i",
      "SEARCH",
      query,
      "SCORER",
      scorer,
      "YIELD_SCORE_AS",
      "s",
      "VSIM",
      "@v",
      "$q",
      "EXPLAINSCORE",
      ...VECTOR,
    ],
  ];
}

async function expectSame(actual: Connection, expected: Connection, request: Argument[]): Promise<void> {
  const ask = async (connection: Connection): Promise<Plain> => {
    const reply = await connection.must(...request);
    return request[0] === "FT.HYBRID" ? valueIn(reply, "results") : reply;
  };
  expect(await ask(actual), request.join(" ")).toEqual(await ask(expected));
}

scenario("three shards score like one server, for every scorer and user", async (sim) => {
  const { cluster, single } = await prepare(sim);
  for (const user of ["default", "app"]) {
    const connect = async (server: Server): Promise<Connection> =>
      user === "app" ? logIn(server, user, "pw") : server.connect();
    const [actual, expected] = [await connect(sim.random.pick(cluster.servers)), await connect(single)];
    for (const query of QUERIES)
      for (const scorer of user === "app" ? ["BM25STD", "TFIDF"] : Object.keys(SCORERS))
        for (const request of requestsOf(query, scorer)) await expectSame(actual, expected, request);
  }
});

scenario("the order of * is a single server's also if documents have their own scores", async (sim) => {
  const { cluster, single } = await prepare(sim, CREATE.replace("SCHEMA", "SCORE_FIELD n SCHEMA"));
  for (const request of requestsOf("*", "BM25STD"))
    await expectSame(cluster.servers[0]!.connect(), single.connect(), request);
});

scenario("the order is a single server's also if the scores are too high to differ", async (sim) => {
  const { cluster, single } = await prepare(sim);
  const [request] = requestsOf("@g:{red}=>{$weight: 200}", "BM25STD.TANH");
  await expectSame(cluster.servers[0]!.connect(), single.connect(), request!);
});

scenario("the statistics of a pattern do not grow with the length of its terms", async (sim) => {
  const { cluster } = await prepare(sim);
  const tags = Array.from({ length: 100 }, (_, n) => `long${n}`.padEnd(2000, "x"));
  for (const slot of SLOTS)
    await (await cluster.ownerOf(slot))!.must("HSET", keyIn(slot, 99), "g", tags.join());
  using write = spyOn(STATISTICS, "write");
  expect(((await run(cluster.servers[0]!, "FT.SEARCH i @g:{long*} NOCONTENT")) as Plain[])[0]).toBe(
    SLOTS.length,
  );
  expect(Math.max(...write.mock.results.map(({ value }) => String(value).length))).toBeWithin(100, 2000);
});

scenario("synonyms and sounds score like on one server, also after deletions and expiry", async (sim) => {
  const { cluster, single } = await prepare(sim, CREATE.replace("WEIGHT 2", "PHONETIC dm:en"));
  for (const server of [cluster.servers[0]!, single]) await run(server, "FT.SYNUPDATE i drinks tea cup");
  for (let n = 0; n < 45; n++) {
    const slot = SLOTS[n % SLOTS.length]!;
    const key = keyIn(slot, n);
    const change = sim.random.pick<Argument[]>([
      ["DEL", key],
      ["PEXPIRE", key, 5],
      ["HPEXPIRE", key, 5, "FIELDS", 1, "a"],
    ]);
    for (const server of [(await cluster.ownerOf(slot))!, single]) await server.must(...change);
  }
  await sim.sleep(10);
  for (const query of ["tea", "teem wok", "te* | tea* | %tean%"])
    for (const request of requestsOf(query, "BM25STD"))
      await expectSame(cluster.servers[0]!.connect(), single.connect(), request);
});

scenario("scores count each document once while slots move", async (sim) => {
  const { cluster, single } = await prepare(sim);
  await runOnAll(cluster, "CONFIG SET cluster-allow-replica-migration no");
  const reshard = { isRunning: true };
  const searchers = cluster.servers.map(async (server, i) => {
    const connect = async (each: Server): Promise<Connection> =>
      i === 0 ? logIn(each, "app", "pw") : each.connect();
    const [actual, expected] = [await connect(server), await connect(single)];
    while (reshard.isRunning)
      await expectSame(actual, expected, requestsOf("@g:{red} | ru* | tea", "BM25STD")[1]!);
  });
  const move = async (): Promise<void> => {
    for (let n = 0; n < 6; n++) {
      const slot = sim.random.pick(SLOTS);
      await sim.until("the nodes agree", async () => (await cluster.agreementProblem()) === undefined);
      const source = (await cluster.ownerOf(slot))!;
      const target = sim.random.pick(cluster.servers.filter((server) => server !== source));
      await (n % 2 === 0
        ? migrateSlot(sim, source, target, slot)
        : migrateKeyByKey(cluster, source, target, slot));
    }
    reshard.isRunning = false;
  };
  await Promise.all([move(), ...searchers]);
});

scenario("only a query whose scores depend on statistics takes a second round", async (sim) => {
  const { cluster } = await prepare(sim);
  const [master] = mastersOf(cluster);
  await sim.sleep(100);
  await run(master, "FT.SEARCH i *");
  using statistics = spyOn(Indexes.prototype, "statistics");
  for (const words of [
    "tea SORTBY n",
    "tea LIMIT 0 0",
    "*",
    "@g:{red}",
    "-tea WITHSCORES",
    "tea SCORER DISMAX",
  ])
    await run(master, `FT.SEARCH i ${words}`);
  await run(master, "FT.AGGREGATE i tea SCORER TFIDF");
  expect(statistics).not.toHaveBeenCalled();
  const uses = async (): Promise<number> => Number(valueIn(await run(master, "FT.INFO i"), "number_of_uses"));
  const [before, afterInfo] = [await uses(), await uses()];
  await run(master, "FT.SEARCH i tea");
  expect((await uses()) - afterInfo).toBe(2 * (afterInfo - before));
  // No shard scans its documents.
  expect(statistics.mock.calls.map(([, , , { slots }]) => slots)).toEqual([undefined, undefined, undefined]);
});
