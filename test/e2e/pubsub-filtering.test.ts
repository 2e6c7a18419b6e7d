// Tests Pub/Sub filtering on the cluster bus between slotmesh nodes (see src/cluster/bus/pubsub.ts). A node
// that publishes many messages asks its peers for a summary of their subscriptions. It then forwards a
// message only to peers that may have a subscriber. Once a subscription is confirmed, the client must still
// receive every message.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { clusterInfo, createWithCli, startNodes, untilAgreed, untilOk } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import { encodeRequest, plain } from "../support/resp.ts";
import type { Server } from "../support/servers.ts";

const scope = fileScope();
let servers: Server[];
let publisher: Client;

const countOf = async ({ port }: Server, what: string): Promise<number> =>
  Number((await clusterInfo(port))[`cluster_stats_messages_${what}`] ?? 0);

/**
 * Returns true if the first node filters the messages that it sends to `server`. The check publishes a
 * message that has no subscribers and tests whether `server` receives it.
 */
async function isFiltered(server: Server): Promise<boolean> {
  const before = await countOf(server, "publish_received");
  await publisher.ask("PUBLISH", "nobody", "");
  return (await countOf(server, "publish_received")) === before;
}

/**
 * Publishes on the first node, as fast as possible, to a channel without subscribers.
 * @returns a function that stops the load
 */
function publishWithoutSubscribers(): () => Promise<void> {
  const load = { isOver: false };
  const loop = (async () => {
    const client = await servers[0]!.connect();
    const batch = Array.from({ length: 20 }, () => ["PUBLISH", "nobody", "x".repeat(100)]);
    while (!load.isOver) await client.pipeline(batch);
  })();
  return () => {
    load.isOver = true;
    return loop;
  };
}

beforeAll(async () => {
  servers = await startNodes(scope, { ours: 3, redis: 0 });
  await createWithCli(servers, 0);
  const ports = servers.map(({ port }) => port);
  await untilAgreed(ports);
  await untilOk(ports);
  publisher = await servers[0]!.connect();
}, 60_000);

test("few messages are sent to a node that has no subscriber for them", async () => {
  const stopLoad = publishWithoutSubscribers();
  const [, listening, idle] = servers as [Server, Server, Server];
  const listener = await listening.connect();
  await listener.ask("SUBSCRIBE", "somebody");
  await eventually(
    async () => (await countOf(servers[0]!, "publish_sent")) > 10,
    10_000,
    "the first messages are broadcast to all nodes",
  );
  // A subscription summary expires unless it is renewed. On a busy machine the renewal may be late, and the
  // idle node then receives every message in the meantime. Retry in that case.
  const areFewForwarded = async (): Promise<boolean> => {
    const before = await countOf(idle, "publish_received");
    for (let n = 0; n < 1000; n++) await publisher.ask("PUBLISH", "somebody", n);
    for (let n = 0; n < 1000; n++)
      expect(plain((await listener.read()).value)).toEqual(["message", "somebody", String(n)]);
    return (await countOf(idle, "publish_received")) - before < 500;
  };
  await eventually(areFewForwarded, 20_000, "fewer than 500 messages reach the node without subscribers");
  await stopLoad();
}, 60_000);

test("a message published on another node right after the subscription is confirmed is delivered", async () => {
  const stopLoad = publishWithoutSubscribers();
  const listener = await servers[1]!.connect();
  for (let n = 0; n < 300; n++) {
    const [verb, name] = n % 2 === 0 ? ["SUBSCRIBE", `new:${n}:`] : ["PSUBSCRIBE", `new:${n}:*`];
    await listener.ask(verb!, name!);
    await publisher.ask("PUBLISH", `new:${n}:`, n);
    expect((plain((await listener.read()).value) as string[]).at(-1)).toBe(String(n));
  }
  await stopLoad();
}, 60_000);

test("a paused publisher delays a subscription's confirmation by about a second, and delivers to it after resuming", async () => {
  const stopLoad = publishWithoutSubscribers();
  const [{ child }, , listening] = servers as [Server, Server, Server];
  const waits: number[] = [];
  for (let n = 0; n < 3; n++) {
    const listener = await listening.connect();
    await eventually(
      () => isFiltered(listening),
      10_000,
      "the publisher filters messages for the subscriber's node",
    );
    child.kill("SIGSTOP");
    const startMs = performance.now();
    // The reply to the pipelined PING must follow the delayed confirmation.
    listener.write(Buffer.concat([encodeRequest(["SUBSCRIBE", `late:${n}`]), encodeRequest(["PING"])]));
    expect(plain((await listener.read()).value)).toEqual(["subscribe", `late:${n}`, 1]);
    waits.push(performance.now() - startMs);
    const published = publisher.ask("PUBLISH", `late:${n}`, n);
    child.kill("SIGCONT");
    await published;
    expect(plain((await listener.read()).value)).toEqual(["pong", ""]);
    expect(plain((await listener.read()).value)).toEqual(["message", `late:${n}`, String(n)]);
  }
  await stopLoad();
  expect(Math.max(...waits)).toBeGreaterThan(300);
  expect(Math.min(...waits)).toBeLessThan(2500); // use the minimum, because a busy machine may prolong some waits
}, 60_000);
