// Tests Pub/Sub between slotmesh and redis-server nodes, over the cluster bus and over replication. Some
// tests use the ioredis and node-redis clients.
import { beforeAll, describe, expect, test } from "bun:test";
import { Cluster, Redis } from "ioredis";
import { createCluster } from "redis";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import {
  createWithCli,
  type NodeLine,
  startNodes,
  untilAgreed,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { variants } from "../../support/repetitions.ts";
import { plain } from "../../support/resp.ts";
import { SOCKET_RUNTIMES } from "../../support/install/runtimes.ts";
import { redisCli, type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();

/** Reads the subscriber's next `count` messages. */
async function messages(client: Client, count: number): Promise<unknown[]> {
  const all: unknown[] = [];
  for (let i = 0; i < count; i++) all.push(plain((await client.read()).value));
  return all;
}

/** Asserts that the subscriber has no unread messages. */
async function expectNoMore(client: Client): Promise<void> {
  expect(await client.ask("PING", "end")).toEqual(["pong", "end"]);
}

describe("a cluster of slotmesh and redis-server nodes", () => {
  let servers: Server[];
  let nodes: NodeLine[];
  const serverOf = (port: number): Server => servers.find((server) => server.port === port)!;
  const masters = (): NodeLine[] => nodes.filter(({ flags }) => flags.includes("master"));
  const replicaOf = (master: NodeLine): NodeLine => nodes.find((node) => node.master === master.id)!;

  beforeAll(async () => {
    const [a, b, c, x, y, z] = await startNodes(scope, { ours: 3, redis: 3 });
    servers = [a!, x!, b!, y!, c!, z!];
    await createWithCli(servers, 1);
    const ports = servers.map(({ port }) => port);
    nodes = await untilAgreed(ports, 60_000);
    await untilOk(ports);
    await untilReplicating(nodes.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
  });

  test("a message published on any node is delivered once on every node", async () => {
    const listeners = await Promise.all(servers.map((server) => server.connect()));
    for (const [i, listener] of listeners.entries())
      await (i % 2 === 0 ? listener.must("SUBSCRIBE", "news") : listener.must("PSUBSCRIBE", "n?ws"));
    const big = "x".repeat(100_000);
    for (const [n, server] of servers.entries()) {
      const publisher = await server.connect();
      expect(await publisher.ask("PUBLISH", "news", `from ${n}`)).toBe(1);
      expect(await publisher.ask("PUBLISH", "news", big)).toBe(1);
    }
    // Messages from different nodes arrive over different links, in any order.
    const wanted = servers.flatMap((_, n) => [`from ${n}`, big]).toSorted();
    for (const listener of listeners) {
      const received = (await messages(listener, 12)) as string[][];
      expect(received.map((words) => words.at(-1)!).toSorted()).toEqual(wanted);
      await expectNoMore(listener);
    }
  });

  test("SPUBLISH on a master or its replica is delivered within that shard only", async () => {
    for (const master of masters()) {
      const slot = Number(master.slots[0]!.split("-")[0]);
      const channel = await channelIn(slot, Number(master.slots[0]!.split("-")[1]), serverOf(master.port));
      const shard = [serverOf(master.port), serverOf(replicaOf(master).port)];
      const listeners = await Promise.all(shard.map((server) => server.connect()));
      for (const listener of listeners)
        expect(await listener.ask("SSUBSCRIBE", channel)).toEqual(["ssubscribe", channel, 1]);
      for (const server of servers) {
        const publisher = await server.connect();
        const reply = await publisher.ask("SPUBLISH", channel, `by ${server.port}`);
        if (shard.includes(server)) expect(reply).toBe(1);
        else expect(reply).toMatch(new RegExp(String.raw`^-MOVED \d+ 127\.0\.0\.1:${master.port}$`));
      }
      for (const listener of listeners) {
        const received = (await messages(listener, 2)) as string[][];
        expect(received.map((words) => words.join(" ")).toSorted()).toEqual(
          shard.map(({ port }) => `smessage ${channel} by ${port}`).toSorted(),
        );
        await expectNoMore(listener);
      }
    }
  });

  test("moving a slot unsubscribes clients from its shard channels", async () => {
    for (const [from, to] of [
      [0, 1],
      [1, 0],
    ] as const) {
      const [source, target] = [masters()[from]!, masters()[to]!];
      const [first, last] = source.slots[0]!.split("-").map(Number);
      const channel = await channelIn(first!, last!, serverOf(source.port));
      const listener = await serverOf(source.port).connect();
      await listener.must("SSUBSCRIBE", channel);
      const slot = await (await serverOf(source.port).connect()).ask("CLUSTER", "KEYSLOT", channel);
      // Only an import raises the target's configEpoch. Otherwise a heartbeat that the source sends between
      // the two SETSLOT NODE commands can take the slot back, and then neither master claims it.
      const importer = await serverOf(target.port).connect();
      await importer.ok("CLUSTER", "SETSLOT", String(slot), "IMPORTING", source.id);
      for (const node of [target, source])
        await (await serverOf(node.port).connect()).ok("CLUSTER", "SETSLOT", String(slot), "NODE", target.id);
      expect(await messages(listener, 1)).toEqual([["sunsubscribe", channel, 0]]);
      const moved = await listener.ask("SSUBSCRIBE", channel);
      expect(moved).toBe(`-MOVED ${String(slot)} 127.0.0.1:${target.port}`);
      await untilAgreed(servers.map(({ port }) => port));
    }
  });

  test("ioredis: a cluster subscriber receives messages published through another client", async () => {
    const [subscriber, publisher] = [1, 0].map(
      (n) => new Cluster([{ host: "127.0.0.1", port: servers[n]!.port }]),
    );
    for (const cluster of [subscriber!, publisher!]) scope.defer(() => cluster.disconnect());
    const received: string[] = [];
    subscriber!.on("message", (channel, text) => received.push(`${channel} ${text}`));
    subscriber!.on("pmessage", (pattern, channel, text) => received.push(`${pattern} ${channel} ${text}`));
    await subscriber!.subscribe("io:news");
    await subscriber!.psubscribe("io:o*");
    for (let n = 0; n < 20; n++) await publisher!.publish(n % 2 === 0 ? "io:news" : "io:other", String(n));
    await eventually(() => received.length === 20, "all messages have arrived");
    expect(received.toSorted()).toEqual(
      Array.from({ length: 20 }, (_, n) => (n % 2 === 0 ? `io:news ${n}` : `io:o* io:other ${n}`)).toSorted(),
    );
  });

  test("node-redis: a cluster subscriber receives messages on channels and shard channels", async () => {
    const cluster = createCluster({ rootNodes: [{ url: `redis://${servers[0]!.address}` }] });
    cluster.on("error", () => {});
    scope.defer(() => cluster.destroy());
    await cluster.connect();
    const received: string[] = [];
    await cluster.subscribe("nr:news", (text) => received.push(text));
    for (let n = 0; n < 10; n++)
      await cluster.sSubscribe(`nr:${n}`, (text, channel) => received.push(`${channel} ${text}`));
    await cluster.publish("nr:news", "plain");
    for (let n = 0; n < 10; n++) expect(await cluster.sPublish(`nr:${n}`, "sharded")).toBe(1);
    await eventually(() => received.length === 11, "all messages have arrived");
    expect(received.toSorted()).toEqual(
      [...Array.from({ length: 10 }, (_, n) => `nr:${n} sharded`), "plain"].toSorted(),
    );
  });

  /** Returns a channel name whose slot is between `first` and `last`. */
  async function channelIn(first: number, last: number, server: Server): Promise<string> {
    const client = await server.connect();
    for (let n = 0; ; n++) {
      const slot = Number(await client.ask("CLUSTER", "KEYSLOT", `channel:${n}`));
      if (slot >= first && slot <= last) return `channel:${n}`;
    }
  }
});

const PAIRS = [
  ["a slotmesh replica of a redis-server master", startRedis7, startSlotmesh],
  ["a redis-server replica of a slotmesh master", startSlotmesh, startRedis7],
  ["a slotmesh replica of a slotmesh master", startSlotmesh, startSlotmesh],
] as const;

describe.each(variants(PAIRS, 0, 1))("standalone: %s", (_, startMaster, startReplica) => {
  test("receives its master's messages and forwards them to its sub-replica", async () => {
    const flags = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };
    const [master, replica, last] = await Promise.all([
      startMaster(scope, flags),
      startReplica(scope, flags),
      startReplica(scope, flags),
    ]);
    for (const [from, to] of [
      [replica, master],
      [last, replica],
    ] as const) {
      const client = await from.connect();
      await client.ok("REPLICAOF", "127.0.0.1", String(to.port));
      const isUp = async (): Promise<boolean> =>
        (await client.text("INFO", "replication")).includes("master_link_status:up");
      await eventually(isUp, "the replication link is up");
    }
    const listeners = await Promise.all([replica.connect(), last.connect()]);
    for (const listener of listeners) {
      await listener.must("SUBSCRIBE", "news");
      await listener.must("SSUBSCRIBE", "shard");
    }
    const publisher = await master.connect();
    await publisher.mustAll([
      ["PUBLISH", "news", "1"],
      ["SET", "k", "v"],
      ["MULTI"],
      ["PUBLISH", "news", "2"],
      ["INCR", "n"],
      ["SPUBLISH", "shard", "3"],
      ["EXEC"],
      ["PUBLISH", "else", "4"],
      ["PUBLISH", "news", "5"],
    ]);
    for (const listener of listeners) {
      expect(await messages(listener, 4)).toEqual([
        ["message", "news", "1"],
        ["message", "news", "2"],
        ["smessage", "shard", "3"],
        ["message", "news", "5"],
      ]);
      await expectNoMore(listener);
    }
    const own = await replica.connect();
    expect(await own.ask("PUBLISH", "news", "own")).toBe(1);
    expect(await messages(listeners[0]!, 1)).toEqual([["message", "news", "own"]]);
    await expectNoMore(listeners[1]!);
  });
});

describe("one node", () => {
  test.each(variants(SOCKET_RUNTIMES, 0))(
    "under %s, disconnects a subscriber that does not read and keeps serving the others",
    async (runtime) => {
      const server = await startSlotmesh(
        scope,
        { "client-output-buffer-limit": "pubsub 1mb 0 0" },
        { runtime },
      );
      const [slow, quick, publisher] = [
        await server.connect(),
        await server.connect(),
        await server.connect(),
      ];
      for (const client of [slow, quick]) await client.must("SUBSCRIBE", "news");
      slow.pause();
      const text = "x".repeat(10_000);
      let sent = 0;
      const isDisconnected = async (): Promise<boolean> => {
        for (let n = 0; n < 100; n++, sent++) await publisher.must("PUBLISH", "news", text);
        return (await publisher.ask("PUBSUB", "NUMSUB", "news"))?.toString() === "news,1";
      };
      await eventually(isDisconnected, "the slow subscriber is disconnected");
      expect((await messages(quick, sent)).length).toBe(sent);
      slow.resume();
      await slow.untilClosed();
    },
    120_000,
  );

  test("ioredis receives keyspace notifications, and redis-cli shows their configuration", async () => {
    const server = await startSlotmesh(scope, { "notify-keyspace-events": "Ex$" });
    const client = new Redis(server.port);
    const writer = new Redis(server.port);
    for (const redis of [client, writer]) scope.defer(() => redis.disconnect());
    const received: string[] = [];
    client.on("message", (channel, key) => received.push(`${channel} ${key}`));
    await client.subscribe("__keyevent@0__:expired", "__keyevent@0__:set");
    await writer.set("gone", "soon", "PX", 20);
    await eventually(() => received.length === 2, "the set and expired events have arrived");
    expect(received).toEqual(["__keyevent@0__:set gone", "__keyevent@0__:expired gone"]);
    expect(await redisCli(["-p", server.port, "config", "get", "notify-keyspace-events"])).toContain("$xE");
  });
});
