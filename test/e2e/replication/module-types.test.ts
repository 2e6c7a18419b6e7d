// JSON documents and Bloom filters on disk, on replicas and in slot migrations, also with a Redis that lacks them.
import { afterEach, expect, test } from "bun:test";
import type { Report } from "../../../src/admin/doctor/model.ts";
import { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { runCli } from "../../support/copy/cli.ts";
import { startDeployment } from "../../support/copy/deployments.ts";
import { MODULE_KEYS, MODULE_UPDATES, readModuleValues, writeAll } from "../../support/copy/module-values.ts";
import { eventually } from "../../support/eventually.ts";
import { attachReplica, replicationInfo, untilCaughtUp } from "../../support/replication/replication.ts";
import { ownAllSlots, type Server, startRedis, startSlotmesh } from "../../support/servers.ts";

const scope = new Scope();
afterEach(() => scope.close());

const CLUSTER = { "cluster-enabled": "yes", "cluster-node-timeout": 600_000 };
const STANDALONE = { "cluster-enabled": "no" };

const untilText = (client: Client, request: readonly string[], text: string): Promise<true> =>
  eventually(async () => String(await client.must(...request)).includes(text), text);

async function expectReplicated(master: Client, replica: Client): Promise<void> {
  await untilCaughtUp(master, replica);
  expect(await replica.must("DEBUG", "DIGEST")).toBe(await master.text("DEBUG", "DIGEST"));
}

/** Returns the severity and the nodes of each finding about types. */
async function typeFindings({ address }: Server, ...flags: string[]): Promise<string[]> {
  const { findings } = JSON.parse((await runCli(["doctor", address, "--json", ...flags])).stdout) as Report;
  return findings
    .filter(({ id }) => id === "replica-lacks-type")
    .map(({ severity, nodes }) => `${severity} ${nodes.join(" ")}`);
}

test("the values survive an RDB, both forms of the AOF, MIGRATE, a full sync and a partial resync", async () => {
  const [server, other] = await Promise.all([
    startSlotmesh(scope, { ...STANDALONE, appendonly: "yes" }),
    startSlotmesh(scope, STANDALONE),
  ]);
  const master = await server.connect();
  await writeAll(master);
  const expected = await readModuleValues(master);
  const expectReloaded = async (how: string): Promise<void> => {
    await untilText(master, ["INFO", "persistence"], "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0");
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
});

test("an atomic slot migration moves the values, and the target logs them", async () => {
  const cluster = await startDeployment(scope, { masters: 2, flags: { appendonly: "yes" } });
  const [source, target] = await Promise.all([cluster.masters[0]!.connect(), cluster.masters[1]!.connect()]);
  await writeAll(cluster.client);
  const expected = await readModuleValues(cluster.client);
  await source.ok(
    "CLUSTER",
    "MIGRATESLOTS",
    "SLOTSRANGE",
    1,
    8191,
    "NODE",
    await target.text("CLUSTER", "MYID"),
  );
  await untilText(source, ["CLUSTER", "GETSLOTMIGRATIONS"], "success");
  expect(await readModuleValues(target)).toEqual(expected);
  await target.ok("DEBUG", "LOADAOF");
  expect(await readModuleValues(target)).toEqual(expected);
});

test("doctor names a standalone Redis replica only while the master has such keys", async () => {
  const [server, redis] = await Promise.all([startSlotmesh(scope, STANDALONE), startRedis(scope)]);
  const master = await server.connect();
  const replica = await attachReplica(redis, server);
  await replica.ok("CONFIG", "SET", "requirepass", "unknown to doctor");
  await master.ok("ACL", "SETUSER", "narrow", "on", ">secret", "+info", "+cluster|nodes");
  await master.ok("JSON.SET", "doc", "$", "{}");
  await untilText(master, ["INFO", "replication"], `unconfirmed_replicas:${redis.address}`);
  expect(await typeFindings(server, "--user", "narrow", "--pass", "secret")).toEqual([
    `serious ${redis.address}`,
  ]);
  await redis.stop();
  expect(await typeFindings(server)).toEqual([`warning ${redis.address}`]);
  await master.must("DEL", "doc");
  expect(await typeFindings(server)).toEqual([]);
});

test("a Redis cluster node gets neither a failover nor slots with such keys", async () => {
  const servers = await Promise.all([
    startSlotmesh(scope, CLUSTER),
    startRedis(scope, CLUSTER),
    startRedis(scope, CLUSTER),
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

  expect(await typeFindings(server)).toEqual([`serious ${redisReplica.address}`]);
  const flags = ["--port", String(server.port), "--yes"];
  expect((await runCli(["failover", String(redisReplica.port), ...flags])).output).toContain(
    `${redisReplica.address} cannot store the Bloom filters (MBbloom--) of ${server.address}`,
  );
  expect((await runCli(["rebalance", "--weight", `${server.port}=0`, ...flags])).output).toContain(
    `has the type "MBbloom--", which ${redisMaster.address} does not support`,
  );
  expect(await master.must("BF.EXISTS", "filter", "item")).toBe(1);
});
