// Tests the dashboard's actions and faults on clusters that slotmesh launched.
import { expect, test } from "bun:test";
import { startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { DashboardClient, spawnDashboard } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { redisCli } from "../../support/servers.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();
/** No node is suspected by accident on a busy machine. */
const config = { "cluster-node-timeout": 60_000 };

async function openPage(cluster: { dashboard(): Promise<string>; nodes: unknown[] }) {
  const page = await DashboardClient.open(scope, await cluster.dashboard());
  await page.untilOk(cluster.nodes.length);
  return page;
}

test("the nodes are polled only while a page is open, and stop() ends the dashboard", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 0 });
  const clients = async () => (await info(cluster.ports[0]!, "clients"))["connected_clients"];
  const url = await cluster.dashboard();
  expect(await cluster.dashboard()).toBe(url);
  expect(await info(cluster.ports[0]!, "commandstats")).not.toHaveProperty(["cmdstat_cluster|nodes"]);
  (await openPage(cluster)).close();
  await eventually(async () => (await clients()) === "1");
  const page = await openPage(cluster);
  await page.plan({ kind: "enable-slot-stats" });
  await cluster.stop();
  expect(await fetch(url).catch(() => "refused")).toBe("refused");
  expect(await cluster.dashboard().catch(String)).toContain("the cluster was stopped");
});

test("a failover has the CLI's plan, and runs only after confirmation", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 1, config });
  const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
  const cli = async (...args: (string | number)[]) =>
    (await run([...slotmesh(TESTED_RUNTIME), "failover", "--port", master.port, ...args].map(String))).output;
  const page = await openPage(cluster);
  const request = { kind: "failover", nodeId: replica.id } as const;

  const plan = await page.plan(request);
  expect(plan.output).toBe(await cli(replica.port, "--dry-run"));
  expect(await page.call("plan", request).catch(String)).toContain("409 another action");
  expect((await page.answer(plan, false)).phase).toEqual({ kind: "cancelled" });
  expect(await page.answer(plan).catch(String)).toContain("409 this plan is not waiting");
  expect(replica.role).toBe("replica");

  expect((await page.answer(await page.plan(request))).phase).toEqual({ kind: "done" });
  await page.untilEntry(`${replica.port} replaced ${master.port} as master`, "demoted");
  await cluster.until("ok");
  expect(await cli(replica.port, "--yes")).toContain(`name the replica to promote: ${master.port}`);
  expect(await cli(master.port, "--yes")).toEndWith(`${master.port} was promoted to master.\n`);
});

test("an outdated plan is refused, and a drained node leaves the overview", async () => {
  await using cluster = await startCluster({ replicas: 0, config });
  const [first, second] = cluster.nodes;
  await cluster.fill(300);
  const page = await openPage(cluster);
  const request = { kind: "drain", nodeId: first!.id } as const;
  const outdated = await page.plan(request);
  await cluster.reshard({ slots: [{ start: 0, end: 9 }], to: second! });
  await page.untilEntry(`10 slots moved from ${first!.port} to ${second!.port}`);
  expect((await page.answer(outdated)).phase).toMatchObject({
    reason: expect.stringContaining("plan again"),
  });

  expect((await page.answer(await page.plan(request))).phase).toEqual({ kind: "done" });
  expect(page.received).toContain('"progress":{"fraction":1,');
  await page.untilEntry(`${first!.port} was removed`);
  await page.untilOk(2);
});

test("interrupting a load measurement restores the nodes' settings", async () => {
  await using cluster = await startCluster({ masters: 2, replicas: 0, config });
  const page = await openPage(cluster);
  const { id } = await page.call("plan", { kind: "rebalance", by: "load" });
  await page.until(() => page.events.action?.output.includes("Turned on"));
  await page.call("interrupt", { id });
  await page.until(() => page.events.action!.phase.kind === "cancelled");
  for (const port of cluster.ports)
    expect(await redisCli(["-p", port, "config", "get", "cluster-slot-stats-enabled"])).toEndWith("\nno\n");
});

test("a migration in progress and a paused node are reported", async () => {
  await using cluster = await startCluster({ masters: 2, replicas: 0, config });
  const [source, target] = cluster.nodes;
  const page = await openPage(cluster);
  await page.call("fault", { kind: "pause", nodeIds: [target!.id] });
  // The reply waits for the paused target.
  const migration = redisCli(
    `-p ${source!.port} cluster migrateslots slotsrange 0 9 20 20 node ${target!.id}`.split(" "),
  );
  await page.until(({ state, migrations }) => state === "down" && migrations.length > 0);
  const slots = [
    { start: 0, end: 9 },
    { start: 20, end: 20 },
  ];
  expect(page.snapshot.migrations).toEqual([{ sourceId: source!.id, targetId: target!.id, slots }]);
  expect(page.node(target!.port).reading).toEqual({ kind: "unreachable", reason: "no answer" });
  expect((await page.call("slots", { by: "keys" })).values[16_383]).toBeNull();
  await page.call("fault", { kind: "heal" });
  await migration;
  await page.untilOk(2);
});

test("a partitioned master is replaced, although the dashboard still reaches it", async () => {
  // On a busy machine, the TLS handshakes of the start can take longer than a short node timeout.
  await using cluster = await startCluster({ config, tls: true });
  for (const { port } of cluster.nodes) {
    const client = await Client.open(port, { tls: cluster.tls });
    await client.ok("CONFIG", "SET", "cluster-node-timeout", DETECTION_MS).finally(() => client.close());
  }
  const page = await openPage(cluster);
  const [master, replica] = [cluster.ownerOf("key"), cluster.replicaOf("key")!];
  await page.call("fault", { kind: "partition", nodeIds: [master.id] });
  const title = `${replica.port} replaced ${master.port} as master`;
  await page.untilEntry(title);
  await page.until(
    ({ state }) => state === "degraded" && page.node(master.port).reading.kind === "reachable",
  );
  expect(page.node(master.port).slots).toEqual([]);
  await page.call("fault", { kind: "heal" });
  await page.untilEntry(title, "demoted");
});

const LAUNCHERS = {
  "cluster.dashboard()": async () => {
    const cluster = await startCluster({ config: { "cluster-node-timeout": DETECTION_MS } });
    scope.defer(cluster.stop);
    return cluster.dashboard();
  },
  "slotmesh cluster --dashboard": async () => {
    const flags = ["--dashboard", "--port", await freePortRun(6), "--cluster-node-timeout", DETECTION_MS];
    return (await spawnDashboard(scope, ["cluster", ...flags])).url;
  },
};

test.each(Object.entries(LAUNCHERS))("%s: restarting a master keeps the keys", async (_, launch) => {
  const page = await DashboardClient.open(scope, await launch());
  const owner = async () => {
    await page.untilOk(6);
    return page.node(Number((await page.call("key", { key: "key" })).owner));
  };
  const rows = () => eventually(async () => (await page.call("key", { key: "key" })).value?.rows);
  const { id, port } = await owner();
  expect(await redisCli(["-p", port], { stdin: "set key value\nwait 1 0\n" })).toBe("OK\n1\n");
  const replica = page.snapshot.nodes.find(({ masterId }) => masterId === id)!;
  await page.call("fault", { kind: "pause", nodeIds: [replica.id] });
  await page.call("fault", { kind: "kill", nodeIds: [id] });
  await page.call("fault", { kind: "restart", nodeIds: [id] });
  await page.call("fault", { kind: "resume", nodeIds: [replica.id] });
  expect(await rows()).toEqual([["value"]]);
  await page.call("fault", { kind: "restart", nodeIds: [(await owner()).id] });
  expect(await rows()).toEqual([["value"]]);
});
