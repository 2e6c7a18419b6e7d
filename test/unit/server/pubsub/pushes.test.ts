// Tests the delivery of push messages: their order relative to replies, and the number of socket writes.
import { describe, expect, test } from "bun:test";
import type { ClientConnection } from "../../../../src/server/connections/client.ts";
import { Pushes } from "../../../../src/server/pubsub/pushes.ts";
import { ReplyArena } from "../../../../src/engine/arena.ts";
import { Memory } from "../../../../src/engine/memory.ts";
import { seeded } from "../../../support/random.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");

/** A fake client with only the members that Pushes uses. Records what is sent to it. */
class Recipient {
  isRunning = false;
  isFinishing = false;
  readonly pushes: number[] = [];
  readonly writes: string[] = [];

  push(sent: Uint8Array): void {
    this.writes.push(Buffer.from(sent).toString("latin1"));
  }

  sendReplies(replies: ReplyArena): void {
    if (replies.length > 0) this.push(replies.written());
    replies.reset();
  }

  get connection(): ClientConnection {
    return this as unknown as ClientConnection;
  }

  get text(): string {
    return this.writes.join("");
  }
}

function createFixture(): { pushes: Pushes; replies: ReplyArena; reply: (text: string) => void } {
  const replies = new ReplyArena(new Memory({ seed: [1, 2, 3, 4] }));
  const reply = (text: string): void => {
    replies.reserve(text.length);
    replies.bytes.set(bytes(text), replies.end);
    replies.end += text.length;
  };
  const barrier = { awaitsUnit: false, awaitUnit: () => {}, onUnitLogged: () => {} };
  return { pushes: new Pushes(replies, barrier, { isInsideUnit: false }), replies, reply };
}

describe("the client whose request is running", () => {
  test("receives push messages before or after its reply, in order, and never inside it", () => {
    const { pushes, replies, reply } = createFixture();
    const client = new Recipient();
    client.isRunning = true;
    reply("1");
    pushes.begin(client.connection, replies.length);
    pushes.send(client.connection, bytes("a"));
    reply("[2");
    pushes.send(client.connection, bytes("c"));
    pushes.send(client.connection, bytes("b"), "before");
    reply("2]");
    pushes.send(client.connection, bytes("d"), "after");
    pushes.end();
    pushes.send(client.connection, bytes("e"));
    reply("3");
    expect(Buffer.from(replies.written()).toString()).toBe("1ab[22]cde3");
    expect(client.writes).toEqual([]);
  });

  test("receives push messages even if its reply is suppressed", () => {
    const { pushes, replies, reply } = createFixture();
    const client = new Recipient();
    client.isRunning = true;
    reply("1");
    pushes.begin(client.connection, 1);
    pushes.send(client.connection, bytes("a"));
    reply("muted");
    replies.truncate(1);
    pushes.end();
    expect(Buffer.from(replies.written()).toString()).toBe("1a");
  });
});

test("push messages outside a request are sent immediately", () => {
  const { pushes } = createFixture();
  const client = new Recipient();
  for (const text of ["a", "b"]) pushes.send(client.connection, bytes(text));
  expect(client.writes).toEqual(["a", "b"]);
});

test("every client receives its messages in order, in one write per batch unless the batch is very large", () =>
  seeded((random) => {
    const { pushes, replies } = createFixture();
    const runner = new Recipient();
    const others = Array.from({ length: 5 }, () => new Recipient());
    const wanted = others.map(() => "");
    for (let batch = 0; batch < 20; batch++) {
      pushes.beginBatch();
      const isHuge = random.below(5) === 0;
      for (let n = random.below(30); n > 0; n--) {
        pushes.begin(runner.connection, replies.length);
        pushes.flushIfNeeded();
        const text = `${batch}.${n}:${"x".repeat(random.below(isHuge ? 200_000 : 200))};`;
        const from = pushes.write(bytes(text));
        for (const [i, other] of others.entries()) {
          if (random.below(3) === 0) continue;
          pushes.enqueue(other.connection, "here", from, pushes.length);
          wanted[i] += text;
        }
        pushes.end();
      }
      const before = others.map(({ writes }) => writes.length);
      pushes.endBatch();
      for (const [i, other] of others.entries()) {
        if (!isHuge) expect(other.writes.length - before[i]!).toBeLessThanOrEqual(1);
        expect(other.text).toBe(wanted[i]!);
      }
    }
  }));
