// Tests the reply barrier with conditions that the test controls.
import { expect, test } from "bun:test";
import { GatheredOutput, type Outlet } from "../../../../src/io/output/gathered-output.ts";
import { writeBatch } from "../../../../src/io/output/write-batch.ts";
import { ClientOutput, ReplyBarrier } from "../../../../src/server/connections/reply-barrier.ts";
import { pickSeeds, Random } from "../../../support/random.ts";

const NEVER_MET = { isMet: () => false, onQueued: () => {} };
const NEXT_RELEASE = { onQueued: () => {} };

class Client implements Outlet {
  readonly output: ClientOutput;
  barrierBytes = 0;
  isClosed = false;
  #received = "";

  constructor(barrier: ReplyBarrier, waitsForAcks = false) {
    this.output = new ClientOutput(barrier);
    this.output.waitsForAcks = waitsForAcks;
  }

  get received(): string {
    writeBatch.flush();
    return this.#received;
  }

  write(bytes: Uint8Array, from: number, to: number): void {
    this.#received += Buffer.from(bytes.subarray(from, to)).toString();
  }

  reply(text: string): void {
    const bytes = new TextEncoder().encode(text);
    if (!this.output.take(this, bytes, 0, bytes.length)) this.write(bytes, 0, bytes.length);
    bytes.fill(0); // the caller may reuse its buffer
  }

  finish(): void {
    this.output.afterAll(() => (this.#received += "<end>"));
  }
}

test("without a condition, nothing is queued", () => {
  const barrier = new ReplyBarrier();
  const client = new Client(barrier, true);
  client.reply("a");
  client.finish();
  expect([client.received, barrier.acks.count, barrier.fsync.count]).toEqual(["a<end>", 0, 0]);
});

test("the write condition runs before a reply is written, until it is removed", () => {
  const barrier = new ReplyBarrier();
  const events: string[] = [];
  const output = new ClientOutput(barrier);
  const outlet = { write: () => void events.push("reply") };
  const reply = (): string[] => {
    if (!output.take(outlet, new Uint8Array(1), 0, 1)) outlet.write();
    writeBatch.flush();
    return events.splice(0);
  };
  barrier.requireWrite(() => events.push("log"));
  expect(reply().slice(0, 2)).toEqual(["log", "reply"]);
  barrier.requireWrite(undefined);
  expect(reply()).toEqual(["reply"]);
});

test("a reply is released at its offset and not before, and an unsealed reply stays queued", () => {
  const barrier = new ReplyBarrier();
  const { fsync } = barrier;
  const client = new Client(barrier);
  let queuedCount = 0;
  fsync.register({ onQueued: () => queuedCount++ });
  client.reply("a");
  fsync.seal(10);
  client.reply("bb");
  fsync.seal(20);
  client.reply("ccc");
  fsync.release(9);
  expect([client.received, fsync.count, fsync.byteCount, queuedCount]).toEqual(["", 3, 6, 3]);
  fsync.release(10);
  expect([client.received, fsync.count, fsync.byteCount]).toEqual(["a", 2, 5]);
  fsync.release(1000);
  expect(client.received).toBe("abb");
  fsync.register(undefined);
  expect([client.received, fsync.isEmpty, fsync.byteCount]).toEqual(["abbccc", true, 0]);
});

test("a released reply does not overtake one in the write batch", () => {
  const barrier = new ReplyBarrier();
  const client = new Client(barrier);
  for (let i = 0; i < 40; i++) client.reply("a"); // enough writes to open a batch
  barrier.fsync.register(NEXT_RELEASE);
  client.reply("b");
  barrier.fsync.releaseAll();
  expect(client.received).toBe(`${"a".repeat(40)}b`);
});

test("a met condition lets a reply pass only an empty queue", () => {
  const barrier = new ReplyBarrier();
  const client = new Client(barrier, true);
  let isMet = true;
  barrier.acks.register({ isMet: () => isMet, onQueued: () => {} });
  client.reply("a");
  isMet = false;
  client.reply("b");
  isMet = true;
  client.reply("c");
  expect(client.received).toBe("a");
  barrier.acks.releaseAll();
  expect(client.received).toBe("abc");
});

test("every client waits for the fsync, but only a client that uses keys waits for replicas", () => {
  const barrier = new ReplyBarrier();
  const [writer, monitor] = [new Client(barrier, true), new Client(barrier)];
  barrier.acks.register(NEVER_MET);
  barrier.fsync.register(NEXT_RELEASE);
  writer.reply("w");
  monitor.reply("m");
  expect(monitor.received).toBe("");
  barrier.fsync.releaseAll();
  expect([writer.received, monitor.received]).toEqual(["", "m"]);
  barrier.acks.releaseAll();
  expect(writer.received).toBe("");
  barrier.fsync.releaseAll();
  expect(writer.received).toBe("w");
});

test("a graceful close passes an empty ack queue, but waits for the fsync", () => {
  const barrier = new ReplyBarrier();
  const [first, second] = [new Client(barrier, true), new Client(barrier, true)];
  barrier.acks.register(NEVER_MET);
  first.finish();
  barrier.fsync.register(NEXT_RELEASE);
  second.finish();
  expect([first.received, second.received]).toEqual(["<end>", ""]);
  barrier.fsync.releaseAll();
  expect(second.received).toBe("<end>");
});

test("a queued graceful close asks the condition's owner for a release", () => {
  const barrier = new ReplyBarrier();
  let queuedCount = 0;
  barrier.fsync.register({ onQueued: () => queuedCount++ });
  new Client(barrier).finish();
  expect(queuedCount).toBe(1);
});

test("a stalled queue allocates full-size buffers only for its first four batches", () => {
  const barrier = new ReplyBarrier();
  const client = new Client(barrier);
  barrier.fsync.register(NEXT_RELEASE);
  for (let offset = 1; offset <= 6; offset++) {
    client.reply("a");
    barrier.fsync.seal(offset);
  }
  const isFullSize = barrier.fsync
    .discard()
    .map((part) => part instanceof GatheredOutput && part.hasDefaultCapacity);
  expect(isFullSize).toEqual([true, true, true, true, false, false]);
});

test("abandon drops replies and reports their connections; discard also drops a graceful close", () => {
  const barrier = new ReplyBarrier();
  const [writer, leaver] = [new Client(barrier, true), new Client(barrier, true)];
  barrier.acks.register(NEVER_MET);
  writer.reply("a");
  leaver.finish();
  expect(barrier.acks.abandon()).toEqual(new Set([writer]));
  writer.reply("b");
  writer.finish();
  barrier.acks.discard();
  barrier.acks.releaseAll();
  expect([writer.received, leaver.received, barrier.acks.byteCount]).toEqual(["", "<end>", 0]);
});

test("output waits for the subscription before it, and other clients do not wait", () => {
  const barrier = new ReplyBarrier();
  const [subscriber, other] = [new Client(barrier), new Client(barrier)];
  barrier.awaitSubscription(subscriber.output, 1);
  subscriber.reply("a");
  barrier.awaitSubscription(subscriber.output, 2);
  subscriber.reply("b");
  other.reply("x");
  barrier.confirmSubscriptions(0);
  expect([subscriber.received, other.received]).toEqual(["", "x"]);
  barrier.confirmSubscriptions(1);
  expect(subscriber.received).toBe("a");
  barrier.confirmSubscriptions(2);
  subscriber.reply("c");
  expect(subscriber.received).toBe("abc");
});

test("a client that uses a key while its subscription is unconfirmed also waits for replicas", () => {
  const barrier = new ReplyBarrier();
  const client = new Client(barrier);
  barrier.acks.register(NEVER_MET);
  barrier.awaitSubscription(client.output, 1);
  client.output.waitsForAcks = true;
  client.reply("a");
  barrier.confirmSubscriptions(1);
  expect(client.received).toBe("");
  barrier.acks.releaseAll();
  expect(client.received).toBe("a");
});

test.each(pickSeeds(3))("replies stay in order while conditions come and go (seed %d)", (seed) => {
  const random = new Random(seed);
  const barrier = new ReplyBarrier();
  const peers = Array.from({ length: 3 }, () => ({ client: new Client(barrier), sent: "" }));
  for (let step = 1; step <= 2000; step++) {
    const peer = random.pick(peers);
    const queue = random.pick([barrier.acks, barrier.fsync]);
    const text = `${step},`.repeat(random.chance(0.01) ? 5000 : 1);
    peer.sent += text;
    peer.client.reply(text);
    if (random.chance(0.3)) queue.seal(step);
    if (random.chance(0.2)) queue.release(step - 5);
    if (random.chance(0.05)) queue.register([undefined, NEVER_MET, NEXT_RELEASE][random.below(3)]);
    if (random.chance(0.002)) peer.client.output.waitsForAcks = true;
    if (random.chance(0.02)) barrier.awaitSubscription(peer.client.output, step);
    if (random.chance(0.1)) barrier.confirmSubscriptions(step - 5);
  }
  barrier.confirmSubscriptions(Infinity);
  barrier.acks.releaseAll();
  barrier.fsync.releaseAll();
  for (const { client, sent } of peers) expect(client.received).toBe(sent);
});

test("a reply counts for its client until it has passed the last queue", () => {
  const barrier = new ReplyBarrier();
  barrier.acks.register(NEVER_MET);
  barrier.fsync.register(NEXT_RELEASE);
  const client = new Client(barrier, true);
  barrier.awaitSubscription(client.output, 1);
  client.reply("abc");
  expect(client.barrierBytes).toBe(3);
  barrier.confirmSubscriptions(1);
  barrier.acks.releaseAll();
  expect(client.barrierBytes).toBe(3);
  barrier.fsync.releaseAll();
  expect([client.barrierBytes, client.received]).toEqual([0, "abc"]);
});

test("the replies of a closed client are freed, and other replies keep their order", () => {
  const barrier = new ReplyBarrier();
  barrier.acks.register(NEVER_MET);
  const [open, closed] = [new Client(barrier, true), new Client(barrier, true)];
  for (let offset = 0; offset < 10; offset++) {
    open.reply(String(offset));
    closed.reply("x".repeat(1 + offset * 5000));
    barrier.acks.seal(offset);
  }
  closed.reply("unsealed");
  closed.isClosed = true;
  barrier.onClosed(closed.output, closed.barrierBytes);
  expect(barrier.acks.byteCount).toBe(10);
  barrier.acks.release(4);
  expect(open.received).toBe("01234");
  barrier.acks.releaseAll();
  expect([open.received, barrier.acks.byteCount, barrier.acks.count]).toEqual(["0123456789", 0, 0]);
});
