// Tests the DEBUG subcommands and client memory statistics that third-party test suites rely on, mostly by
// comparison with redis-server.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { plain } from "../../support/resp.ts";
import { startSlotmesh, startRedis, type Server } from "../../support/servers.ts";

const scope = fileScope();
const STANDALONE = { "cluster-enabled": "no" };

test("DEBUG replies as Redis does, apart from allocation sizes", async () => {
  const answers = async (server: Server): Promise<string[]> => {
    const client = await server.connect();
    await client.ok("SET", "key", "x".repeat(100));
    await client.ok("SET", "number", "12");
    await client.must("RPUSH", "list", "a");
    const requests = [
      ["SDSLEN", "key"], ["SDSLEN", "number"], ["SDSLEN", "list"], ["SDSLEN", "nosuch"], ["SDSLEN"],
      ["REPLYBUFFER", "PEAK-RESET-TIME", "100"], ["REPLYBUFFER", "peak-reset-time", "never"],
      ["REPLYBUFFER", "PEAK-RESET-TIME", "x"], ["REPLYBUFFER", "PEAK-RESET-TIME", "reset"], ["REPLYBUFFER", "X", "1"],
      ["AOF-FLUSH-SLEEP", "10"], ["AOF-FLUSH-SLEEP", "0"], ["DROP-CLUSTER-PACKET-FILTER", "x"],
      ["DROP-CLUSTER-PACKET-FILTER", "-1"], ["CLIENT-EVICTION"], ["STRINGMATCH-TEST", "x"],
    ]; // prettier-ignore
    const texts = [];
    await client.ok("CONFIG", "SET", "maxmemory-clients", "0"); // the defaults differ
    for (const request of requests) texts.push(String(await client.ask("DEBUG", ...request)));
    await client.ok("CONFIG", "SET", "maxmemory-clients", "100mb");
    const buckets = String(await client.ask("DEBUG", "CLIENT-EVICTION"))
      .trim()
      .split("\n");
    return [...texts, `${buckets.length} buckets, ${/clients: 1/.exec(buckets.join(" "))?.[0]}`].map((text) =>
      text.replace(/(avail:|zmalloc: )\d+/g, "$1"),
    );
  };
  const [theirs, ours] = await Promise.all([
    startRedis(scope, STANDALONE).then(answers),
    startSlotmesh(scope, STANDALONE).then(answers),
  ]);
  expect(ours).toEqual(theirs);
});

test("an idle connection counts towards client memory", async () => {
  const client = await (await startSlotmesh(scope, STANDALONE)).connect();
  const normal = async (): Promise<number> =>
    Number(/mem_clients_normal:(\d+)/.exec(await client.text("INFO", "memory"))?.[1]);
  const one = await normal();
  expect(one).toBeGreaterThan(1000);
  expect(Number(/tot-mem=(\d+)/.exec(await client.text("CLIENT", "LIST"))?.[1])).toBeGreaterThan(1000);
});

test("watched keys and subscriptions count towards client memory", async () => {
  const grown = async (server: Server): Promise<boolean[]> => {
    // Connect one after the other: CLIENT LIST is in order of connection.
    const [client, listener] = [await server.connect(), await server.connect()];
    await listener.must("PING");
    const bytes = async (): Promise<number[]> =>
      [...(await client.text("CLIENT", "LIST")).matchAll(/tot-mem=(\d+)/g)].map(([, found]) => Number(found));
    const before = await bytes();
    // Redis counts about 32 bytes per subscription. The names must outweigh the 40 kB by which its cron can
    // shrink a client's query and reply buffers at any time.
    const names = Array.from({ length: 4000 }, (_, i) => `name:${i}`);
    await client.ok("WATCH", ...names);
    await listener.must("SUBSCRIBE", ...names);
    // Read the other confirmations, so that pending output does not count.
    for (let i = 1; i < names.length; i++) await listener.read();
    const after = await bytes();
    await client.ok("UNWATCH");
    const left = await bytes();
    return [...after.map((now, i) => now > before[i]! + 50_000), left[0]! < after[0]!];
  };
  const servers = await Promise.all([startRedis(scope, STANDALONE), startSlotmesh(scope, STANDALONE)]);
  expect(await Promise.all(servers.map(grown))).toEqual([
    [true, true, true],
    [true, true, true],
  ]);
});

test("DEBUG DROP-CLUSTER-PACKET-FILTER drops cluster bus packets of the given type", async () => {
  const flags = { "cluster-enabled": "yes" };
  const [node, other] = await Promise.all([startSlotmesh(scope, flags), startSlotmesh(scope, flags)]);
  const [client, listener, publisher] = await Promise.all([node.connect(), node.connect(), other.connect()]);
  await client.ok("CLUSTER", "MEET", "127.0.0.1", other.port);
  const heartbeats = async (): Promise<number> =>
    Number(/messages_ping_received:(\d+)/.exec(await client.text("CLUSTER", "INFO"))?.[1] ?? 0);
  const untilMorePings = async (): Promise<void> => {
    const before = await heartbeats();
    await eventually(async () => (await heartbeats()) > before + 1, "two more PINGs have arrived");
  };
  await untilMorePings();
  await listener.must("SUBSCRIBE", "news");
  const PUBLISH = 4;
  await client.ok("DEBUG", "DROP-CLUSTER-PACKET-FILTER", PUBLISH);
  await publisher.must("PUBLISH", "news", "lost");
  await untilMorePings();
  await client.ok("DEBUG", "DROP-CLUSTER-PACKET-FILTER", -1);
  await publisher.must("PUBLISH", "news", "heard");
  expect(plain((await listener.read()).value)).toEqual(["message", "news", "heard"]);
}, 60_000);
