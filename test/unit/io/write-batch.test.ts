// Tests WriteBatch: which writes are buffered during an event-loop iteration, and the order in which they are
// flushed.
import { expect, test } from "bun:test";
import type { Outlet } from "../../../src/io/output/gathered-output.ts";
import { WriteBatch } from "../../../src/io/output/write-batch.ts";

const endOfIteration = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

class Peer implements Outlet {
  readonly written: string[] = [];
  write(bytes: Uint8Array, from: number, to: number): void {
    this.written.push(Buffer.from(bytes.subarray(from, to)).toString());
  }
}

function send(batch: WriteBatch, peer: Peer, text: string): void {
  const bytes = Buffer.from(`<<${text}>>`);
  const [from, to] = [2, bytes.length - 2];
  if (!batch.take(peer, bytes, from, to)) peer.write(bytes, from, to);
}

test("writes wait for the end of the iteration, and all writes to one peer are merged", async () => {
  const batch = new WriteBatch();
  const [a, b] = [new Peer(), new Peer()];
  send(batch, a, "1");
  send(batch, a, "2");
  send(batch, b, "x");
  send(batch, a, "3");
  expect([a.written, b.written]).toEqual([[], []]);
  await endOfIteration();
  expect([a.written, b.written]).toEqual([["123"], ["x"]]);
  send(batch, b, "y");
  send(batch, a, "4");
  await endOfIteration();
  expect([a.written, b.written]).toEqual([
    ["123", "4"],
    ["x", "y"],
  ]);
});

test("the caller may reuse its buffer at once", async () => {
  const batch = new WriteBatch();
  const peer = new Peer();
  const bytes = Buffer.from("first");
  batch.take(peer, bytes, 0, bytes.length);
  bytes.write("spoil");
  await endOfIteration();
  expect(peer.written).toEqual(["first"]);
});

test("order is kept for a large write and when the batch overflows", async () => {
  const batch = new WriteBatch();
  const [a, b] = [new Peer(), new Peer()];
  const long = "l".repeat(20_000);
  send(batch, a, "before");
  send(batch, a, long);
  send(batch, a, "behind");
  expect(a.written).toEqual(["before", long]);
  const part = "p".repeat(16_000);
  for (let i = 0; i < 80; i++) send(batch, b, part);
  await endOfIteration();
  expect(a.written).toEqual(["before", long, "behind"]);
  expect(b.written.join("")).toBe(part.repeat(80));
});

test("flush() writes the buffered data exactly once", async () => {
  const batch = new WriteBatch();
  const peer = new Peer();
  send(batch, peer, "now");
  batch.flush();
  expect(peer.written).toEqual(["now"]);
  await endOfIteration();
  expect(peer.written).toEqual(["now"]);
});

test("writes to a single active peer are not batched, until a second peer becomes active", async () => {
  const batch = new WriteBatch();
  const [a, b] = [new Peer(), new Peer()];
  send(batch, a, "0");
  await endOfIteration();
  send(batch, a, "1");
  expect(a.written).toEqual(["0", "1"]);
  // With a single peer, WriteBatch still batches an iteration now and then, and so detects the second peer.
  // From then on, every iteration is batched.
  for (let i = 0; i < 100; i++) {
    send(batch, a, "a");
    send(batch, b, "b");
    await endOfIteration();
  }
  a.written.length = 0;
  send(batch, a, "last");
  expect(a.written).toEqual([]);
  await endOfIteration();
  expect(a.written).toEqual(["last"]);
});

test("merging never moves a reply ahead of earlier output for a replica", () => {
  const batch = new WriteBatch();
  const client = new Peer();
  const replica = Object.assign(new Peer(), { hasPriority: true, written: client.written });
  send(batch, client, "PONG ");
  send(batch, replica, "SET");
  send(batch, client, "OK");
  send(batch, replica, " DEL");
  batch.flush();
  expect(client.written).toEqual(["SET DEL", "PONG OK"]);
});
