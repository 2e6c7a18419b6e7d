// Tests that the subscribers of the proxy and of the HTTP API receive the messages of every shard, each once.
import { beforeAll, describe, expect, test } from "bun:test";
import {
  type ClusterMember,
  type EmbeddedCluster,
  startCluster,
  startServer,
} from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { promote } from "../../support/embed/failover.ts";
import { eventually } from "../../support/eventually.ts";
import { slotOf } from "../../support/load/slots.ts";
import { type InProcessProxy, startInProcessProxy } from "../../support/proxy/proxy.ts";
import { Subscriber } from "../../support/proxy/subscriber.ts";
import { loopback, startRest } from "../../support/rest-client.ts";

const scope = fileScope();
const config = { "notify-keyspace-events": "KE$x", "cluster-node-timeout": 120_000 };
/** Every shard has some of these names, as keys and as channels. */
const NAMES = [..."abcdefghijkl"].map((letter) => `${letter}:${letter}${letter}`);
const SET = "__keyevent@0__:set";

interface Deployment {
  readonly proxy: InProcessProxy;
  readonly client: Client;
  /** Starts another proxy for the same shards. */
  startProxy(): Promise<InProcessProxy>;
}

async function deploy(settings: Parameters<typeof startInProcessProxy>[1]): Promise<Deployment> {
  const startProxy = (): Promise<InProcessProxy> =>
    startInProcessProxy(scope, { fan_out: true, ...settings });
  const proxy = await startProxy();
  return { proxy, client: await proxy.connect(), startProxy };
}

async function deployCluster(replicas = 0): Promise<Deployment & { readonly cluster: EmbeddedCluster }> {
  const cluster = await startCluster({ masters: 3, replicas, config });
  scope.defer(() => cluster.stop());
  return { cluster, ...(await deploy({ cluster: [`127.0.0.1:${cluster.ports[0]}`] })) };
}

async function deployMasters(): Promise<Deployment> {
  const servers = await Promise.all([0, 1, 2].map(() => startServer({ config })));
  for (const server of servers) scope.defer(() => server.stop());
  return deploy({ hash: "md5", servers: servers.map(({ port }, i) => `127.0.0.1:${port}:1 shard-${i}`) });
}

/** Sets the keys, and expects one event each. A second round gives duplicates of the first the time to arrive. */
async function expectSetEvents(client: Client, subscriber: Subscriber, keys = NAMES): Promise<void> {
  for (let round = 0; round < 2; round++) {
    await client.mustAll(keys.map((key) => ["SET", key, 1]));
    const expected = keys.map((key) => `${SET} ${key}`).toSorted();
    expect(await subscriber.take(expected)).toEqual(expected);
  }
}

const slotsOf = (key: string) => [{ start: slotOf(key), end: slotOf(key) }];

describe.each([
  ["a cluster", deployCluster],
  ["independent masters", deployMasters],
] as const)("in front of %s", (_, start) => {
  let deployment: Deployment;
  beforeAll(async () => void (deployment = await start()));

  /** Runs `check` with the subscribers, and waits until the shards have lost their subscriptions. */
  async function withSubscribers(
    requests: readonly string[],
    check: (client: Client, ...subscribers: Subscriber[]) => Promise<void>,
  ): Promise<void> {
    const { proxy, client } = deployment;
    const subscribers = await Promise.all(
      requests.map((request, i) => Subscriber.open(proxy, request, { protocol: i % 2 === 0 ? 2 : 3 })),
    );
    await check(client, ...subscribers);
    for (const subscriber of subscribers) subscriber.client.close();
    for (const name of NAMES)
      for (const verb of ["PUBLISH", "SPUBLISH"])
        await eventually(async () => (await client.ask(verb, name, "")) === 0);
  }

  test("the keyspace notifications of all shards arrive", () =>
    withSubscribers(
      [
        "SUBSCRIBE __keyevent@0__:expired",
        "PSUBSCRIBE __key*@*__:expired",
        `SUBSCRIBE ${NAMES.map((key) => `__keyspace@0__:${key}`).join(" ")}`,
      ],
      async (client, channel, pattern, keyspace) => {
        await client.mustAll(NAMES.map((key) => ["SET", key, 1, "PX", 1]));
        const events = NAMES.map((key) => `__keyevent@0__:expired ${key}`);
        expect(await channel!.take(events)).toEqual(events);
        expect(await pattern!.take(events)).toEqual(events);
        const changes = NAMES.flatMap((key) =>
          ["expired", "set"].map((name) => `__keyspace@0__:${key} ${name}`),
        );
        expect(await keyspace!.take(changes)).toEqual(changes);
      },
    ));

  test("a pattern receives notifications, messages and imitated notifications once each", () =>
    withSubscribers(["PSUBSCRIBE *", "PSUBSCRIBE *"], async (client, ...subscribers) => {
      for (const round of ["1", "2", "3"]) {
        const published = NAMES.flatMap((name) => [
          [name, round],
          ["__keyevent@0__:expired", name + round],
          [`__keyspace@0__:${name}`, round],
        ]);
        await client.mustAll(published.map((words) => ["PUBLISH", ...words]));
        await client.mustAll(NAMES.map((key) => ["SET", key, 1]));
        const expected = [
          ...published.map((words) => words.join(" ")),
          ...NAMES.flatMap((key) => [`${SET} ${key}`, `__keyspace@0__:${key} set`]),
        ].toSorted();
        for (const subscriber of subscribers) expect(await subscriber.take(expected)).toEqual(expected);
      }
    }));

  test("PUBLISH and SPUBLISH count every subscriber", async () => {
    const all = NAMES.join(" ");
    const counts = async (verb: string): Promise<unknown[]> => [
      ...new Set(await Promise.all(NAMES.map((name) => deployment.client.ask(verb, name, "x")))),
    ];
    await withSubscribers([`SUBSCRIBE ${all}`], async () => expect(await counts("PUBLISH")).toEqual([1]));
    const requests = [`SUBSCRIBE ${all}`, "PSUBSCRIBE ?:*", `SSUBSCRIBE ${all}`];
    await withSubscribers([...requests, ...requests], async () => {
      expect(await counts("PUBLISH")).toEqual([4]);
      expect(await counts("SPUBLISH")).toEqual([2]);
    });
  });

  test("another proxy counts this proxy as a subscriber", async () => {
    const other = await (await deployment.startProxy()).connect();
    await withSubscribers([`SUBSCRIBE ${NAMES.join(" ")}`, "PSUBSCRIBE ?:*"], async () => {
      for (const name of NAMES) expect(await other.ask("PUBLISH", name, "x")).toBe(2);
    });
  });

  test("a transaction or a script publishes to any channel", () =>
    withSubscribers(
      [0, 1].map(() => `SUBSCRIBE ${NAMES.join(" ")}`),
      async (client, ...subscribers) => {
        const [key = ""] = NAMES;
        const transact = async (...requests: readonly (readonly string[])[]): Promise<unknown> => {
          await client.mustAll([["MULTI"], ...requests]);
          return client.must("EXEC");
        };
        for (const name of NAMES) {
          expect(await transact(["SET", key, "v"], ["PUBLISH", name, "1"])).toEqual(["OK", 2]);
          expect(await transact(["PUBLISH", name, "2"])).toEqual([2]);
          await client.must("WATCH", key);
          expect(await transact(["PING"], ["PUBLISH", name, "3"], ["GET", key])).toEqual(["PONG", 2, "v"]);
          await client.must("EVAL", "redis.call('PUBLISH', ARGV[1], 4)", 1, key, name);
          await client.must("EVAL", "redis.call('PUBLISH', ARGV[1], 5)", 0, name);
        }
        const expected = NAMES.flatMap((name) => [1, 2, 3, 4, 5].map((n) => `${name} ${n}`));
        for (const subscriber of subscribers) expect(await subscriber.take(expected)).toEqual(expected);
      },
    ));

  test("a transaction publishes to a shard channel, and a failed one publishes nothing", () =>
    withSubscribers(["SSUBSCRIBE k", "SSUBSCRIBE k"], async (client, subscriber) => {
      await client.mustAll([["WATCH", "k"], ["SET", "k", 0], ["MULTI"], ["SPUBLISH", "k", "lost"]]);
      expect(await client.ask("EXEC")).toBeNull();
      await client.mustAll([["MULTI"], ["SET", "k", 1], ["SPUBLISH", "k", "v"]]);
      expect(await client.ask("EXEC")).toEqual(["OK", 2]);
      expect(await subscriber!.take(["k v"])).toEqual(["k v"]);
    }));
});

describe("while a cluster changes", () => {
  let cluster: EmbeddedCluster;
  let proxy: InProcessProxy;
  let client: Client;
  let subscriber: Subscriber;
  const otherMaster = (key: string): ClusterMember =>
    cluster.nodes.find((node) => node.role === "master" && node !== cluster.ownerOf(key))!;
  beforeAll(async () => {
    ({ cluster, proxy, client } = await deployCluster(1));
    subscriber = await Subscriber.open(proxy, `SUBSCRIBE ${SET}`);
  });

  test("notifications arrive once after a failover", async () => {
    const former = cluster.ownerOf("a:aa");
    await promote(cluster, cluster.replicaOf("a:aa")!);
    // A message can arrive twice while the subscription moves.
    await eventually(async () => (await former.command<[string, number]>("PUBSUB", "NUMSUB", SET))[1] === 0);
    await expectSetEvents(client, subscriber);
  });

  test("notifications and messages arrive once during resharding", async () => {
    const listener = await Subscriber.open(proxy, "SUBSCRIBE b:bb");
    const moved = cluster.reshard({ slots: slotsOf("b:bb"), to: otherMaster("b:bb") });
    const state = { isMoving: true };
    void moved.finally(() => (state.isMoving = false));
    for (let n = 0; state.isMoving || n < 3; n++) {
      await expectSetEvents(client, subscriber);
      expect(await client.ask("PUBLISH", "b:bb", n)).toBe(1);
      expect(await listener.take([`b:bb ${n}`])).toEqual([`b:bb ${n}`]);
    }
    await moved;
  });

  test("notifications arrive from a new master that is importing its first slot", async () => {
    const [source, target] = [cluster.ownerOf("{new}"), await cluster.addNode()];
    await target.command("CLUSTER", "SETSLOT", slotOf("{new}"), "IMPORTING", source.id);
    await source.command("CLUSTER", "SETSLOT", slotOf("{new}"), "MIGRATING", target.id);
    await expectSetEvents(client, subscriber, ["{new}1", "{new}2"]);
    expect(await target.command("DBSIZE")).toBe(2);
    for (const node of [target, source])
      await node.command("CLUSTER", "SETSLOT", slotOf("{new}"), "NODE", target.id);
    await cluster.until("resharded");
    await expectSetEvents(client, subscriber, ["{new}1", ...NAMES]);
  });

  test("notifications and HTTP streams include a new master that only other clients use", async () => {
    const rest = await startRest(scope, loopback(cluster.ports[0]!));
    const [events, monitor] = [rest.open(`GET /subscribe/${SET}`), rest.open("GET /monitor")];
    await Promise.all([events.until("subscribe,"), monitor.until("OK")]);
    const target = await cluster.addNode();
    await cluster.reshard({ slots: slotsOf("c:cc"), to: target });
    await eventually(async () => {
      await target.command("SET", "{c:cc}direct", 1);
      const streams = [subscriber.messages, events.events, monitor.events];
      return streams.every((lines) => lines.some((line) => line.includes("{c:cc}direct")));
    });
    await client.ok("SET", "{c:cc}last", 1);
    await subscriber.take([`${SET} {c:cc}last`]);
    await expectSetEvents(client, subscriber);
    const eventsOfNames = (): readonly string[] =>
      events.events.filter((event) => /,.:..$/.test(event)).toSorted();
    await eventually(() => eventsOfNames().length >= NAMES.length * 2);
    expect(eventsOfNames()).toEqual(NAMES.flatMap((key) => [0, 1].map(() => `message,${SET},${key}`)));
    expect(await rest.must("PUBSUB", "NUMSUB", "__keyevent@0__:del")).toEqual(["__keyevent@0__:del", 0]);
    await rest.open(`GET /subscribe/__keyevent@0__:del/${NAMES.join("/")}`).until("l:ll,13");
    expect(await rest.must("PUBSUB", "NUMSUB", "__keyevent@0__:del")).toEqual(["__keyevent@0__:del", 1]);
  });
});

test("a server that is listed under several names supplies each message once", async () => {
  await using server = await startServer({ config });
  const servers = [0, 1, 2].map((i) => `127.0.0.1:${server.port}:1 shard-${i}`);
  const { proxy, client } = await deploy({ hash: "md5", servers });
  const subscriber = await Subscriber.open(proxy, `SUBSCRIBE ${SET} ${NAMES.join(" ")}`);
  for (const name of NAMES) expect(await client.must("PUBLISH", name, "m")).toBe(1);
  const expected = NAMES.map((name) => `${name} m`);
  expect(await subscriber.take(expected)).toEqual(expected);
  await expectSetEvents(client, subscriber);
});

test("an HTTP stream continues while slots leave masters that are out of memory", async () => {
  await using cluster = await startCluster({
    masters: 2,
    replicas: 0,
    config,
  });
  const rest = await startRest(scope, loopback(cluster.ports[0]!));
  const stream = rest.open("GET /psubscribe/news*");
  await stream.until("psubscribe,");
  const [source, target] = [cluster.ownerOf("b:bb"), await cluster.addNode()];
  const full = cluster.nodes.filter((node) => node !== target);
  for (const node of full) await node.command("CONFIG", "SET", "maxmemory", 1);
  await cluster.reshard({ slots: slotsOf("b:bb"), to: target });
  await rest.must("GET", "b:bb");
  await eventually(async () =>
    (await source.command<string>("INFO", "errorstats")).includes("errorstat_OOM"),
  );
  await rest.must("PUBLISH", "news", "after");
  await stream.until("pmessage,news*,news,after");
  expect(stream.events).toHaveLength(2);
});

test("PUBLISH counts the HTTP streams of a cluster", async () => {
  const { cluster } = await deployCluster();
  const rest = await startRest(scope, loopback(cluster.ports[0]!));
  await Promise.all(NAMES.map((name) => rest.open(`GET /subscribe/${name}`).until("subscribe,")));
  await rest.open("GET /psubscribe/a:*").until("psubscribe,");
  for (const name of NAMES) expect(await rest.must("PUBLISH", name, "x")).toBe(name === "a:aa" ? 2 : 1);
  for (const key of NAMES) {
    const { body } = await rest.post("/multi-exec", [
      ["SET", key, 1],
      ["PUBLISH", "b:bb", "x"],
    ]);
    expect(body).toEqual([{ result: "OK" }, { result: 1 }]);
  }
});

test("a master that is down does not fail a subscription, which ends when the master returns", async () => {
  const { cluster, proxy, client } = await deployCluster();
  const node = cluster.nodes.find(({ slots }) => slots[0]!.start > 0)!;
  const key = NAMES.find((name) => cluster.ownerOf(name) === node)!;
  await node.kill();
  const subscriber = await Subscriber.open(proxy, "PSUBSCRIBE __keyevent*");
  await node.restart();
  await subscriber.client.closed;
  const again = await Subscriber.open(proxy, "PSUBSCRIBE __keyevent*");
  await eventually(async () => (await client.must("SET", key, 1), again.messages.includes(`${SET} ${key}`)));
});

test("a shard's NOPERM fails only the subscription that caused it", async () => {
  const users = { narrow: "on >secret ~* &a* +@all" };
  const cluster = await startCluster({ masters: 3, replicas: 0, config, users });
  scope.defer(() => cluster.stop());
  const { proxy, client } = await deploy({
    cluster: [`127.0.0.1:${cluster.ports[0]}`],
    redis_user: "narrow",
    redis_auth: "secret",
    users: { default: "on nopass ~* &* +@all" },
  });
  const [denied, allowed] = await Promise.all([proxy.connect(), proxy.connect()]);
  const replies = await Promise.all([denied.ask("SUBSCRIBE", SET), allowed.ask("PSUBSCRIBE", "a*")]);
  expect(replies).toEqual([expect.stringContaining("NOPERM"), ["psubscribe", "a*", 1]]);
  expect(await client.ask("PUBLISH", "a", "x")).toBe(1);
});
