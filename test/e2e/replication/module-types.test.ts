// JSON documents and Bloom filters on disk, on replicas and in slot migrations, also with a Redis that lacks them.
// Outside a soak, sim/contract/node.test.ts covers what the soak tests here check with real processes.
import { afterEach, expect, test } from "bun:test";
import { appendFileSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { diagnose } from "../../../src/admin/doctor/diagnosis.ts";
import type { DoctorSurvey } from "../../../src/admin/doctor/facts.ts";
import { ClusterSurveyor, surveyServer } from "../../../src/admin/doctor/survey.ts";
import { failover } from "../../../src/admin/failover.ts";
import { LiveCluster } from "../../../src/admin/live-cluster.ts";
import { StepRunner } from "../../../src/admin/placement/step-runner.ts";
import { placeNodes } from "../../../src/admin/placement/survey.ts";
import { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { runCli } from "../../support/copy/cli.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { RecordingUi } from "../../support/copy/operator-ui.ts";
import { MODULE_KEYS, MODULE_UPDATES, readModuleValues, writeAll } from "../../support/copy/module-values.ts";
import { eventually } from "../../support/eventually.ts";
import { longTest } from "../../support/repetitions.ts";
import { attachReplica, replicationInfo, untilCaughtUp } from "../../support/replication/replication.ts";
import { encodeRequest } from "../../support/resp.ts";
import { ownAllSlots, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = new Scope();
afterEach(() => scope.close());

const CLUSTER = { "cluster-enabled": "yes", "cluster-node-timeout": 600_000 };
const STANDALONE = { "cluster-enabled": "no" };

const UNCHECKED = { "repl-check-commands": "no" };

const untilText = (client: Client, request: readonly string[], text: string): Promise<true> =>
  eventually(async () => String(await client.must(...request)).includes(text), text);

async function expectReplicated(master: Client, replica: Client): Promise<void> {
  await untilCaughtUp(master, replica);
  expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.text("DEBUG", "DIGEST"));
}

/** Compares the severity and the nodes of each finding about types. Polls, because a survey waits only 5 s for a node. */
const untilTypeFindings = (survey: () => Promise<DoctorSurvey>, expected: string[]): Promise<true> =>
  eventually(async () => {
    const findings = diagnose(await survey()).findings.filter(({ id }) => id === "replica-lacks-type");
    expect(findings.map(({ severity, nodes }) => `${severity} ${nodes.join(" ")}`)).toEqual(expected);
    return true;
  }, "the findings about types");

longTest(
  "the values survive an RDB, both forms of the AOF, MIGRATE, a full sync and a partial resync",
  async () => {
    const [server, other] = await Promise.all([
      startSlotmesh(scope, { ...STANDALONE, appendonly: "yes" }),
      startSlotmesh(scope, STANDALONE),
    ]);
    const master = await server.connect();
    await writeAll(master);
    const expected = await readModuleValues(master);
    const expectReloaded = async (how: string): Promise<void> => {
      await untilText(
        master,
        ["INFO", "persistence"],
        "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0",
      );
      await master.ok("DEBUG", how);
      expect(await readModuleValues(master)).toEqual(expected);
    };
    await expectReloaded("LOADAOF");
    for (const preamble of ["no", "yes"]) {
      await master.ok("CONFIG", "SET", "aof-use-rdb-preamble", preamble);
      await master.must("BGREWRITEAOF");
      await expectReloaded("LOADAOF");
    }
    await expectReloaded("RELOAD");

    await master.ok("MIGRATE", "127.0.0.1", other.port, "", 0, 600_000, "COPY", "KEYS", ...MODULE_KEYS);
    expect(await (await other.connect()).must("DEBUG", "DIGEST")).toBe(await master.text("DEBUG", "DIGEST"));

    const replica = await attachReplica(other, server);
    await expectReplicated(master, replica);
    await master.must("CLIENT", "KILL", "TYPE", "replica");
    await writeAll(master, MODULE_UPDATES);
    await expectReplicated(master, replica);
    expect(await master.text("INFO", "stats")).toContain("sync_full:1\r\n");
    expect((await replicationInfo(master)).get("module_types_unconfirmed_replicas")).toBe("");
  },
);

test("an AOF loads without a write that a script has hidden, but not with a write beyond a limit", async () => {
  const server = await startSlotmesh(scope, { ...STANDALONE, appendonly: "yes", appendfsync: "always" });
  const client = await server.connect();
  await client.must("EVAL", "redis.set_repl(redis.REPL_NONE) redis.call('JSON.SET', 'hidden', '$', '[]')", 0);
  await client.must("JSON.ARRAPPEND", "hidden", "$", 1);
  await client.ok("JSON.SET", "kept", "$", "[]");
  await client.ok("DEBUG", "LOADAOF");
  expect(await client.must("KEYS", "*")).toEqual(["kept"]);

  const folder = join(server.dir, "appendonlydir");
  const file = readdirSync(folder).find((name) => name.endsWith(".incr.aof"))!;
  const tooDeep = "[".repeat(127) + "]".repeat(127);
  appendFileSync(join(folder, file), encodeRequest(["JSON.ARRAPPEND", "kept", "$", tooDeep]));
  await expect(client.ok("DEBUG", "LOADAOF")).rejects.toThrow();
  await server.child.waitForOutput("a JSON.ARRAPPEND that fails here (ERR recursion limit exceeded");
});

longTest("an atomic migration and MIGRATE move a large document that is being changed", async () => {
  const cluster = await startDeployment(scope, { masters: 2, flags: { appendonly: "yes" } });
  const [source, target] = await Promise.all([cluster.masters[0]!.connect(), cluster.masters[1]!.connect()]);
  const padding = Array.from({ length: 200_000 }, (_, i) => `item ${i}`);
  const log: number[] = [];
  const appendDuring = async (work: Promise<unknown>): Promise<void> => {
    const state = { isDone: false };
    const done = work.finally(() => (state.isDone = true));
    do await cluster.client.must("JSON.ARRAPPEND", "b", "$.log", log.push(log.length + 1));
    while (!state.isDone);
    await done;
    expect(await cluster.client.must("JSON.GET", "b")).toBe(JSON.stringify({ log, padding }));
  };
  await source.ok("JSON.SET", "b", "$", JSON.stringify({ log, padding }));
  const slot = Number(await source.must("CLUSTER", "KEYSLOT", "b"));
  const [sourceId, targetId] = [await source.text("CLUSTER", "MYID"), await target.text("CLUSTER", "MYID")];

  await source.ok("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", slot, slot, "NODE", targetId);
  await appendDuring(untilText(source, ["CLUSTER", "GETSLOTMIGRATIONS"], "success"));
  await target.ok("DEBUG", "LOADAOF");

  await source.ok("CLUSTER", "SETSLOT", slot, "IMPORTING", targetId);
  await target.ok("CLUSTER", "SETSLOT", slot, "MIGRATING", sourceId);
  await appendDuring(target.ok("MIGRATE", "127.0.0.1", cluster.port, "b", 0, 600_000));
});

test("doctor names a standalone Redis replica only while the master has such keys", async () => {
  const [server, redis] = await Promise.all([
    startSlotmesh(scope, { ...STANDALONE, ...UNCHECKED }),
    startRedis7(scope),
  ]);
  const master = await server.connect();
  const replica = await attachReplica(redis, server);
  await replica.ok("CONFIG", "SET", "requirepass", "unknown to doctor");
  await master.ok("ACL", "SETUSER", "narrow", "on", ">secret", "+info", "+cluster|nodes");
  await master.ok("JSON.SET", "doc", "$", "{}");
  await untilText(master, ["INFO", "replication"], `unconfirmed_replicas:${redis.address}`);
  const narrow = { host: "127.0.0.1", port: server.port, username: "narrow", password: "secret" };
  await untilTypeFindings(() => surveyServer(narrow), [`serious ${redis.address}`]);
  await redis.stop();
  await untilTypeFindings(() => surveyServer(narrow), [`warning ${redis.address}`]);
  await master.must("DEL", "doc");
  await untilTypeFindings(() => surveyServer(narrow), []);
});

test("a Redis cluster node gets neither a failover, also for placement, nor slots with such keys", async () => {
  const servers = await Promise.all([
    startSlotmesh(scope, { ...CLUSTER, ...UNCHECKED }),
    startRedis7(scope, CLUSTER),
    startRedis7(scope, CLUSTER),
  ]);
  const [server, redisReplica, redisMaster] = servers;
  const clients = await Promise.all(servers.map((each) => each.connect()));
  const [master, replica] = [clients[0]!, clients[1]!];
  for (const [i, client] of clients.entries()) await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
  await ownAllSlots(server);
  const meetAll = async (client: Client): Promise<void> => {
    for (const { port } of servers) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
  };
  await Promise.all(clients.map(meetAll));
  const masterId = await master.text("CLUSTER", "MYID");
  await eventually(async () => (await replica.ask("CLUSTER", "REPLICATE", masterId)) === "OK");
  await untilText(replica, ["INFO", "replication"], "master_link_status:up");
  // With a long node timeout, gossip would take many seconds to spread the new role.
  await Promise.all(clients.map(meetAll));
  for (const client of clients) await untilText(client, ["CLUSTER", "NODES"], `slave ${masterId}`);
  await master.must("BF.ADD", "filter", "item");

  const cluster = await LiveCluster.connect({ host: "127.0.0.1", port: server.port });
  scope.defer(() => cluster.close());
  const { nodes } = await cluster.untilAgreed();
  await untilTypeFindings(() => new ClusterSurveyor().survey(cluster), [`serious ${redisReplica.address}`]);
  const refusal = `${redisReplica.address} cannot store the Bloom filters (MBbloom--) of ${server.address}`;
  const node = await replica.text("CLUSTER", "MYID");
  const ui = new RecordingUi();
  await expect(failover(cluster, { node }, ui)).rejects.toThrow(refusal);
  const placement = new StepRunner(cluster, placeNodes(nodes, new Map()), {}, ui);
  await expect(placement.run([{ kind: "failover", node, master: masterId }])).rejects.toThrow(refusal);
  const flags = ["--port", String(server.port), "--yes"];
  expect((await runCli(["rebalance", "--weight", `${server.port}=0`, ...flags])).output).toContain(
    `has the type "MBbloom--", which ${redisMaster.address} does not support`,
  );
  expect(await master.must("BF.EXISTS", "filter", "item")).toBe(1);
});
