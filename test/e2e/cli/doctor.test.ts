// Runs `slotmesh doctor` against real slotmesh, Redis and Valkey servers.
import { afterEach, expect, test } from "bun:test";
import type { Report } from "../../../src/admin/doctor/model.ts";
import { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { DashboardClient, spawnDashboard } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { run } from "../../support/process.ts";
import { startProxy } from "../../support/proxy/proxy.ts";
import { variants } from "../../support/repetitions.ts";
import { startSentinel } from "../../support/replication/sentinels.ts";
import { type Flags, MAIN, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa, validDays } from "../../support/tls.ts";

const scope = new Scope();
afterEach(() => scope.close());

const password = "open-sesame";
const CLUSTER = { "cluster-enabled": "yes", "cluster-node-timeout": 600_000, masterauth: password };

const slotmesh = (...words: (string | number)[]): ReturnType<typeof run> =>
  run([process.execPath, MAIN, ...words.map(String)], { env: { REDISCLI_AUTH: password } });

/** Returns `severity id` for each finding. Checks the exit status, and that no secret is printed. */
async function doctor(...words: (string | number)[]): Promise<string[]> {
  const { code, stdout, output } = await slotmesh("doctor", "--json", ...words);
  expect(output).not.toMatch(/sesame|[0-9a-f]{64}/);
  const { ok, findings } = JSON.parse(stdout) as Report;
  expect(code).toBe(ok ? 0 : 1);
  return findings.map(({ severity, id }) => `${severity} ${id}`);
}

/** Makes the first servers masters, and each further server a replica of the master at the same position. */
async function form(servers: readonly Server[], masterCount: number): Promise<Client[]> {
  const clients = await Promise.all(servers.map((server) => server.connect()));
  const ids = await Promise.all(clients.map((client) => client.text("CLUSTER", "MYID")));
  const boundary = (i: number): number => Math.floor((i * 16_384) / masterCount);
  for (const [i, client] of clients.entries()) {
    await client.ok("CLUSTER", "SET-CONFIG-EPOCH", i + 1);
    if (i < masterCount) await client.ok("CLUSTER", "ADDSLOTSRANGE", boundary(i), boundary(i + 1) - 1);
  }
  for (const [i, client] of clients.entries())
    for (const { port } of servers.slice(0, i)) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
  for (const [i, client] of clients.slice(masterCount).entries()) {
    await eventually(async () => (await client.ask("CLUSTER", "REPLICATE", ids[i]!)) === "OK");
    await eventually(async () => (await client.text("INFO")).includes("master_link_status:up"));
    // With a long node timeout, gossip would take many seconds to spread the new role.
    for (const { port } of servers) await client.ok("CLUSTER", "MEET", "127.0.0.1", port);
  }
  for (const client of clients)
    await eventually(async () => {
      const view = await client.text("CLUSTER", "NODES");
      const isAgreed =
        !view.includes("handshake") &&
        ids.every((id) => view.includes(`${id} 127.0.0.1`)) &&
        // After a handshake with a replica, Redis learns the replica's master only from the next heartbeat.
        !view.includes("slave - ") &&
        view.match(/[ ,]master /g)?.length === masterCount;
      return isAgreed && (await client.text("CLUSTER", "INFO")).includes("cluster_state:ok");
    });
  return clients;
}

test("a safe slotmesh cluster has no finding, until a zone has a whole shard or a node stalls", async () => {
  const startIn = (zone: string): Promise<Server> => {
    const flags = {
      ...CLUSTER,
      appendonly: "yes",
      "availability-zone": zone,
      "cluster-bus-secret": "bus-sesame",
    };
    return startSlotmesh(scope, flags, { password });
  };
  const servers = await Promise.all(Array.from("abcbca", startIn));
  const [{ port }] = servers as [Server];
  const clients = await form(servers, 3);
  expect(await slotmesh("doctor", port)).toMatchObject({
    code: 0,
    output: expect.stringMatching(
      /^A failover loses no .*\n6 nodes in 3 failure domains: nothing serious, 0 warnings, 0 notes\n$/s,
    ),
  });
  expect((await slotmesh("status", port)).output).not.toContain("doctor");

  await clients[3]!.ok("CONFIG", "SET", "availability-zone", "a");
  expect(await slotmesh("status", port)).toMatchObject({
    code: 0,
    output: expect.stringMatching(/\nplacement is unsafe: .*slotmesh doctor\)\n$/),
  });
  servers[1]!.child.kill("SIGSTOP");
  scope.defer(() => servers[1]!.child.kill("SIGCONT"));
  expect(await doctor(port)).toEqual(["serious node-unreachable", "serious shard-in-one-domain"]);
});

const PRODUCTS = {
  "Redis 7.0": (flags: Flags, options: object) => startRedis7(scope, flags, options),
  redis: (flags: Flags, options: object) => startPeer(scope, "redis", flags, options),
  valkey: (flags: Flags, options: object) => startPeer(scope, "valkey", flags, options),
};

for (const product of variants(["Redis 7.0", "redis", "valkey"] as const, 0, 2))
  test.skipIf(product !== "Redis 7.0" && !hasPeer(product))(
    `the problems of a ${product} cluster with TLS`,
    async () => {
      const tls = new TestCa(tempDir(scope)).issue("node", validDays(-1, 3));
      const flags = { ...CLUSTER, "tls-cluster": "yes", "tls-replication": "yes", "tls-auth-clients": "no" };
      const servers = await Promise.all([1, 2].map(() => PRODUCTS[product](flags, { password, tls })));
      const [master, replica] = (await form(servers, 1)) as [Client, Client];
      await master.mustAll([
        ["CONFIG", "SET", "masterauth", "", "maxmemory-policy", "volatile-lru"],
        ["ACL", "SETUSER", "app", "on", ">app-sesame"],
      ]);
      await replica.ok("CLIENT", "PAUSE", 600_000, "WRITE");
      await master.ok("SET", "key", "value");
      await master.ok("CONFIG", "SET", "maxmemory", 1);
      expect(await doctor(servers[0]!.port, ...tls.cliArgs)).toEqual([
        "serious single-domain",
        "serious too-few-masters",
        "serious memory-low",
        "serious certificate-expiring",
        "serious users-differ",
        "warning replica-lagging",
        "warning no-persistence",
        "warning no-masterauth",
        "warning settings-differ",
      ]);
    },
  );

test("open and uncovered slots are found, and a narrow user learns what was not checked", async () => {
  const servers = await Promise.all([1, 2].map(() => startRedis7(scope, CLUSTER, { password })));
  const [{ port }] = servers as [Server];
  const [first, second] = (await form(servers, 2)) as [Client, Client];
  await first.ok("CLUSTER", "SETSLOT", 1, "MIGRATING", await second.text("CLUSTER", "MYID"));
  await first.ok("CLUSTER", "DELSLOTS", 0);
  await first.ok("ACL", "SETUSER", "viewer", "on", `>${password}`, "+cluster|nodes", "+cluster|info");
  await eventually(async () => (await first.text("CLUSTER", "INFO")).includes("cluster_state:fail"));

  const { code, output } = await slotmesh("doctor", port, "--user", "viewer");
  expect(code).toBe(1);
  for (const text of [
    "serious cluster-down",
    "1 slot has no master: 0.",
    "1 slot is migrating or importing: 1.",
    "1 node rejected INFO, CLUSTER SHARDS, CONFIG GET, ACL LIST. Not checked: ",
    "Connect as a user that has +info +cluster|shards +config|get +acl|list.",
    "1 node rejected the user, so only the placement was checked: WRONGPASS",
  ])
    expect(output).toContain(text);
});

test("the dashboard surveys again after a change, and does not repeat denied requests", async () => {
  const servers = await Promise.all([1, 2].map(() => startRedis7(scope, CLUSTER, { password })));
  const clients = await form(servers, 1);
  for (const client of clients)
    await client.ok(
      "ACL",
      "SETUSER",
      "viewer",
      "on",
      `>${password}`,
      "+info",
      "+cluster|nodes",
      "+cluster|info",
      "+cluster|shards",
    );
  const { url } = await spawnDashboard(scope, ["dashboard", servers[0]!.port, "--user", "viewer"], {
    env: { REDISCLI_AUTH: password },
  });
  const dashboard = await DashboardClient.open(scope, url);
  const untilFound = (wanted: string): Promise<boolean> =>
    eventually(async () => (await dashboard.call("doctor", {})).findings.some(({ id }) => id === wanted));
  await untilFound("not-checked");
  await clients[0]!.ok("ACL", "LOG", "RESET");
  await servers[1]!.stop("SIGKILL");
  await untilFound("no-replica");
  expect(await clients[0]!.must("ACL", "LOG")).toEqual([]);
});

test("a standalone server is checked alone, and an unusable address is an error", async () => {
  const server = await startRedis7(scope, {}, { password });
  const client = await server.connect();
  expect(await doctor(server.port)).toEqual([
    "serious no-replica",
    "warning no-persistence",
    "note standalone",
  ]);
  await client.ok("ACL", "SETUSER", "viewer", "on", `>${password}`, "+info");
  expect(await doctor(server.port, "--user", "viewer")).toEqual([
    "serious no-replica",
    "warning not-checked",
    "note standalone",
  ]);
  expect(await slotmesh("doctor", server.port, "--pass", "wrong")).toMatchObject({
    code: 1,
    stdout: "",
    output: expect.stringContaining("rejected AUTH: WRONGPASS"),
  });
});

test("a sentinel and a proxy are refused", async () => {
  const { address } = await startRedis7(scope, {}, { password });
  const targets = {
    sentinel: await startSentinel(scope, "redis", [], { password }),
    proxy: await startProxy(scope, { servers: [`${address}:1`], redis_auth: password }),
  };
  for (const [kind, { port }] of Object.entries(targets))
    expect(await slotmesh("doctor", port)).toMatchObject({
      code: 1,
      output: `slotmesh doctor: 127.0.0.1:${port} is a ${kind}: give the address of a master or a replica\n`,
    });
});

test("a node with the certificate of another machine is found, unless all certificates have the name in --sni", async () => {
  const ca = new TestCa(tempDir(scope));
  const tls = ca.issue("node", { hosts: ["127.0.0.1", "common.test"] });
  const foreign = ca.issue("node", { hosts: ["10.0.0.11", "common.test"] });
  const flags = { ...CLUSTER, "tls-cluster": "yes", "tls-auth-clients": "no" };
  const servers = await Promise.all([1, 2].map(() => startSlotmesh(scope, flags, { password, tls })));
  const [, second] = await form(servers, 2);
  await second!.ok("CONFIG", "SET", ...Object.entries(foreign.flags).flat());
  const args = [servers[0]!.port, ...tls.cliArgs];
  expect((await slotmesh("doctor", ...args)).output).toMatch(
    new RegExp(
      `serious certificate-mismatch\\n.* not valid for 127.0.0.1.*\\n  nodes:  127.0.0.1:${servers[1]!.port}\\n`,
    ),
  );
  expect((await doctor(...args, "--sni", "common.test")).join()).not.toContain("certificate-mismatch");
});
