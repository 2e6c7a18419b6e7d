// A node starts without files at the address of a dead cluster member, like a recreated container.
import { expect } from "bun:test";
import { surveyDeployment } from "../../../../src/copy/deployment.ts";
import { prepareDestination } from "../../../../src/copy/target/destination.ts";
import { TargetWriter } from "../../../../src/copy/target/writer.ts";
import { Monitor } from "../../../../src/dashboard/polling/monitor.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { type Directives, fieldsOf, type Server } from "../server.ts";
import {
  addReplica,
  attachReplica,
  cut,
  killAndRestart,
  scenario,
  startCluster,
  startStandalone,
  untilCaughtUp,
  untilPromoted,
  untilState,
  whilePaused,
} from "../steps.ts";
import { keyIn } from "./support/testbed.ts";

const KEY = keyIn(0, "key");
const SIGNED = { "cluster-bus-secret": "a-secret-of-sufficient-length" };

interface Setup {
  readonly cluster: Cluster;
  readonly master: Server;
  readonly replica: Server;
  readonly others: readonly Server[];
}

async function setUp(sim: Simulation, directives: Directives = {}): Promise<Setup> {
  const cluster = await startCluster(sim, { directives });
  const master = cluster.servers[0]!;
  await master.must("SET", KEY, "old");
  const replica = await addReplica(cluster, master);
  return { cluster, master, replica, others: cluster.servers.filter((server) => server !== master) };
}

async function recreate(cluster: Cluster, server: Server, directives: Directives = {}): Promise<void> {
  server.kill();
  await cluster.sim.sleep(10);
  const files = { "cluster-config-file": `${server.starts}.conf`, dbfilename: `${server.starts}.rdb` };
  server.directives = { ...server.directives, ...files, ...directives };
  await cluster.retry(server.start(), "PING");
}

async function expectRefusals(server: Server): Promise<void> {
  for (const request of [`SET ${KEY} new`, `GET ${KEY}`, "EVAL return 0", "PUBLISH c m", "CLUSTER SLOTS"])
    expect(await server.call(...request.split(" "))).toContain("CLUSTERDOWN This node has the address");
  expect(await server.call("PSYNC", "?", -1)).toContain("NOMASTERLINK");
  expect(fieldsOf(await server.call("CLUSTER", "INFO"))["cluster_state"]).toBe("fail");
}

for (const [variant, before, after] of [
  ["on a plain bus", {}, {}],
  ["on a signed bus", SIGNED, {}],
  ["without the bus's secret", SIGNED, { "cluster-bus-secret": "" }],
  ["with an outdated secret", SIGNED, { "cluster-bus-secret": "an-earlier-secret-of-that-length" }],
] as const)
  scenario(`an empty node at a dead master's address takes no write, ${variant}`, async (sim) => {
    const { cluster, master, replica, others } = await setUp(sim, before);
    await recreate(cluster, master, after);
    await expectRefusals(master);
    await untilPromoted(sim, replica);
    await untilState(sim, others, "ok");
    await expectRefusals(master);
    await recreate(cluster, master);
    await expectRefusals(master);
    expect(await replica.call("GET", KEY)).toBe("old");
  });

scenario("the conflict outlasts a restart, and ends when the node joins the cluster", async (sim) => {
  const { cluster, master, replica, others } = await setUp(sim);
  await recreate(cluster, master);
  await untilPromoted(sim, replica);
  for (const server of others) await server.must("CLUSTER", "FORGET", master.id);
  master.kill();
  await cluster.retry(master.start(), "PING");
  await expectRefusals(master);
  await replica.must("CLUSTER", "MEET", master.host, PORT);
  await cluster.retry(master, "CLUSTER", "REPLICATE", replica.id);
  await cluster.untilHealthy();
  await master.must("READONLY");
  expect(await master.call("GET", KEY)).toBe("old");
});

scenario("CLUSTER RESET makes a node in conflict a separate server", async (sim) => {
  const { cluster, master } = await setUp(sim);
  await recreate(cluster, master);
  await expectRefusals(master);
  await master.must("CLUSTER", "RESET");
  await sim.sleep(2000);
  expect(await master.call("INCR", KEY)).toBe(1);
});

scenario("no PING stops a solo node that has served a key", async (sim) => {
  const { cluster, master, others } = await setUp(sim);
  const heal = cut(sim, others, [master]);
  await recreate(cluster, master, { "cluster-node-timeout": 60_000 });
  expect(await master.call("INCR", KEY)).toBe(1);
  heal();
  await sim.until("a PING has arrived", () => master.node!.cluster!.state.received.has("ping"));
  expect(await master.call("INCR", KEY)).toBe(2);
  await sim.sleep(2000);
  expect(sim.lines.filter((line) => line.includes("its address belongs to a cluster"))).toHaveLength(1);
});

scenario("a late PING stops a new node that no client has used", async (sim) => {
  const { cluster, master, others } = await setUp(sim);
  const heal = cut(sim, others, [master]);
  await recreate(cluster, master, { "cluster-node-timeout": 60_000 });
  await sim.sleep(4000);
  heal();
  await sim.until("a PING has arrived", () => master.node!.cluster!.state.received.has("ping"));
  await expectRefusals(master);
});

scenario("the dashboard sends no request to another node at a member's address", async (sim) => {
  const { cluster, master, replica } = await setUp(sim);
  const seeds = [{ host: replica.host, port: PORT }];
  const monitor = new Monitor({ kind: "cluster", seeds, targetOf: (address) => address });
  sim.cleanups.push(() => void monitor.stop());
  const portOfMaster = async (): Promise<number> => {
    await monitor.fresh();
    return (await monitor.nodes()).find(({ id }) => id === master.id)!.target.port;
  };
  expect(await portOfMaster()).toBe(PORT);
  await recreate(cluster, master);
  expect(await portOfMaster()).toBe(0);
});

scenario("a new node that restarts before the first PING checks its address again", async (sim) => {
  const { cluster, master, others } = await setUp(sim);
  const heal = cut(sim, others, [master]);
  await recreate(cluster, master);
  master.kill();
  heal();
  await cluster.retry(master.start(), "PING");
  await expectRefusals(master);
});

scenario("a solo node that has served a key stays established after a power failure", async (sim) => {
  const { cluster, master, others } = await setUp(sim);
  const heal = cut(sim, others, [master]);
  await recreate(cluster, master);
  await master.must("SET", KEY, "new");
  master.losePower();
  heal();
  await cluster.retry(master.start(), "PING");
  await sim.until("a PING has arrived", () => master.node!.cluster!.state.received.has("ping"));
  expect(await master.call("SET", KEY, "newer")).toBe("OK");
});

scenario("a joining node does not meet an empty node in place of the sender of the MEET", async (sim) => {
  const { cluster, master } = await setUp(sim);
  const joining = await cluster.startServer();
  await whilePaused(joining, async () => {
    await master.must("CLUSTER", "MEET", joining.host, PORT);
    await sim.sleep(200);
    await recreate(cluster, master);
  });
  await sim.sleep(5000);
  expect(fieldsOf(await joining.call("CLUSTER", "INFO"))).toMatchObject({
    cluster_stats_messages_meet_received: "1",
    cluster_known_nodes: "1",
  });
  await expectRefusals(master);
});

scenario("CLUSTER MEET joins a reset node while the answer to its earlier MEET is pending", async (sim) => {
  const { cluster } = await setUp(sim);
  const [reset, other] = [await cluster.startServer(), await cluster.startServer()];
  await whilePaused(other, async () => {
    await reset.must("CLUSTER", "MEET", other.host, PORT);
    await sim.sleep(200);
    await reset.must("CLUSTER", "RESET", "HARD");
    reset.process!.isPaused = true;
  });
  await sim.sleep(100);
  await other.must("CLUSTER", "MEET", reset.host, PORT);
  reset.process!.isPaused = false;
  await sim.sleep(5000);
  for (const server of [reset, other])
    expect(fieldsOf(await server.call("CLUSTER", "INFO"))["cluster_known_nodes"]).toBe("2");
});

scenario("a clock step and a full disk do not end the address check", async (sim) => {
  const { cluster, master, others } = await setUp(sim);
  const heal = cut(sim, others, [master]);
  await recreate(cluster, master);
  master.volume.capacityBytes = 0;
  sim.stepClock(master.host, 600_000);
  const reply = master.call("SET", KEY, "new");
  await sim.sleep(300);
  heal();
  expect(await reply).toStartWith("-CLUSTERDOWN");
});

scenario("a copy does not write to a node that has replaced a master since the plan", async (sim) => {
  const { cluster, master } = await setUp(sim);
  const deployment = await surveyDeployment({ host: master.host, port: PORT });
  await recreate(cluster, master);
  await master.must("CLUSTER", "RESET");
  const outcome = await TargetWriter.open(deployment).then((writer) => writer.close(), String);
  expect(String(outcome)).toContain(`${master.host}:${PORT} is another node`);
});

scenario("--replace does not write to a standalone server that has started since the plan", async (sim) => {
  const server = await startStandalone(sim, 1);
  await server.must("SET", KEY, "planned");
  const destination = await prepareDestination(
    await surveyDeployment({ host: server.host, port: PORT }),
    { keysByDatabase: new Map(), bytes: 0 },
    { replaces: true, fingerprint: "one", operation: "restore" },
  );
  await killAndRestart(sim, server);
  await server.must("SET", KEY, "another application's");
  const outcome = await destination.begin().then((writer) => writer.close(), String);
  expect(String(outcome)).toContain("since the plan");
  expect(await server.must("DBSIZE")).toBe(1);
});

scenario("a standalone replica warns when an empty master replaces its keys", async (sim) => {
  const master = await startStandalone(sim, 1);
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  await master.must("SET", KEY, "old");
  await untilCaughtUp(sim, replica, master);
  master.directives = { ...master.directives, dbfilename: "other.rdb" };
  await killAndRestart(sim, master);
  await sim.until("the replica is empty", async () => (await replica.call("DBSIZE")) === 0);
  await untilCaughtUp(sim, replica, master);
  expect(sim.lines.filter((line) => line.includes("deleted all keys of this replica"))).toHaveLength(1);
});
