// Tests the console through the dashboard's API: routing, confirmation, read-only mode and limits.
import { beforeAll, expect, test } from "bun:test";
import { type AddressInfo, createServer } from "node:net";
import { runLine } from "../../../src/dashboard/console/console.ts";
import type { ConsoleRequest, NodeReply } from "../../../src/dashboard/console/model.ts";
import { Dashboard } from "../../../src/dashboard/dashboard.ts";
import { discover } from "../../../src/dashboard/polling/discovery.ts";
import { Monitor } from "../../../src/dashboard/polling/monitor.ts";
import { NO_ANSWER } from "../../../src/dashboard/polling/probe.ts";
import type { EmbeddedCluster } from "../../../src/embed/api.ts";
import { startCluster } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { DashboardClient } from "../../support/dashboard-client.ts";
import { eventually } from "../../support/eventually.ts";

const PASSWORD = "hunter2";
const SLOT_OF_KEY = 12_539;

const scope = fileScope();
let cluster: EmbeddedCluster;
let page: DashboardClient;
let viewer: DashboardClient;
/** The owner of `key`, and the other master. */
let owner: number;
let other: number;

type Options = Omit<ConsoleRequest, "line">;

const deployment = (): ReturnType<typeof discover> =>
  discover({ host: "127.0.0.1", port: owner, password: PASSWORD });
const on = (port: number): Options => ({ nodeId: page.node(port).id });

/** Confirms if necessary. */
async function run(line: string, options: Options = {}): Promise<readonly NodeReply[]> {
  const result = await page.call("command", { line, ...options });
  return result.kind === "replies" ? result.replies : run(line, { ...options, confirmedIds: result.nodeIds });
}

const textOf = async (line: string, options?: Options): Promise<string> =>
  (await run(line, options))[0]!.text;

beforeAll(async () => {
  const config = { requirepass: PASSWORD, "cluster-node-timeout": 120_000 };
  cluster = await startCluster({ masters: 2, replicas: 1, config });
  scope.defer(() => cluster.stop());
  owner = cluster.ownerOf("key").port;
  other = cluster.ownerOf("b").port;
  const readOnly = await Dashboard.start(await deployment(), { canChange: false });
  scope.defer(() => readOnly.stop());
  page = await DashboardClient.open(scope, await cluster.dashboard());
  viewer = await DashboardClient.open(scope, readOnly.url);
  await Promise.all([page.untilOk(4), viewer.untilOk(4)]);
});

test("a command goes to its key's owner, to all masters, or to the chosen node", async () => {
  expect(await run(String.raw`set key "a b\xff"`)).toEqual([
    { node: `${owner}`, text: "OK", isError: false },
  ]);
  expect(await run("EVAL_RO 'return 1' 1 b")).toMatchObject([{ node: `${other}` }]);
  expect(new Set((await run("PING")).map(({ node }) => Number(node)))).toEqual(new Set([owner, other]));
  const [size] = await run("DBSIZE");
  expect(new Set(size!.node.split(", ").map(Number))).toEqual(new Set([owner, other]));
  expect(await run("GET key", on(other))).toMatchObject([
    { node: `${owner}`, redirectedFrom: `${other}`, text: String.raw`"a b\xff"` },
  ]);
  const replica = cluster.replicaOf("key")!.port;
  expect(await run("TYPE key", on(replica))).toMatchObject([{ node: `${replica}` }]);
  expect(await textOf("INFO server")).toStartWith("# Server\n");
  expect(await run("GET key", { nodeId: "gone" }).catch(String)).toContain("400 that node has left");
});

test("an ASK redirect is followed", async () => {
  const setSlot = async (port: number, state: string): Promise<void> =>
    expect(await textOf(`CLUSTER SETSLOT ${SLOT_OF_KEY} ${state}`, on(port))).toBe("OK");
  await setSlot(other, `IMPORTING ${page.node(owner).id}`);
  await setSlot(owner, `MIGRATING ${page.node(other).id}`);
  expect(await run("GET {key}absent")).toMatchObject([{ node: `${other}`, text: "(nil)" }]);
  for (const port of [owner, other]) await setSlot(port, "STABLE");
});

test("a script that returns a redirect to its own node runs once", async () => {
  const script = `redis.call('INCR', KEYS[1]) return {err='MOVED ${SLOT_OF_KEY} 127.0.0.1:${owner}'}`;
  expect(await textOf(`EVAL "${script}" 1 {key}runs`)).toContain("MOVED");
  expect(await textOf("GET {key}runs")).toBe('"1"');
});

test("a script on a chosen node runs once, whatever slot its redirect names", async () => {
  for (const slot of [0, 16_383]) {
    const script = `redis.call('INCR', KEYS[1]) return {err='MOVED ${slot} 127.0.0.1:${other}'}`;
    expect(await textOf(`EVAL "${script}" 1 {key}chosen`, on(owner))).toContain("MOVED");
  }
  expect(await textOf("GET {key}chosen")).toBe('"2"');
});

test("a destructive command reaches only nodes that were confirmed", async () => {
  await run("SET key value");
  const confirmedIds = [page.node(other).id];
  expect(await page.call("command", { line: "flushall", confirmedIds })).toMatchObject({
    question: expect.stringMatching(/Send FLUSHALL to 2 nodes: \d+ \(master\), \d+ \(master\)\?$/),
  });
  expect(await page.call("command", { line: "DEL key", ...on(other), confirmedIds })).toMatchObject({
    question: expect.stringContaining(`Send DEL to ${owner} (master)?`),
  });
  expect(await textOf("EXISTS key")).toBe("(integer) 1");
  expect(await run("FLUSHALL")).toMatchObject([{ text: "OK" }]);
  expect(await textOf("EXISTS key")).toBe("(integer) 0");
});

test("a read-only dashboard refuses changes and secrets, even if they are confirmed", async () => {
  await run("SET key value");
  const confirmedIds = page.snapshot.nodes.map(({ id }) => id);
  for (const line of ["SET key other", "FLUSHALL", "CONFIG GET *", "SLOWLOG GET", "JSON.SET key $ 1"])
    expect(await viewer.call("command", { line, confirmedIds }).catch(String)).toContain("is read-only");
  expect(await viewer.call("command", { line: "GET key" })).toMatchObject({ replies: [{ text: '"value"' }] });
  expect(viewer.received).not.toContain(PASSWORD);
});

test("connection state and invalid lines are refused, and errors do not repeat a password", async () => {
  expect(await run("MULTI").catch(String)).toContain("400 MULTI needs a persistent connection");
  expect(await run('GET "key').catch(String)).toContain("400 invalid quotes");
  expect(await run(" ").catch(String)).toContain("400 the line has no command");
  for (const line of [`ACL SETUSER app ${PASSWORD}`, `AUHT ${PASSWORD}`])
    expect(await textOf(line)).toMatch(/^\(error\) (?!.*hunter2)/);
  expect(await run("SET key lost", { database: 5 })).toMatchObject([{ isError: true }]);
  expect(await textOf("GET key")).not.toContain("lost");
});

test("a huge reply is cut", async () => {
  await run("SETRANGE huge 5000000 x");
  const [reply] = await run("GET huge");
  expect(reply!.notice).toContain("only its start");
  expect(reply!.text.length).toBeLessThan(600_000);
});

test("a blocked command ends after the timeout", async () => {
  const line = "BLPOP {key}list 0";
  const monitor = new Monitor(await deployment());
  scope.defer(() => monitor.stop());
  await eventually(async () => (await monitor.nodes()).length > 0);
  const options = { canChange: true, signal: new AbortController().signal, timeoutMs: 50 };
  expect(await runLine(monitor, { line }, options)).toMatchObject({
    replies: [{ isError: true, text: expect.stringContaining("no reply within") }],
  });
});

test("a read-only dashboard hides the bus secret that Valkey lists as the host of a Redis 8 node", async () => {
  let host = "5f".repeat(20);
  const valkey = createServer((socket) =>
    socket
      .on("error", () => {})
      .on("data", () => {
        const text = `${"a".repeat(40)} ${host}:7000@17000 master - 0 0 1 connected\n`;
        socket.write(`$${text.length}\r\n${text}\r\n`);
      }),
  );
  await new Promise<void>((resolve) => valkey.listen(0, "127.0.0.1", resolve));
  scope.defer(() => void valkey.close());
  const target = { host: "127.0.0.1", port: (valkey.address() as AddressInfo).port };
  const node = { ...page.node(owner), reading: NO_ANSWER, target, link: undefined };
  const monitor = { kind: "cluster" as const, nodes: () => Promise.resolve([node]) };
  const options = { canChange: false, signal: new AbortController().signal };
  expect(await runLine(monitor, { line: "CLUSTER SHARDS" }, options).catch(String)).toContain(
    "reveal secrets",
  );
  host = "127.0.0.1";
  await eventually(() => runLine(monitor, { line: "CLUSTER SHARDS" }, options));
});

test("a read-only dashboard does not affect eviction", async () => {
  const idleSeconds = 1_000_000;
  const payload = await textOf("SET {key}source value").then(() => textOf("DUMP {key}source"));
  expect(await textOf(`RESTORE {key}idle 0 ${payload} IDLETIME ${idleSeconds}`)).toBe("OK");
  await viewer.call("command", { line: "GET {key}idle" });
  const reply = await textOf("OBJECT IDLETIME {key}idle");
  expect(Number(reply.split(" ")[1])).toBeGreaterThan(idleSeconds / 2);
});
