// The operator's commands on clusters whose only keys are in a pinned database.
import { afterEach, expect, test } from "bun:test";
import { diagnose } from "../../../src/admin/doctor/diagnosis.ts";
import { ClusterSurveyor } from "../../../src/admin/doctor/survey.ts";
import { failover } from "../../../src/admin/failover.ts";
import { LiveCluster } from "../../../src/admin/live-cluster.ts";
import { addNode } from "../../../src/admin/membership/add-node.ts";
import { drain } from "../../../src/admin/membership/drain.ts";
import { moveDatabases } from "../../../src/admin/reshard/database-moves.ts";
import { recover } from "../../../src/admin/recovery/recover.ts";
import { rebalance } from "../../../src/admin/reshard/rebalance.ts";
import { setEverywhere } from "../../../src/admin/settings/set.ts";
import { StatusCollector } from "../../../src/admin/status.ts";
import { reportText } from "../../../src/cli/doctor/texts.ts";
import { findNodes } from "../../../src/cli/hotkeys/nodes.ts";
import { hotKeysJson } from "../../../src/cli/hotkeys/texts.ts";
import { readOptions } from "../../../src/cli/reshard/options.ts";
import { statusJson, statusTable } from "../../../src/cli/status/texts.ts";
import { CommandLink, withLink } from "../../../src/client/command-link.ts";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { Scope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { DashboardClient } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { startRedis7 } from "../../support/servers.ts";

const DIRECTIVE = "cluster-pinned-databases";
const CONFIG = { "cluster-node-timeout": 120_000, "repl-diskless-sync-delay": 0 };
const OPERATIONS = { rebalance: moveDatabases, "add-node": addNode, drain, failover };

let scope = new Scope();
afterEach(async () => {
  await scope.close();
  scope = new Scope();
});

const at = (port: number) => ({ host: "127.0.0.1", port });

const inDatabase = (port: number, ...request: readonly string[]) =>
  withLink(CommandLink.open(at(port), 30_000, 30_000), async (link) => {
    expect(await link.ask("SELECT", 1)).toBe("OK");
    return await link.ask(...request);
  });

async function connect(port: number): Promise<LiveCluster> {
  const live = await LiveCluster.connect(at(port));
  scope.defer(() => live.close());
  return live;
}

/** Returns the output, with the error if there is one. */
async function outputOf(work: (ui: RecordingUi) => Promise<void>): Promise<string> {
  const ui = new RecordingUi();
  await work(ui).catch((error: Error) => ui.printLine(`error: ${error.message}`));
  return ui.text;
}

const run = (port: number, name: keyof typeof OPERATIONS, args: string | number) =>
  outputOf(async (ui) => OPERATIONS[name](await connect(port), readOptions(name, `${args}`.split(" ")), ui));

const setDirective = (port: number, value: string) =>
  outputOf((ui) => setEverywhere(at(port), { name: DIRECTIVE, value, ifUnchanged: "save" }, ui));

const untilReplicated = (port: number) =>
  eventually(async () => String(await must(at(port), "INFO", "keyspace")).includes("db1:keys=2"));

/** Database 1 has two keys on `owner`. */
async function start(replicas = 0, isPinnedAtStart = true) {
  const config = { ...CONFIG, [DIRECTIVE]: isPinnedAtStart };
  const cluster = await startCluster({ masters: 2, replicas, config });
  scope.defer(() => cluster.stop());
  const [owner, other] = [cluster.ownerOf("b").port, cluster.ownerOf("a").port];
  if (!isPinnedAtStart) expect(await setDirective(owner, "yes")).not.toContain("error");
  await inDatabase(owner, "MSET", "a", "1", "{a}b", "2");
  const { nodes } = await (await connect(owner)).untilAgreed();
  const idOf = (port: number): string => nodes.find((line) => line.port === port)!.id;
  const replicaOf = (port: number): number => nodes.find(({ masterId }) => masterId === idOf(port))!.port;
  if (replicas > 0) await untilReplicated(replicaOf(owner));
  const kill = (port: number) => cluster.nodes.find((node) => node.port === port)!.kill();
  return { cluster, owner, other, idOf, replicaOf, kill };
}

async function startNode(databases = 16): Promise<number> {
  const server = await startServer({ config: { ...CONFIG, databases } });
  scope.defer(() => server.stop());
  return server.port;
}

test("one command moves a database, status and doctor show its master, and drain moves it back", async () => {
  const { owner, other, idOf, replicaOf } = await start(1);
  const move = (port: number) => run(owner, "rebalance", `--database 1=${port}`);
  expect(await move(owner)).toContain("already on its chosen master");
  expect(await move(replicaOf(other))).toContain("is not a running master");
  expect(await move(other)).toContain("Moved 1 slot with 2 keys");
  await (await connect(other)).untilAgreed();
  const status = await new StatusCollector(await connect(other)).collect();
  expect(statusTable(status)).toContain(`databases on ${other}: 1 (2 keys), 2, 3, 5,`);
  expect(JSON.parse(statusJson(status)).databases[0]).toEqual({
    database: 1,
    slot: 545,
    masterId: idOf(other),
    keys: 2,
  });
  const report = diagnose(await new ClusterSurveyor().survey(await connect(other)));
  expect(reportText(report)).toContain(`databases on 127.0.0.1:${other}: 1 (2 keys), 2,`);
  expect(await run(owner, "drain", other)).toContain(`Database 1 (2 keys) moves from ${other} to ${owner}.`);
  expect(await inDatabase(owner, "DBSIZE")).toBe(2);
});

test("a plan counts the database's memory, with and without CLUSTER SLOT-STATS", async () => {
  const { owner, other } = await start();
  await inDatabase(owner, "SETRANGE", "a", "30000000", "x");
  await must(at(other), "CONFIG", "SET", "maxmemory", "20mb");
  for (const rule of ["+cluster|slot-stats", "-cluster|slot-stats"]) {
    await must(at(owner), "ACL", "SETUSER", "default", rule);
    expect(await run(owner, "drain", owner)).toStartWith("error: the data does not fit");
    expect(await run(owner, "rebalance", `--database 1=${other}`)).toStartWith(
      "error: the data does not fit",
    );
  }
});

test("no plan gives a database to a node without the directive", async () => {
  const { owner, other, replicaOf } = await start(1);
  const replica = replicaOf(other);
  await must(at(replica), "CONFIG", "SET", DIRECTIVE, "no");
  const refusal = `error: database 1 (2 keys) cannot move from ${owner} to ${other}, because`;
  expect(await run(owner, "drain", owner)).toStartWith(`${refusal} ${replica} lacks ${DIRECTIVE} yes`);
  for (const output of [await run(owner, "drain", other), await run(owner, "failover", replica)])
    expect(output).toStartWith(`error: 127.0.0.1:${replica} cannot store the pinned databases`);
  await must(at(other), "CONFIG", "SET", DIRECTIVE, "no");
  expect(await run(owner, "drain", owner)).toStartWith(refusal);
});

test("config set turns the directive on, and off only if no node can have such keys", async () => {
  const { cluster, owner, other, replicaOf, kill } = await start(1, false);
  expect(await setDirective(other, "NO")).toContain(`127.0.0.1:${owner}: 1 (2 keys)`);
  for (const { port } of cluster.nodes)
    expect(await must(at(port), "CONFIG", "GET", DIRECTIVE)).toContain("yes");
  await inDatabase(owner, "FLUSHDB");
  await eventually(async () => (await setDirective(other, "no")).includes("is set on 4 nodes"));
  expect(await setDirective(other, "yes")).toContain("is set on 4 nodes");
  await kill(replicaOf(owner));
  expect(await setDirective(other, "no")).toStartWith("error: a node that cannot be checked");
});

test("the cluster's directive applies before a restarted node loads its keys", async () => {
  const { cluster, owner } = await start(0, false);
  await cluster.ownerOf("b").restart({ keepData: true });
  expect(await eventually(() => inDatabase(owner, "MGET", "a", "{a}b"))).toEqual(["1", "2"]);
});

test("add-node gives the directive to a new master and a new replica", async () => {
  const { owner: first } = await start();
  const [master, replica] = [await startNode(), await startNode()];
  expect(await run(first, "add-node", await startNode(4))).toEndWith("start it with databases 16");
  const output = await run(first, "add-node", `${master} --weight ${master}=100`);
  expect(output).toContain(`${master} gets ${DIRECTIVE} yes`);
  expect(output).toMatch(/Moved [\d,]+ slots with 2 keys/);
  expect(await run(first, "add-node", `${replica} --replica-of ${master}`)).toContain(
    "finished its full sync",
  );
  await untilReplicated(replica);
});

test("add-node refuses Redis, and a Redis member gets only the slots without a database's keys", async () => {
  const { owner, other } = await start();
  const { port } = await startRedis7(scope, { "cluster-enabled": "yes" });
  expect(await run(owner, "add-node", port)).toStartWith("error: the cluster has pinned databases");
  const live = await connect(owner);
  for (const line of live.entry.initialView.nodes)
    await must(at(port), "CLUSTER", "MEET", "127.0.0.1", `${line.port}`, `${line.busPort}`);
  await live.untilAgreed({
    isSatisfied: ({ nodes }) => nodes.filter(({ flags }) => flags.has("master")).length === 3,
  });
  const plan = (weights: string) => {
    const ui = new RecordingUi(() => false);
    const options = readOptions("rebalance", weights.split(" ").filter(Boolean));
    return rebalance(live, options, ui).then(() => ui.text, String);
  };
  expect(await plan(`--weight ${owner}=0 --weight ${other}=0`)).toContain(
    `because ${port} lacks ${DIRECTIVE}`,
  );
  expect(await plan("")).toContain("Warning: the empty database 6 becomes unusable");
});

test("recover promotes a replica that has only a pinned database", async () => {
  const { owner, other, replicaOf, kill } = await start(1);
  await kill(owner);
  const live = await connect(other);
  await eventually(async () => !(await outputOf((ui) => recover(live, undefined, ui))).includes("error:"));
  expect(await inDatabase(replicaOf(owner), "DBSIZE")).toBe(2);
});

test("hotkeys shows no slot for a key that may be in a pinned database", async () => {
  const { owner, other } = await start();
  const items = [owner, other].map((port) => ({ key: "a", node: `${port}`, cpuUs: 1, networkBytes: 1 }));
  const { keys } = JSON.parse(hotKeysJson({ ...(await findNodes(at(owner))), items, failures: [] }));
  expect(keys).toMatchObject([{ slot: null }, { slot: 15_495 }]);
});

test("the dashboard's key browser and console use the database's master", async () => {
  const { cluster, owner, other, idOf, replicaOf } = await start(1);
  const page = await DashboardClient.open(scope, await cluster.dashboard());
  await page.untilOk(4);
  const [node, database] = [`${owner}`, 1];
  expect(page.node(owner).databases).toEqual([1, 4, 6, 8, 10, 12, 13, 15]);
  expect(await page.call("databases", {})).toEqual({ count: 16 });
  for (const found of [
    await page.call("scan", { pattern: "*", database }),
    await page.call("bigKeys", { database }),
  ])
    expect(found).toMatchObject({ items: [{ node }, { node }], failures: [] });
  const details = await page.call("key", { key: "{a}b", database });
  expect(details).toMatchObject({ slot: 545, owner: node, value: { type: "string" } });
  expect(details.hashTag).toBeUndefined();

  const send = (line: string, nodeId?: string) => page.call("command", { line, database, nodeId });
  const two = { node, text: "(integer) 2", isError: false };
  for (const line of ["DBSIZE", "EXISTS a {a}b c"])
    expect(await send(line)).toEqual({ kind: "replies", replies: [two] });
  expect(await send("DBSIZE", idOf(other))).toMatchObject({
    replies: [{ ...two, redirectedFrom: `${other}` }],
  });
  const replica = replicaOf(owner);
  expect(await send("DBSIZE", idOf(replica))).toMatchObject({ replies: [{ ...two, node: `${replica}` }] });
  expect(await send("FLUSHDB")).toMatchObject({ nodeIds: [idOf(owner)] });
  expect(await send("FLUSHALL")).toHaveProperty("nodeIds.length", 2);
});
