// Tests network fault injection in an embedded cluster: `partition`, `delay`, `drop` and `heal`. The nodes
// must react as they would to a real network failure.
import { afterEach, expect, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import type { ClusterMember, ClusterOptions, EmbeddedCluster } from "../../../src/embed/index.ts";
import { testUnderOtherRuntimes } from "../../support/embed/other-runtimes.ts";
import { ask, Client, must } from "../../support/client.ts";
import { clusterInfo, info } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";

const running: EmbeddedCluster[] = [];

afterEach(async () => {
  for (const cluster of running.splice(0)) await cluster.stop();
});

async function started(options: ClusterOptions = {}): Promise<EmbeddedCluster> {
  const cluster = await startCluster(options);
  running.push(cluster);
  return cluster;
}

const stateOf = async ({ port }: ClusterMember): Promise<string | undefined> =>
  (await clusterInfo(port))["cluster_state"];

test("a restarted master does not wait a node timeout for a partitioned replica that it has unlisted", async () => {
  const cluster = await started({
    config: { appendonly: "yes", "cluster-node-timeout": 3_600_000, "shutdown-timeout": 0 },
  });
  const master = cluster.ownerOf("key");
  cluster.partition([cluster.replicaOf("key")!]);
  await must(master, "SET", "key", "before");
  await master.restart();
  await eventually(async () => (await ask(master, "GET", "key")) === "before", "the master serves");
});

test("a partitioned master is failed over, and becomes a replica after heal()", async () => {
  const cluster = await started();
  const master = cluster.ownerOf("key");
  const replica = cluster.replicaOf("key")!;
  await must(master, "SET", "key", "before");
  cluster.partition([master]);
  await cluster.clock.advance(30_000); // a short node timeout would also fail over healthy masters on a busy machine
  await eventually(
    async () => (await stateOf(master)) === "fail",
    "the isolated master reports cluster_state:fail",
  );
  expect(await ask(master, "GET", "key")).toStartWith("-CLUSTERDOWN");
  await cluster.until("failed over");
  expect(await ask(replica, "SET", "key", "after")).toBe("OK");
  await master.kill();
  await master.restart();
  await eventually(async () => (await stateOf(master)) === "fail", "the restarted master is still isolated");
  expect(master.role).toBe("master"); // the isolated master has not learned about the failover
  cluster.heal();
  await cluster.until("ok");
  expect(master.masterPort).toBe(replica.port);
  const client = await Client.open(master.port);
  await client.ok("READONLY");
  expect(await client.ask("GET", "key")).toBe("after");
  client.close();
});

test("delay() postpones replication, and heal() delivers all data without a full sync", async () => {
  const cluster = await started({ masters: 1 });
  const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
  const client = await Client.open(master.port);
  const fullSyncs = (await info(master.port, "stats"))["sync_full"];
  cluster.delay(master, replica, 300);
  const startedAtMs = performance.now();
  await client.ok("SET", "key", "1");
  expect(await client.ask("WAIT", "1", "0")).toBe(1);
  expect(performance.now() - startedAtMs).toBeGreaterThanOrEqual(299);
  cluster.delay(cluster.nodes, cluster.nodes, 3_600_000);
  const value = "x".repeat(1_000_000);
  for (let i = 0; i < 30; i++) await client.ok("SET", `key:${i}`, value); // more than the kernel's socket buffers can take
  expect(await client.ask("WAIT", "1", "100")).toBe(0);
  expect(await ask(replica, "DBSIZE")).toBe(1);
  cluster.heal();
  expect(await client.ask("WAIT", "1", "0")).toBe(1);
  expect(await ask(replica, "DBSIZE")).toBe(31);
  expect((await info(master.port, "stats"))["sync_full"]).toBe(fullSyncs);
  client.close();
});

test("drop() delays data instead of losing it, like TCP retransmission", async () => {
  const cluster = await started({ masters: 1 });
  const client = await Client.open(cluster.ownerOf("key").port);
  cluster.drop(1 - 1e-6);
  await client.ok("SET", "key", "1");
  expect(await client.ask("WAIT", "1", "100")).toBe(0);
  cluster.heal();
  expect(await client.ask("WAIT", "1", "0")).toBe(1);
  client.close();
});

test('partition(["clients"]) blocks both requests and replies until heal()', async () => {
  const cluster = await started({ masters: 1, replicas: 0 });
  const [node] = cluster.nodes;
  const client = await Client.open(node!.port);
  const answer = client.ask("BLPOP", "list", "20");
  const isWaiting = async (): Promise<boolean> =>
    (await info(node!.port, "clients"))["blocked_clients"] === "1";
  await eventually(isWaiting, "the client is blocked");
  cluster.partition(["clients"]);
  const answers = Promise.all([answer, client.ask("PING"), ask(node!, "PING")]);
  await cluster.clock.advance(21_000); // BLPOP times out
  const silence = Bun.sleep(200).then(() => "silence");
  expect(await Promise.race([answer, silence])).toBe("silence");
  cluster.heal();
  expect(await answers).toEqual([null, "PONG", "PONG"]);
  client.close();
});

test("partition(), delay() and drop() reject invalid arguments", async () => {
  const cluster = await started({ masters: 2, replicas: 0 });
  const [node] = cluster.nodes;
  const { nodes } = await started({ masters: 1, replicas: 0 });
  expect(() => cluster.partition([node!], [node!])).toThrow("in only one group");
  expect(() => cluster.partition(nodes)).toThrow(`port ${nodes[0]!.port} is not a node of this cluster`);
  expect(() => cluster.delay(node!, node!, -1)).toThrow("not -1");
  expect(() => cluster.drop(1)).toThrow("not 1");
});

testUnderOtherRuntimes("network faults can be injected and healed", "broken-network.mjs");
