// Tests the dashboard on standalone servers and solo nodes, and on the handles of a server and a Sentinel set.
import { afterEach, expect, test } from "bun:test";
import { type AddressInfo, createServer } from "node:net";
import type { NodeState } from "../../../src/dashboard/polling/model.ts";
import { startSentinels, startServer } from "../../../src/embed/index.ts";
import { Scope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { DashboardClient, spawnDashboard } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { longTest, variants } from "../../support/repetitions.ts";
import { type Flags, type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = new Scope();
afterEach(() => scope.close());

type Start = (flags: Flags) => Promise<Server>;

const SERVERS: readonly (readonly [string, Start])[] = [
  ["Redis 7", (flags) => startRedis7(scope, flags)],
  ["slotmesh", (flags) => startSlotmesh(scope, { ...flags, "cluster-enabled": "no" })],
  ...PEERS.filter(hasPeer).map((peer): [string, Start] => [peer, (flags) => startPeer(scope, peer, flags)]),
];

const hasOneKey = ({ reading }: NodeState): boolean => reading.kind === "reachable" && reading.keys === 1;

async function textOf(page: DashboardClient, line: string, database = 0): Promise<string> {
  const confirmedIds = page.snapshot.nodes.map(({ id }) => id);
  const result = await page.call("command", { line, database, confirmedIds });
  return result.kind === "replies" ? result.replies.map(({ node, text }) => `${node} ${text}`).join() : "";
}

test.each(variants(SERVERS, 0))("%s: replicas that join, fail and are promoted", async (_, start) => {
  const flags = { "repl-diskless-sync-delay": 0 };
  const [master, first, second] = await Promise.all([start(flags), start(flags), start(flags)]);
  const [firstClient, secondClient] = await Promise.all([first.connect(), second.connect()]);
  await firstClient.ok("REPLICAOF", "127.0.0.1", master.port);
  // The master lists this replica under another address.
  const { url } = await spawnDashboard(scope, ["dashboard", `localhost:${first.port}`, "--allow-changes"]);
  const page = await DashboardClient.open(scope, url);
  await page.untilOk(2);
  expect(page.snapshot.kind).toBe("standalone");
  expect(page.node(first.port)).toMatchObject({ role: "replica", masterId: page.node(master.port).id });

  expect(await textOf(page, "SET key value", 3)).toBe(`${master.port} OK`);
  await page.until(({ nodes }) => nodes.every(hasOneKey));
  expect(await page.call("databases", {})).toEqual({ count: 16 });
  expect((await page.call("scan", { pattern: "*" })).items).toEqual([]);
  await eventually(
    async () => (await page.call("scan", { pattern: "*", database: 3 })).items[0]?.key === "key",
  );
  await eventually(async () =>
    (await page.call("doctor", {})).findings.some(({ id }) => id === "standalone"),
  );
  expect(await page.call("plan", { kind: "rebalance", by: "slots" }).catch(String)).toContain(
    "needs a cluster",
  );

  await secondClient.ok("REPLICAOF", "127.0.0.1", master.port);
  await page.untilEntry(`${second.port} joined as a replica of ${master.port}`);
  await master.stop();
  await page.until(({ state }) => state === "down" && page.node(master.port).reading.kind === "unreachable");
  await secondClient.ok("REPLICAOF", "NO", "ONE");
  await page.untilEntry(`${second.port} replaced ${master.port} as master`);
  await page.until(({ state }) => state === "degraded");
  expect(await textOf(page, "DBSIZE")).toStartWith(`${second.port} `);
});

test.each(SERVERS.slice(0, 2))("%s: only a verified or named replica gets the password", async (_, start) => {
  const flags = { masterauth: "secret", "repl-diskless-sync-delay": 0 };
  const [master, replica] = await Promise.all([start(flags), start(flags)]);
  for (const server of [master, replica])
    await (await server.connect()).ok("CONFIG", "SET", "requirepass", "secret");
  const logIn = async (server: Server, ...login: string[]): Promise<Client> => {
    const client = await server.connect();
    await client.ok("AUTH", ...login);
    return client;
  };
  await (await logIn(replica, "secret")).ok("REPLICAOF", "127.0.0.1", master.port);
  const open = async (...more: string[]): Promise<DashboardClient> => {
    const args = ["dashboard", `127.0.0.1:${master.port}`, ...more, "--pass", "secret"];
    return await DashboardClient.open(scope, (await spawnDashboard(scope, args)).url);
  };
  const page = await open();
  await page.untilOk(2);

  let received = "";
  const listener = createServer((socket) =>
    socket.on("error", () => {}).on("data", (chunk) => (received += String(chunk))),
  );
  await new Promise<void>((resolve) => listener.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void listener.close());
  const { port } = listener.address() as AddressInfo;
  await (await logIn(master, "secret")).ok("ACL", "SETUSER", "copier", "on", ">own", "+psync", "+replconf");
  const copier = await logIn(master, "copier", "own");
  await copier.ok("REPLCONF", "listening-port", port, "ip-address", "127.0.0.1");
  copier.write("PSYNC ? -1\r\n");
  await page.until(({ nodes }) => nodes.length === 3);
  expect(page.node(port).reading).toMatchObject({ reason: expect.stringContaining("has not proved") });
  await page.call("doctor", {});
  await page.call("command", { line: "PING", nodeId: page.node(port).id }).catch(String);
  expect([received, page.node(replica.port).reading.kind]).toEqual(["", "reachable"]);

  await open(`127.0.0.1:${port}`);
  await eventually(() => received.includes("secret"));
});

test("a solo node with TLS and users is a single server, until it gets slots", async () => {
  const server = await startServer({ tls: true, users: { default: "off" } });
  scope.defer(() => server.stop());
  const page = await DashboardClient.open(scope, await server.dashboard());
  await page.untilOk(1);
  expect(page.snapshot.kind).toBe("standalone");
  expect(await textOf(page, "SET key value", 2)).toBe(`${server.port} OK`);
  await eventually(async () => (await page.call("doctor", {})).findings.length > 0);

  const nodeIds = [page.node(server.port).id];
  await page.call("fault", { kind: "restart", nodeIds });
  expect(await textOf(page, "GET key", 2)).toBe(`${server.port} "value"`);
  expect(await page.call("fault", { kind: "partition", nodeIds }).catch(String)).toContain("only a cluster");
  await page.call("fault", { kind: "kill", nodeIds });
  await page.until(({ state }) => state === "unreachable");
  await page.call("fault", { kind: "heal" });
  await page.untilOk(1);

  await server.reset();
  expect(await textOf(page, "CLUSTER ADDSLOTSRANGE 0 16383")).toBe(`${server.port} OK`);
  await page.until(({ kind, state }) => kind === "cluster" && state === "ok");
});

test("the calls that concern slots work on a solo node", async () => {
  const server = await startServer();
  scope.defer(() => server.stop());
  await server.command("SET", "key", "value");
  const page = await DashboardClient.open(scope, await server.dashboard());
  await page.untilOk(1);
  expect(page.node(server.port).slots).toEqual([{ start: 0, end: 16_383 }]);
  await eventually(async () => (await page.call("slots", { by: "keys" })).values[12_539] === 1);
  await eventually(async () => (await page.call("key", { key: "{key}" })).slot === 12_539);
  await eventually(async () => {
    const action = await page.answer(await page.plan({ kind: "enable-slot-stats" }));
    return action.phase.kind === "done";
  });
});

test("the internal user stays on its server, and returns after a reset", async () => {
  const server = await startServer({ users: { default: "off" } });
  scope.defer(() => server.stop());
  const replica = await startRedis7(scope);
  const page = await DashboardClient.open(scope, await server.dashboard());
  await page.untilOk(1);
  const seeded = await server.snapshot();
  expect(await textOf(page, "ACL SETUSER copier on nopass +psync +replconf +ping")).toEndWith("OK");
  const client = await replica.connect();
  await client.ok("CONFIG", "SET", "masteruser", "copier", "masterauth", "any");
  await client.ok("REPLICAOF", "127.0.0.1", server.port);
  // This replica would reject the internal user.
  await page.until(({ nodes }) => nodes.filter(({ reading }) => reading.kind === "reachable").length === 2);
  await server.restore(seeded);
  expect(await textOf(page, "ACL USERS")).toMatch(/ 1\) "default"\n2\) "slotmesh-internal"$/);
  await server.reset();
  expect(await textOf(page, "ACL WHOAMI")).toEndWith('"slotmesh-internal"');
});

test("an embedded Sentinel set with TLS and a password has a console and faults", async () => {
  const set = await startSentinels({
    sentinels: 1,
    tls: true,
    config: { requirepass: "secret" },
    downAfterMs: 120_000,
  });
  scope.defer(() => set.stop());
  const page = await DashboardClient.open(scope, await set.dashboard());
  await page.untilOk(3);
  const { port, replicaPorts } = set.masters[0]!;
  expect(await textOf(page, "SET key value", 1)).toBe(`${port} OK`);
  expect(await textOf(page, "SENTINEL MASTERS", 1)).toStartWith(`${set.sentinels[0]!.port} 1)  1) "name"`);
  await page.call("fault", { kind: "kill", nodeIds: [page.node(replicaPorts[0]!).id] });
  await page.until(({ state }) => state === "degraded");
  await page.call("fault", { kind: "heal" });
  await page.untilOk(3);
});

longTest("restarts around a Sentinel failover keep the keys", async () => {
  const set = await startSentinels({ downAfterMs: 5000 });
  scope.defer(() => set.stop());
  const page = await DashboardClient.open(scope, await set.dashboard());
  await page.untilOk(5);
  const [master, replica] = [set.masters[0]!.port, set.masters[0]!.replicaPorts[0]!];
  await textOf(page, "SET key value");
  await page.until(() => hasOneKey(page.node(replica)));
  await page.call("fault", { kind: "kill", nodeIds: [page.node(master).id] });
  await page.call("fault", { kind: "heal" });
  await page.until(({ state }) => state === "ok" && page.node(replica).role === "master");
  await page.call("fault", { kind: "restart", nodeIds: [page.node(replica).id] });
  expect(await textOf(page, "GET key")).toBe(`${replica} "value"`);
  expect(await textOf(page, "ROLE")).toStartWith(`${replica} 1) "master"`);
});
