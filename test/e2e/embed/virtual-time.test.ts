// Tests the virtual clock of embedded nodes: `clock.advance()` lets a test simulate hours of timeouts without
// waiting for them.
import { expect, test } from "bun:test";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { Client } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { TEST_TIMEOUT_MS } from "../../support/timeouts.ts";

const HOUR_MS = 3_600_000;

test("advancing the clock expires keys and times out blocked clients", async () => {
  await using server = await startServer();
  const client = await Client.open(server.port);
  await client.ok("SET", "key", "value", "EX", 2 * 3600);
  const [before] = (await client.ask("TIME")) as readonly string[];
  const popped = client.ask("BLPOP", "nothing", 1800);
  const isBlocked = async (): Promise<boolean> =>
    (await info(server.port, "clients"))["blocked_clients"] === "1";
  await eventually(isBlocked, "the client is blocked");
  await server.clock.advance(HOUR_MS);
  expect(await popped).toBeNull();
  expect(await client.ask("TTL", "key")).toBeWithin(3500, 3601);
  const [after] = (await client.ask("TIME")) as readonly string[];
  expect(Number(after) - Number(before)).toBeWithin(3600, 3700);
  await server.clock.advance(HOUR_MS);
  expect(await client.ask("DBSIZE")).toBe(0); // deleted by active expiry, without an access to the key
  client.close();
  await expect(server.clock.advance(-1)).rejects.toThrow("not -1");
});

test("advancing the clock fails over a killed master and no healthy one", async () => {
  // The default cluster-node-timeout is 15 seconds.
  await using cluster = await startCluster({ config: { "cluster-fast-fail": "no" } });
  const { nodes } = cluster;
  await cluster.clock.advance(24 * HOUR_MS);
  await cluster.until("ok");
  expect(nodes.map(({ role }) => role)).toEqual([...Array(3).fill("master"), ...Array(3).fill("replica")]);
  const [master] = nodes;
  const replica = nodes.find(({ masterPort }) => masterPort === master!.port)!;
  const killedAtMs = performance.now();
  await master!.kill();
  let advancedMs = 0;
  for (; advancedMs < 20_000 && replica.role === "replica"; advancedMs += 100)
    await cluster.clock.advance(100);
  expect(replica.role).toBe("master");
  // The replica must not be promoted early. Real time also passes on the nodes' clock, so it counts too.
  expect(advancedMs + performance.now() - killedAtMs).toBeGreaterThan(14_000);
  await cluster.until("failed over");
  expect(nodes.filter(({ role }) => role === "master").length).toBe(4); // includes the killed master
});

test("advancing the clock does not time out cluster.until()", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 0 });
  let isDone = false;
  const waiting = cluster.until(() => isDone);
  await Promise.race([waiting, cluster.clock.advance(HOUR_MS)]);
  isDone = true;
  await waiting;
});

test("advancing the clock lets Sentinels fail over a killed master", async () => {
  await using set = await startSentinels({ downAfterMs: 20_000 });
  const [{ name, port } = { name: "", port: 0 }] = set.masters;
  const client = await Client.open(set.sentinels[0]!.port);
  const master = async (): Promise<unknown> =>
    ((await client.ask("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)) as readonly unknown[])[1];
  await set.clock.advance(30_000);
  expect(await master()).toBe(String(port));
  await set.masters[0]!.kill();
  await set.clock.advance(30_000);
  expect(await master()).not.toBe(String(port));
  client.close();
});

test.each([
  [
    "bun test",
    [process.execPath, "test", `--timeout=${TEST_TIMEOUT_MS}`, `${ROOT}test/support/embed/fake-timers.mjs`],
  ],
  ["node:test", ["node", "--no-warnings", `${ROOT}test/support/embed/mock-timers.mjs`]],
])(
  "nodes start at real time, which the fake timers of %s do not affect",
  async (_, command) => {
    const { code, output } = await run(command);
    expect(code, output).toBe(0);
  },
  TEST_TIMEOUT_MS,
);
