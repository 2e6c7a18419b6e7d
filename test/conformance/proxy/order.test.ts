// Checks that the proxy neither reorders nor loses a client's requests. Typically one shard stalls while the
// client sends further requests to another shard or disconnects.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type RunningProxy, serverLines, startProxy } from "../../support/proxy/proxy.ts";
import { printable } from "../../support/resp.ts";
import { type Server, startRedis } from "../../support/servers.ts";

const scope = fileScope();
let shards: Server[];
let proxy: RunningProxy;
/** One key per shard, by shard index. */
const keys: string[] = [];

beforeAll(async () => {
  shards = await Promise.all([0, 1].map(() => startRedis(scope)));
  proxy = await startProxy(scope, { hash_tag: "{}", servers: serverLines(shards) });
  const client = await proxy.connect();
  const direct = await Promise.all(shards.map((shard) => shard.connect()));
  for (let n = 0; keys.filter(Boolean).length < 2; n++) {
    await client.ok("SET", `key${n}`, 1);
    const at = (await direct[0]!.ask("EXISTS", `key${n}`)) === 1 ? 0 : 1;
    keys[at] ??= `key${n}`;
  }
});

/**
 * Pauses the first shard with SIGSTOP, runs the actions in order, and resumes the shard. After each action,
 * another client makes a round trip through the proxy. This ensures that the proxy has received the action's
 * requests.
 */
async function whileFirstShardStopped(...actions: readonly (() => unknown)[]): Promise<void> {
  const { pid } = shards[0]!.child;
  const witness = await proxy.connect();
  process.kill(pid, "SIGSTOP");
  try {
    for (const action of actions) {
      await action();
      await witness.must("GET", keys[1]!);
    }
  } finally {
    process.kill(pid, "SIGCONT");
  }
}

test("a queued BLPOP does not pop an element after its client has disconnected", async () => {
  const direct = await shards[1]!.connect();
  const client = await proxy.connect();
  await whileFirstShardStopped(() => {
    client.write(`GET ${keys[0]}\r\nBLPOP {${keys[1]}}list 0\r\n`);
    client.close();
  });
  const other = await proxy.connect();
  expect(await other.ask("GET", keys[0]!)).toBe("1"); // the stalled shard has replied by now
  await direct.must("RPUSH", `{${keys[1]}}list`, "precious");
  expect(await direct.ask("LLEN", `{${keys[1]}}list`)).toBe(1);
  const hasNoBlockedClient = async (): Promise<boolean> =>
    !(await direct.text("CLIENT", "LIST")).includes("cmd=blpop");
  await eventually(hasNoBlockedClient, "no connection is blocked in BLPOP");
});

test("a Pub/Sub message does not overtake earlier replies or the SUBSCRIBE confirmation", async () => {
  const channel = keys[1]!;
  const [early, late, publisher] = await Promise.all([proxy.connect(), proxy.connect(), proxy.connect()]);
  await early.must("SUBSCRIBE", channel);
  const before = late.received.length;
  await whileFirstShardStopped(
    () => late.write(`GET ${keys[0]}\r\nSUBSCRIBE ${channel}\r\n`),
    () => publisher.reply("PUBLISH", channel, "hello"),
  );
  const received = (): string => printable(late.received.subarray(before));
  while (!received().includes("hello")) await publisher.must("PUBLISH", channel, "hello");
  expect(received()).toMatch(/^\$1\\r\\n1\\r\\n\*3\\r\\n\$9\\r\\nsubscribe/);
});

test("EXEC aborts if the connection that carries its WATCH is lost while EXEC is queued", async () => {
  const [client, other, direct] = await Promise.all([proxy.connect(), proxy.connect(), shards[1]!.connect()]);
  await client.ok("WATCH", keys[1]!);
  const [, id] = /id=(\d+)[^\n]* cmd=watch/.exec(await direct.text("CLIENT", "LIST")) ?? [];
  await other.ok("SET", keys[1]!, "other's");
  await whileFirstShardStopped(
    () => client.write(`GET ${keys[0]}\r\nMULTI\r\nSET ${keys[1]} lost\r\nEXEC\r\n`),
    async () => expect(await direct.ask("CLIENT", "KILL", "ID", id!)).toBe(1),
  );
  const replies = [await client.read(), await client.read(), await client.read(), await client.read()];
  expect(printable(replies.at(-1)!.raw)).toBe("*-1\\r\\n");
  expect(await other.ask("GET", keys[1]!)).toBe("other's");
});

test.each(["HELLO 3", "SELECT 0", "RESET"])("%s does not overtake an earlier write", async (request) => {
  const client = await proxy.connect();
  const value = "x".repeat(8_000_000);
  const replies = await client.pipeline([["SET", keys[0]!, value], request.split(" "), ["STRLEN", keys[0]!]]);
  expect(printable(replies[2]!.raw)).toBe(":8000000\\r\\n");
  await client.ok("SET", keys[0]!, 1);
});

test("nothing is written if the shard rejects the configured database", async () => {
  const wrong = await startProxy(scope, { redis_db: 20, servers: serverLines(shards) });
  const client = await wrong.connect();
  expect(printable((await client.reply("SET", "wrong", 1)).raw)).toBe("-ERR DB index is out of range\\r\\n");
  const existsReplies = await Promise.all(
    shards.map(async (shard) => (await shard.connect()).ask("EXISTS", "wrong")),
  );
  expect(existsReplies).toEqual([0, 0]);
});

test("all requests sent before a half-close are executed", async () => {
  const client = await Client.open(proxy.port);
  client.write(`DEL count\r\n${"INCR count\r\n".repeat(5000)}WATCH count\r\nMULTI\r\nINCR count\r\nEXEC\r\n`);
  client.finish();
  expect((await client.untilClosed()).toString()).toEndWith("+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:5001\r\n");
});

test("the proxy detects the disconnect of a blocked client that has megabytes of pipelined requests", async () => {
  const direct = await shards[1]!.connect();
  const client = await proxy.connect();
  client.write(`BLPOP {${keys[1]}}queue 0\r\n${`SET filler ${"x".repeat(1000)}\r\n`.repeat(3000)}`);
  const isBlocked = async (): Promise<boolean> => (await direct.text("CLIENT", "LIST")).includes("cmd=blpop");
  await eventually(isBlocked, "the client is blocked");
  client.close();
  await eventually(async () => !(await isBlocked()), "the client is no longer blocked");
});

test("a subscriber receives each message once after the proxy reconnects to its shard", async () => {
  const [listener, other, publisher, direct] = await Promise.all([
    proxy.connect(),
    proxy.connect(),
    proxy.connect(),
    shards[1]!.connect(),
  ]);
  const channel = `{${keys[1]}}reconnected`;
  await listener.must("SUBSCRIBE", channel);
  await direct.must("CLIENT", "KILL", "TYPE", "pubsub");
  await listener.closed;
  await other.must("SUBSCRIBE", channel);
  const isSubscribed = async (): Promise<boolean> => (await direct.ask("PUBLISH", channel, "test")) === 1;
  await eventually(isSubscribed, "the proxy has exactly one subscription again");
  await Bun.sleep(200); // long enough for a duplicate connection to appear
  expect(await direct.ask("PUBLISH", channel, "last")).toBe(1);
  expect(await publisher.ask("PUBLISH", channel, "last")).toBe(1);
});

test("a stalled shard does not block a subscription to another shard's channel, which ends when the shard returns", async () => {
  const channel = `{${keys[1]}}stalled`;
  const listener = await proxy.connect();
  await whileFirstShardStopped(() => listener.must("SUBSCRIBE", channel));
  await eventually(() => listener.isClosed, "the subscriber is disconnected");
});

test("a half-closed client receives its replies, and requests after QUIT are ignored", async () => {
  const client = await Client.open(proxy.port);
  client.write(`GET ${keys[0]}\r\nGET ${keys[1]}\r\n`.repeat(20));
  client.finish();
  expect((await client.untilClosed()).toString().split("$").length - 1).toBe(40);
  const other = await Client.open(proxy.port);
  other.write(`QUIT\r\nSET after-quit 1\r\n`);
  expect((await other.untilClosed()).toString()).toBe("+OK\r\n");
  expect(await (await proxy.connect()).ask("EXISTS", "after-quit")).toBe(0);
});

test("client_connections limits the number of clients", async () => {
  const limitedProxy = await startProxy(scope, {
    client_connections: 3,
    servers: serverLines([await startRedis(scope)]),
  });
  const replies = await Promise.all(
    Array.from({ length: 6 }, async () => (await (await limitedProxy.connect()).reply("PING")).value),
  );
  const refused = replies.filter(({ kind }) => kind === "error");
  expect(refused.length).toBeGreaterThanOrEqual(3);
  expect(refused.length).toBeLessThan(6);
});
