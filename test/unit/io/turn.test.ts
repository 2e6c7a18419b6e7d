// Tests WriteBatch: which writes are buffered during an event-loop iteration, and the order in which they are
// flushed.
import { expect, test } from "bun:test";
import { type Outlet, WriteBatch } from "../../../src/io/write-batch.ts";

const endOfTurn = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));

class Peer implements Outlet {
  readonly written: string[] = [];
  write(bytes: Uint8Array, from: number, to: number): void {
    this.written.push(Buffer.from(bytes.subarray(from, to)).toString());
  }
}

function send(turn: WriteBatch, peer: Peer, text: string): void {
  const bytes = Buffer.from(`<<${text}>>`);
  const [from, to] = [2, bytes.length - 2];
  if (!turn.take(peer, bytes, from, to)) peer.write(bytes, from, to);
}

test("writes wait for the end of the iteration, and consecutive writes to one peer are merged", async () => {
  const turn = new WriteBatch();
  const [a, b] = [new Peer(), new Peer()];
  send(turn, a, "1");
  send(turn, a, "2");
  send(turn, b, "x");
  send(turn, a, "3");
  expect([a.written, b.written]).toEqual([[], []]);
  await endOfTurn();
  expect([a.written, b.written]).toEqual([["12", "3"], ["x"]]);
  send(turn, b, "y");
  send(turn, a, "4");
  await endOfTurn();
  expect([a.written, b.written]).toEqual([
    ["12", "3", "4"],
    ["x", "y"],
  ]);
});

test("the caller may reuse its buffer at once", async () => {
  const turn = new WriteBatch();
  const peer = new Peer();
  const bytes = Buffer.from("first");
  turn.take(peer, bytes, 0, bytes.length);
  bytes.write("spoil");
  await endOfTurn();
  expect(peer.written).toEqual(["first"]);
});

test("order is kept for a large write and when the batch overflows", async () => {
  const turn = new WriteBatch();
  const [a, b] = [new Peer(), new Peer()];
  const long = "l".repeat(20_000);
  send(turn, a, "before");
  send(turn, a, long);
  send(turn, a, "behind");
  expect(a.written).toEqual(["before", long]);
  const part = "p".repeat(16_000);
  for (let i = 0; i < 40; i++) send(turn, b, part);
  await endOfTurn();
  expect(a.written).toEqual(["before", long, "behind"]);
  expect(b.written.join("")).toBe(part.repeat(40));
});

test("flush() writes the buffered data exactly once", async () => {
  const turn = new WriteBatch();
  const peer = new Peer();
  send(turn, peer, "now");
  turn.flush();
  expect(peer.written).toEqual(["now"]);
  await endOfTurn();
  expect(peer.written).toEqual(["now"]);
});

test("writes to a single active peer are not batched, until a second peer becomes active", async () => {
  const turn = new WriteBatch();
  const [a, b] = [new Peer(), new Peer()];
  send(turn, a, "0");
  await endOfTurn();
  send(turn, a, "1");
  expect(a.written).toEqual(["0", "1"]);
  // A periodic batched iteration detects the second peer. From then on, every iteration is batched.
  for (let i = 0; i < 100; i++) {
    send(turn, a, "a");
    send(turn, b, "b");
    await endOfTurn();
  }
  a.written.length = 0;
  send(turn, a, "last");
  expect(a.written).toEqual([]);
  await endOfTurn();
  expect(a.written).toEqual(["last"]);
});
