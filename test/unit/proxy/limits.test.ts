// Tests the limits on the memory of a proxy's client, and the close of a blocked client.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { serverLines, startInProcessProxy } from "../../support/proxy/proxy.ts";
import { encodeRequest } from "../../support/resp.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";
import { startRedis } from "../../support/servers.ts";

const scope = fileScope();
const VALUE = "x".repeat(100_000);
const NAMES = Array.from({ length: 20 }, (_, i) => `${i}${VALUE}`);
let started: ReturnType<typeof startRedis> | undefined;

async function setUp(moreServers: readonly string[] = []) {
  const shard = await (started ??= startRedis(scope));
  const servers = [...serverLines([shard]), ...moreServers];
  const limits = { client_input_limit: "1mb", client_output_limit: "1mb" };
  const proxy = await startInProcessProxy(scope, { servers, ...limits });
  return { proxy, client: await proxy.connect(), direct: await shard.connect() };
}

/** Adds a shard that replies only to the proxy's own COMMAND. */
function setUpWithStalledShard() {
  const { port } = startScriptedServer(scope, (chunk) => (/command/i.test(chunk) ? "*0\r\n" : ""));
  return setUp([`127.0.0.1:${port}:1 stalled`]);
}

test.each([
  ["one request", [["DEL", ...NAMES]]],
  ["a transaction", [["MULTI"], ...NAMES.map((name) => ["DEL", name])]],
  ["subscriptions", NAMES.map((name) => ["SUBSCRIBE", name])],
])("client_input_limit covers %s", async (_, requests) => {
  const { proxy, client } = await setUp();
  for (const name of NAMES)
    await client.mustAll([["MULTI"], ["DEL", name], ["EXEC"], ["SUBSCRIBE", name], ["UNSUBSCRIBE"]]);
  const sendAll = async (): Promise<void> => {
    for (const request of requests) await client.must(...request);
  };
  await expect(sendAll()).rejects.toThrow("closed the connection");
  expect(proxy.logText()).toContain("client_input_limit");
});

test("the parts of a split reply count while another shard stalls", async () => {
  const { proxy, client, direct } = await setUpWithStalledShard();
  const keys = NAMES.map((_, i) => `${i}:key:${i}`);
  await direct.ok("MSET", ...keys.flatMap((key) => [key, VALUE]));
  client.write(`MGET ${keys.join(" ")}\r\n`.repeat(20));
  await client.untilClosed();
  expect(proxy.logText()).toContain("output buffer limit exceeded");
});

test("messages count while a subscription waits for its confirmation", async () => {
  const { proxy, client } = await setUp();
  await client.must("PING");
  const [subscriber] = proxy.proxy.pools[0]!.clients;
  subscriber!.replies.reserve().asConfirmation();
  const message = new Uint8Array(1 << 20);
  for (let i = 0; i < 34; i++) subscriber!.replies.push(message);
  expect(subscriber!.isDisconnected).toBe(true);
});

test("a blocking request that arrives together with its client's close takes no element", async () => {
  const { proxy, client, direct } = await setUp();
  await direct.must("RPUSH", "queue", "first", "second");
  await client.must("BLPOP", "queue", 0); // opens the dedicated connection
  client.write(encodeRequest(["BLPOP", "queue", 0]));
  client.close();
  await eventually(() => proxy.proxy.pools[0]!.clients.size === 0);
  expect(await direct.ask("LLEN", "queue")).toBe(1);
});
