// Tests the reply barrier with conditions that the test controls.
import { expect, test } from "bun:test";
import { GatheredOutput, type Outlet } from "../../../../src/io/output/gathered-output.ts";
import { writeBatch } from "../../../../src/io/output/write-batch.ts";
import { ClientOutput } from "../../../../src/server/connections/reply-barrier.ts";
import { TestBarrier } from "../../../support/connections/barrier.ts";
import { pickSeeds, Random } from "../../../support/random.ts";

const NEVER_MET = { isMet: () => false, onQueued: () => {} };
const NEXT_RELEASE = { onQueued: () => {} };

class Client implements Outlet {
  readonly output: ClientOutput;
  barrierBytes = 0;
  isClosed = false;
  #received = "";

  constructor(
    private readonly barrier: TestBarrier,
    waitsForAcks = false,
  ) {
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

  /** Replies to a read of a key that was last written `age` generations ago. */
  read(age: number, text: string): void {
    this.barrier.read(this.output, age, () => this.reply(text));
  }

  finish(): void {
    this.output.afterAll(() => (this.#received += "<end>"));
  }
}

test("without a condition, nothing is queued", () => {
  const barrier = new TestBarrier();
  const client = new Client(barrier, true);
  client.reply("a");
  client.finish();
  expect([client.received, barrier.acks.count, barrier.aof.count]).toEqual(["a<end>", 0, 0]);
});

test("a reply is released at its offset and not before, and an unsealed reply stays queued", () => {
  const barrier = new TestBarrier();
  const { aof } = barrier;
  const client = new Client(barrier);
  let queuedCount = 0;
  aof.register({ onQueued: () => queuedCount++ });
  client.reply("a");
  aof.seal(10);
  client.reply("bb");
  aof.seal(20);
  client.reply("ccc");
  aof.release(9);
  expect([client.received, aof.count, aof.byteCount, queuedCount]).toEqual(["", 3, 6, 3]);
  aof.release(10);
  expect([client.received, aof.count, aof.byteCount]).toEqual(["a", 2, 5]);
  aof.release(1000);
  expect(client.received).toBe("abb");
  aof.register(undefined);
  expect([client.received, aof.isEmpty, aof.byteCount]).toEqual(["abbccc", true, 0]);
});

test.each(["aof", "acks"] as const)(
  "%s: a read waits only for the batch that has its key's last write",
  (name) => {
    const barrier = new TestBarrier();
    const queue = barrier[name];
    const [writer, ...readers] = Array.from({ length: 5 }, () => new Client(barrier, true));
    const received = () => readers.map((reader) => reader.received).join("");
    queue.register(NEVER_MET);
    queue.releaseAll();
    for (const offset of [10, 20]) {
      writer!.reply("w");
      queue.seal(offset);
    }
    readers.forEach((reader, age) => reader.read(age, String(age)));
    queue.seal(30);
    expect(received()).toBe("3");
    queue.release(10);
    expect(received()).toBe("23");
    queue.release(20);
    expect(received()).toBe("123");
    queue.release(30);
    expect(received()).toBe("0123");
  },
);

test("a read of a committed key does not overtake its client's earlier reply", () => {
  const barrier = new TestBarrier();
  const client = new Client(barrier);
  barrier.aof.register(NEXT_RELEASE);
  barrier.aof.releaseAll();
  client.reply("write,");
  client.read(1, "read");
  expect(client.received).toBe("");
  barrier.aof.releaseAll();
  expect(client.received).toBe("write,read");
});

test("neither a discarded batch nor one that lacks a running script's writes commits its generation", () => {
  const barrier = new TestBarrier();
  const { aof } = barrier;
  const [first, second] = [new Client(barrier), new Client(barrier)];
  aof.register(NEXT_RELEASE);
  aof.discard();
  first.read(1, "discarded");
  expect(first.received).toBe("");
  barrier.frame.hasUnloggedWrites = true;
  aof.releaseAll();
  second.read(0, "unlogged");
  expect(second.received).toBe("");
});

test("a released reply does not overtake one in the write batch", () => {
  const barrier = new TestBarrier();
  const client = new Client(barrier);
  for (let i = 0; i < 40; i++) client.reply("a"); // enough writes to open a batch
  barrier.aof.register(NEXT_RELEASE);
  client.reply("b");
  barrier.aof.releaseAll();
  expect(client.received).toBe(`${"a".repeat(40)}b`);
});

test("a met condition lets a reply pass only an empty queue", () => {
  const barrier = new TestBarrier();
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
  const barrier = new TestBarrier();
  const [writer, monitor] = [new Client(barrier, true), new Client(barrier)];
  barrier.acks.register(NEVER_MET);
  barrier.aof.register(NEXT_RELEASE);
  writer.reply("w");
  monitor.reply("m");
  expect(monitor.received).toBe("");
  barrier.aof.releaseAll();
  expect([writer.received, monitor.received]).toEqual(["", "m"]);
  barrier.acks.releaseAll();
  expect(writer.received).toBe("w"); // the fsync has already covered this write
  writer.reply("x");
  barrier.acks.releaseAll();
  expect(writer.received).toBe("w");
  barrier.aof.releaseAll();
  expect(writer.received).toBe("wx");
});

test("a graceful close passes an empty ack queue, but waits for the fsync", () => {
  const barrier = new TestBarrier();
  const [first, second] = [new Client(barrier, true), new Client(barrier, true)];
  barrier.acks.register(NEVER_MET);
  first.finish();
  barrier.aof.register(NEXT_RELEASE);
  second.finish();
  expect([first.received, second.received]).toEqual(["<end>", ""]);
  barrier.aof.releaseAll();
  expect(second.received).toBe("<end>");
});

test("a queued graceful close asks the condition's owner for a release", () => {
  const barrier = new TestBarrier();
  let queuedCount = 0;
  barrier.aof.register({ onQueued: () => queuedCount++ });
  new Client(barrier).finish();
  expect(queuedCount).toBe(1);
});

test("a stalled queue allocates full-size buffers only for its first four batches", () => {
  const barrier = new TestBarrier();
  const client = new Client(barrier);
  barrier.aof.register(NEXT_RELEASE);
  for (let offset = 1; offset <= 6; offset++) {
    client.reply("a");
    barrier.aof.seal(offset);
  }
  const isFullSize = barrier.aof
    .discard()
    .map((part) => part instanceof GatheredOutput && part.hasDefaultCapacity);
  expect(isFullSize).toEqual([true, true, true, true, false, false]);
});

test("abandon drops replies and reports their connections; discard also drops a graceful close", () => {
  const barrier = new TestBarrier();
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
  const barrier = new TestBarrier();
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
  const barrier = new TestBarrier();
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
  const barrier = new TestBarrier();
  const peers = Array.from({ length: 3 }, () => ({ client: new Client(barrier), sent: "" }));
  for (let step = 1; step <= 2000; step++) {
    const peer = random.pick(peers);
    const queue = random.pick([barrier.acks, barrier.aof]);
    const text = `${step},`.repeat(random.chance(0.01) ? 5000 : 1);
    peer.sent += text;
    if (random.chance(0.5)) peer.client.reply(text);
    else peer.client.read(random.below(8), text);
    barrier.frame.hasUnloggedWrites = random.chance(0.1);
    if (random.chance(0.3)) queue.seal(step);
    if (random.chance(0.2)) queue.release(step - 5);
    if (random.chance(0.05)) queue.register([undefined, NEVER_MET, NEXT_RELEASE][random.below(3)]);
    if (random.chance(0.002)) peer.client.output.waitsForAcks = true;
    if (random.chance(0.02)) barrier.awaitSubscription(peer.client.output, step);
    if (random.chance(0.1)) barrier.confirmSubscriptions(step - 5);
  }
  barrier.confirmSubscriptions(Infinity);
  barrier.acks.releaseAll();
  barrier.aof.releaseAll();
  for (const { client, sent } of peers) expect(client.received).toBe(sent);
});

test("a reply counts for its client until it has passed the last queue", () => {
  const barrier = new TestBarrier();
  barrier.acks.register(NEVER_MET);
  barrier.aof.register(NEXT_RELEASE);
  const client = new Client(barrier, true);
  barrier.awaitSubscription(client.output, 1);
  client.reply("abc");
  expect(client.barrierBytes).toBe(3);
  barrier.confirmSubscriptions(1);
  barrier.acks.releaseAll();
  expect(client.barrierBytes).toBe(3);
  barrier.aof.releaseAll();
  expect([client.barrierBytes, client.received]).toEqual([0, "abc"]);
});

test("the replies of a closed client are freed, and other replies keep their order", () => {
  const barrier = new TestBarrier();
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
