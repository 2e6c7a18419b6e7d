// Tests Pub/Sub delivery with many subscribers and with subscribers that stop reading: write batching, buffer
// limits and cleanup.
import { describe, expect, test } from "bun:test";
import { nowMs } from "../../../../src/io/clock.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

const message = (channel: string, text: string): string =>
  `*3\r\n$7\r\nmessage\r\n$${channel.length}\r\n${channel}\r\n$${text.length}\r\n${text}\r\n`;

test("ten thousand subscribers get a batch of messages in one write each", () => {
  const node = bareNode(scope, { maxclients: "20000" });
  const publisher = new Peer(node);
  const subscribers = Array.from({ length: 10_000 }, () => new Peer(node));
  for (const [i, peer] of subscribers.entries()) {
    if (i % 2 === 1) peer.must("HELLO", 3);
    peer.must("SUBSCRIBE", "news");
  }
  const batch = Array.from({ length: 20 }, (_, n) => encodeRequest(["PUBLISH", "news", `message ${n}`]));
  expect(publisher.chunk(Buffer.concat(batch))).toBe(":10000\r\n".repeat(20));
  const text = Array.from({ length: 20 }, (_, n) => message("news", `message ${n}`)).join("");
  for (const [i, peer] of subscribers.entries()) {
    expect(peer.sendCount).toBe(i % 2 === 1 ? 3 : 2); // One write each for the HELLO reply (RESP3 only), the subscribe confirmation, and the whole batch of messages.
    expect(peer.takeOutput()).toBe(i % 2 === 1 ? text.replaceAll("*3", ">3") : text);
  }
});

describe("in a group of batches", () => {
  function beginGroup() {
    const node = bareNode(scope);
    const { dispatcher } = node.layers.execution;
    const [first, second, subscriber] = [new Peer(node), new Peer(node), new Peer(node)];
    subscriber.must("HELLO", 3);
    subscriber.must("SUBSCRIBE", "news");
    dispatcher.beginGroup(new Uint8Array(0), 0);
    return { dispatcher, first, second, subscriber };
  }
  const pushed = (text: string): string => message("news", text).replace("*3", ">3");

  test("the messages of several publishers reach a subscriber in one write", () => {
    const { dispatcher, first, second, subscriber } = beginGroup();
    const before = subscriber.sendCount;
    first.must("PUBLISH", "news", "a");
    second.must("PUBLISH", "news", "b");
    dispatcher.endGroup();
    first.must("PUBLISH", "news", "c");
    expect(subscriber.takeOutput()).toBe(pushed("a") + pushed("b") + pushed("c"));
    expect(subscriber.sendCount - before).toBe(2);
  });

  test("a message precedes the reply to the subscriber's later request", () => {
    const { first, subscriber } = beginGroup();
    first.must("PUBLISH", "news", "a");
    expect(subscriber.ask("EXISTS", "key")).toBe(`${pushed("a")}:0\r\n`);
  });

  test("a message precedes the reply that a later request causes for a blocked subscriber", () => {
    const { first, second, subscriber } = beginGroup();
    subscriber.submit("BLMOVE", "queue", "done", "LEFT", "LEFT", 0);
    first.must("PUBLISH", "news", "a");
    second.must("RPUSH", "queue", "job");
    expect(subscriber.takeOutput()).toBe(`${pushed("a")}$3\r\njob\r\n`);
  });

  test("an invalidation does not wait for the end of the group", () => {
    const { first, subscriber } = beginGroup();
    subscriber.must("CLIENT", "TRACKING", "ON");
    subscriber.must("GET", "key");
    first.must("SET", "key", "new");
    expect(subscriber.takeOutput()).toBe(">2\r\n$10\r\ninvalidate\r\n*1\r\n$3\r\nkey\r\n");
  });

  test("a killed subscriber gets the messages of finished batches once, and none of the running batch", () => {
    const { dispatcher, first, second, subscriber } = beginGroup();
    first.must("PUBLISH", "news", "a");
    second.must("MULTI");
    second.must("PUBLISH", "news", "b");
    second.must("CLIENT", "KILL", "TYPE", "pubsub");
    second.must("EXEC");
    dispatcher.endGroup();
    expect(subscriber.takeOutput()).toBe(pushed("a"));
  });
});

test("expiry events of one active expiry step are batched into few writes", async () => {
  const node = bareNode(scope, { "notify-keyspace-events": "Ex" });
  const [writer, listener] = [new Peer(node), new Peer(node)];
  listener.must("SUBSCRIBE", "__keyevent@0__:expired");
  for (let n = 0; n < 100; n++) writer.must("SET", `k${n}`, "v", "PX", 1);
  const before = listener.sendCount;
  await eventually(() => nowMs() > node.memory.nowMs + 2, "the keys' TTL has passed");
  const sweep = (): boolean => {
    node.layers.writes.cron.run(); // On a busy machine, one run may use up its time before all keys are expired.
    return node.keys.databases.size(0) === 0;
  };
  await eventually(sweep, "all keys are expired");
  expect(listener.takeOutput().match(/\r\nk\d+\r\n/g)?.length).toBe(100);
  expect(listener.sendCount - before).toBeLessThan(20);
});

test("closing a subscriber removes all its subscriptions", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  peer.must("SUBSCRIBE", "a", "b");
  peer.must("PSUBSCRIBE", "p*");
  peer.must("SSUBSCRIBE", "s");
  expect(node.layers.pubsub.pubsub).toMatchObject({ channelCount: 2, patternCount: 1, shardChannelCount: 1 });
  peer.close();
  expect(node.layers.pubsub.pubsub).toMatchObject({ channelCount: 0, patternCount: 0, shardChannelCount: 0 });
  expect(new Peer(node).ask("PUBLISH", "p", "x")).toBe(":0\r\n");
});

describe("a subscriber that does not read", () => {
  test("is disconnected at its output buffer limit, without affecting other subscribers", () => {
    const limits = "normal 0 0 0 replica 0 0 0 pubsub 100kb 0 0";
    const node = bareNode(scope, { "client-output-buffer-limit": limits });
    const [publisher, slow, quick] = [new Peer(node), new Peer(node), new Peer(node)];
    for (const peer of [slow, quick]) peer.must("SUBSCRIBE", "news");
    slow.reads = false;
    const text = "x".repeat(1000);
    let replies = "";
    for (let n = 0; n < 200; n++) replies += publisher.ask("PUBLISH", "news", text);
    expect(slow.isClosed).toBe(true);
    expect(slow.queuedBytes).toBeWithin(100 * 1024, 103 * 1024);
    expect(quick.takeOutput()).toBe(message("news", text).repeat(200));
    expect(replies).toMatch(/^(:2\r\n){99,}(:1\r\n){90,}$/);
  });

  test("is disconnected in the middle of a pipeline of PUBLISH commands, which continues", () => {
    const limits = "normal 0 0 0 replica 0 0 0 pubsub 100kb 0 0";
    const node = bareNode(scope, { "client-output-buffer-limit": limits });
    const [publisher, slow, quick] = [new Peer(node), new Peer(node), new Peer(node)];
    for (const peer of [slow, quick]) peer.must("SUBSCRIBE", "news");
    slow.reads = false;
    const batch = Array.from({ length: 300 }, () => encodeRequest(["PUBLISH", "news", "x".repeat(10_000)]));
    expect(publisher.chunk(Buffer.concat(batch))).toMatch(/^(:2\r\n)+(:1\r\n)+$/);
    expect(slow.isClosed).toBe(true);
    expect(quick.takeOutput()).toBe(message("news", "x".repeat(10_000)).repeat(300));
  });
});

describe("losing a slot", () => {
  test("unsubscribes clients from the slot's shard channels", () => {
    const node = bareNode(scope, { "cluster-enabled": "yes" });
    const [admin, peer] = [new Peer(node), new Peer(node)];
    peer.must("SSUBSCRIBE", "{a}1", "{a}2");
    peer.must("SSUBSCRIBE", "{b}1");
    peer.must("SUBSCRIBE", "{a}1");
    const slot = (key: string): string => /\d+/.exec(admin.ask("CLUSTER", "KEYSLOT", key))![0];
    for (const key of ["a", "b"]) expect(admin.ask("CLUSTER", "ADDSLOTS", slot(key))).toBe("+OK\r\n");
    expect(peer.takeOutput()).toBe("");
    expect(admin.ask("CLUSTER", "DELSLOTS", slot("a"))).toBe("+OK\r\n");
    expect(peer.takeOutput()).toBe(
      [2, 1].map((left, i) => `*3\r\n$12\r\nsunsubscribe\r\n$4\r\n{a}${i + 1}\r\n:${left}\r\n`).join(""),
    );
    expect(peer.ask("SUNSUBSCRIBE")).toBe("*3\r\n$12\r\nsunsubscribe\r\n$4\r\n{b}1\r\n:0\r\n");
    expect(peer.ask("UNSUBSCRIBE")).toBe("*3\r\n$11\r\nunsubscribe\r\n$4\r\n{a}1\r\n:0\r\n");
  });
});

test("messages keep their channel when there are more channels than cached names", () => {
  const node = bareNode(scope);
  const [publisher, subscriber] = [new Peer(node), new Peer(node)];
  const channels = ["", "x".repeat(128), "x".repeat(129), ...Array.from({ length: 1500 }, (_, n) => `c${n}`)];
  subscriber.must("SUBSCRIBE", ...channels);
  const twice = [...channels, ...channels];
  publisher.mustChunk(Buffer.concat(twice.map((channel) => encodeRequest(["PUBLISH", channel, channel]))));
  expect(subscriber.takeOutput()).toBe(twice.map((channel) => message(channel, channel)).join(""));
});
