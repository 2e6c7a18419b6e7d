// An operation that cannot do its whole job refuses, and changes nothing.
import { expect } from "bun:test";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { addNode } from "../../../../src/admin/membership/add-node.ts";
import { rebalance } from "../../../../src/admin/reshard/rebalance.ts";
import { findObstacle } from "../../../../src/admin/reshard/transfer/obstacles.ts";
import { failureOf } from "../../../support/copy/backups.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { PORT } from "../connection.ts";
import { slotOfKey } from "../hosts/disaster.ts";
import type { Server } from "../server.ts";
import { scenario, startCluster } from "../steps.ts";

const OPTIONS = { node: "", by: "slots", weights: new Map<string, number>(), replicaOf: undefined } as const;
const ONE_MASTER = { masters: 1, replicas: 0 };
const LIBRARY = Buffer.from(
  "#!lua name=lib\nredis.register_function('f', function() return string.byte('\xff') end)",
  "latin1",
);

const live = ({ host }: Server): Promise<LiveCluster> => LiveCluster.connect({ host, port: PORT }, 5000);
const add = async (entry: Server, { host }: Server, allowEviction = false): Promise<void> =>
  addNode(await live(entry), { ...OPTIONS, node: `${host}:${PORT}`, allowEviction }, new RecordingUi());

scenario("add-node copies a function library that is not valid UTF-8", async (sim) => {
  const cluster = await startCluster(sim, ONE_MASTER);
  const [master, added] = [cluster.servers[0]!, await cluster.startServer()];
  await master.must("FUNCTION", "LOAD", LIBRARY);
  await add(master, added);
  expect(await added.must("FCALL", "f", 0)).toBe(255);
});

scenario("add-node refuses if it may not read the cluster's users", async (sim) => {
  const cluster = await startCluster(sim, ONE_MASTER);
  const [master, added] = [cluster.servers[0]!, await cluster.startServer()];
  await master.must("ACL", "SETUSER", "default", "-acl");
  expect(await failureOf(add(master, added))).toContain("cannot copy the cluster's users");
  expect(await added.must("CLUSTER", "INFO")).toContain("cluster_known_nodes:1\r");
});

scenario("no slot moves to a master that cannot get the functions, or that hides its memory", async (sim) => {
  const cluster = await startCluster(sim, ONE_MASTER);
  const [master, joined] = [cluster.servers[0]!, await cluster.joinServer()];
  const run = async (allowEviction: boolean): Promise<void> =>
    rebalance(await live(master), { ...OPTIONS, allowEviction }, new RecordingUi());
  await master.must("FUNCTION", "LOAD", LIBRARY);
  await joined.must("ACL", "SETUSER", "default", "-function", "-info");
  expect(await failureOf(run(false))).toContain("could evict keys unnoticed");
  expect(await failureOf(run(true))).toContain("cannot copy the functions");
  expect(await cluster.ownerOf(0)).toBe(master);
  await master.must("FUNCTION", "FLUSH");
  await run(true);
  expect(await joined.must("CLUSTER", "INFO")).toContain("cluster_size:2\r");
});

scenario("a series with a compaction rule does not leave Redis key by key", async (sim) => {
  const [master] = (await startCluster(sim, ONE_MASTER)).servers;
  const { entry: node } = await live(master!);
  const pair = { source: { node, dialect: "none" }, target: { node, dialect: "slotmesh" } } as const;
  const obstacle = (): Promise<string | undefined> =>
    findObstacle(pair, [slotOfKey("a")], new Float64Array(16_384).fill(2));
  for (const key of ["{a}raw", "{a}sums"]) await master!.must("TS.CREATE", key);
  expect(await obstacle()).toBeUndefined();
  await master!.must("TS.CREATERULE", "{a}raw", "{a}sums", "AGGREGATION", "sum", 10);
  expect(await obstacle()).toContain("has a compaction rule");
});
