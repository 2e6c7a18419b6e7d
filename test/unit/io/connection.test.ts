// Tests Connection: received data is delivered in order, in chunks, and over several event-loop iterations if
// the handler is slow. Also covers the send queue and graceful close. A fault domain owns the timers and
// sockets of one node, so that an error stops only that node.
import { expect, test } from "bun:test";
import { FaultDomain } from "../../../src/io/fault-domain.ts";
import { connect, Connection, listen, openSockets } from "../../../src/io/sockets.ts";
import { eventually } from "../../support/eventually.ts";

type RawSocket = ConstructorParameters<typeof Connection>[0];

/** Returns a socket that records the calls made to it, and accepts at most `capacity.bytes` per write. */
function fakeSocket(capacity = { bytes: Infinity }): { raw: RawSocket; calls: string[] } {
  const calls: string[] = [];
  const note =
    (what: string): (() => void) =>
    () =>
      void calls.push(what);
  const raw = {
    remoteAddress: "127.0.0.1",
    localAddress: "127.0.0.1",
    localPort: 1,
    write: (all: Uint8Array, from = 0, length = all.length) => {
      calls.push(`write ${from}`);
      return Math.min(length, capacity.bytes);
    },
    pause: note("pause"),
    resume: note("resume"),
    end: note("end"),
    shutdown: note("shutdown"),
  };
  return { raw: raw as unknown as RawSocket, calls };
}

function spendMs(ms: number): void {
  for (const endMs = performance.now() + ms; performance.now() < endMs;);
}

const bytes = Uint8Array.from({ length: 200_000 }, (_, i) => (i * 31) & 255);

interface Receiver {
  readonly connection: Connection;
  readonly calls: readonly string[];
  readonly all: () => Buffer;
  readonly isClosed: () => boolean;
}

/**
 * Returns a connection whose handler records the received data.
 * @param ms time that the handler spends on each chunk
 */
function createReceiver(ms: number, received?: (connection: Connection) => void): Receiver {
  const { raw, calls } = fakeSocket();
  const connection = new Connection(raw);
  const pieces: Uint8Array[] = [];
  let isClosed = false;
  connection.handler = {
    received: (piece) => {
      pieces.push(piece);
      spendMs(ms);
      received?.(connection);
    },
    closed: () => (isClosed = true),
  };
  return { connection, calls, all: () => Buffer.concat(pieces), isClosed: () => isClosed };
}

test("a small chunk is delivered at once, and further data in order", async () => {
  const { connection, all } = createReceiver(0);
  connection.onData(bytes.subarray(0, 100));
  expect(all().length).toBe(100);
  connection.onData(bytes.subarray(100));
  await eventually(() => all().length === bytes.length, "all data is delivered");
  expect(all().equals(bytes)).toBe(true);
});

test("with a slow handler, the socket is paused and the remaining data is delivered in later iterations", async () => {
  const { connection, calls, all } = createReceiver(2);
  connection.onData(bytes.subarray(0, 150_000));
  expect(all().length).toBeLessThan(150_000);
  connection.onData(bytes.subarray(150_000, 150_010));
  connection.onData(bytes.subarray(150_010));
  expect(calls).toEqual(["pause"]);
  await eventually(() => calls.includes("resume"), "all data is delivered");
  expect(all().equals(bytes)).toBe(true);
  expect(calls).toEqual(["pause", "resume"]);
});

test("the peer's EOF is reported after its data", async () => {
  const { connection, all, isClosed } = createReceiver(2);
  connection.onData(bytes);
  connection.onEnd();
  expect(isClosed()).toBe(false);
  await eventually(isClosed, "the connection is closed");
  expect(all().equals(bytes)).toBe(true);
});

test("no data is delivered after either side has closed the connection", async () => {
  const own = createReceiver(2, (connection) => connection.close());
  own.connection.onData(bytes);
  const gone = createReceiver(2);
  gone.connection.onData(bytes);
  gone.connection.onClose();
  const lengths = [own.all().length, gone.all().length];
  expect(lengths[0]).toBe(16_384);
  expect(lengths[1]).toBeLessThan(bytes.length);
  // Let the deliveries that are already scheduled run. They must deliver nothing.
  for (let i = 0; i < 3; i++) await new Promise((resolve) => void setImmediate(resolve));
  expect([own.all().length, gone.all().length]).toEqual(lengths);
});

interface Sender {
  readonly connection: Connection;
  readonly calls: string[];
  readonly capacity: { bytes: number };
}

function open(capacity = { bytes: Infinity }): Sender {
  const { raw, calls } = fakeSocket(capacity);
  const connection = new Connection(raw);
  return { connection, calls, capacity };
}

test("a closing connection tolerates up to 1 MB of further input", () => {
  const { connection, calls } = open();
  connection.send(bytes.subarray(0, 10));
  connection.finish();
  expect(calls).toEqual(["write 0", "shutdown"]);
  const chunk = new Uint8Array(100_000);
  for (let i = 0; i < 10; i++) connection.onData(chunk);
  expect(connection.isClosed).toBe(false);
  connection.onData(chunk);
  expect(connection.isClosed).toBe(true);
  expect(calls.at(-1)).toBe("end");
});

test("a closing connection does not read until its queued replies are sent", () => {
  const { connection, calls, capacity } = open({ bytes: 0 });
  connection.send(bytes);
  connection.finish();
  expect(calls.at(-1)).toBe("pause");
  capacity.bytes = 150_000;
  connection.onDrain();
  expect(connection.queuedBytes).toBe(50_000);
  connection.onDrain();
  expect(calls.slice(-2)).toEqual(["shutdown", "resume"]);
  connection.onEnd();
  expect(connection.isClosed).toBe(true);
});

test("a connection with queued replies is not paused after EOF, so that the runtime reports a close", () => {
  const { connection, calls } = open({ bytes: 0 });
  connection.send(bytes);
  connection.onEnd();
  expect(calls).toEqual(["write 0"]);
  connection.close();
});

test("the number of connections waiting for the peer to close is bounded, and each socket is counted once", () => {
  const before = openSockets.count;
  const all = Array.from({ length: 200 }, () => open().connection);
  expect(openSockets.count).toBe(before + 200);
  for (const connection of all) connection.finish();
  const still = all.filter(({ isClosed }) => !isClosed);
  expect(still.length).toBeGreaterThan(10);
  expect(still.length).toBeLessThan(100);
  expect(still).toEqual(all.slice(-still.length)); // the oldest were closed
  expect(openSockets.count).toBe(before + still.length);
  for (const connection of all) connection.close();
  expect(openSockets.count).toBe(before);
});

test("a lingering connection is closed in its own fault domain, even if another domain exceeded the limit", () => {
  const errors: unknown[] = [];
  const domain = new FaultDomain((cause) => errors.push(cause));
  const other = new FaultDomain(() => errors.push("the other"));
  const oldest = domain.within(() => open().connection);
  let closedIn: FaultDomain | undefined;
  oldest.handler = {
    received: () => {},
    closed: () => {
      closedIn = FaultDomain.current;
      throw new Error("handler error");
    },
  };
  oldest.finish();
  const all = other.within(() => Array.from({ length: 100 }, () => open().connection));
  for (const connection of all) other.run(() => connection.finish(), undefined, undefined);
  expect(closedIn).toBe(domain);
  expect(errors).toEqual([new Error("handler error")]);
  expect(other.hasEnded).toBe(false);
  for (const connection of all) connection.close();
});

test("a connection established in time succeeds even if the process stalled past the timeout", async () => {
  const listener = await listen("127.0.0.1", 0);
  for (let i = 0; i < 6; i++) {
    const connecting = connect("127.0.0.1", listener.port, 20);
    if (i % 2 === 1) await new Promise(setImmediate);
    spendMs(40);
    (await connecting).close();
  }
  listener.stop();
});

test("a connection that is established after its fault domain has failed is closed", async () => {
  const before = openSockets.count;
  let accepted = 0;
  let closed = 0;
  const listener = await listen("127.0.0.1", 0);
  listener.serve(() => {
    accepted++;
    return { received: () => {}, closed: () => closed++ };
  });
  const domain = new FaultDomain(() => {});
  const attempt = domain.within(() => connect("127.0.0.1", listener.port, 5000));
  domain.fail("why");
  await expect(attempt).rejects.toThrow("could not connect to");
  await eventually(() => accepted === 1 && closed === 1, "the peer sees the connection open and close");
  listener.stop();
  expect(openSockets.count).toBeLessThanOrEqual(before); // sockets left by other tests in this process may close in the meantime
});

test("queued output is sent in order, and small queued replies are coalesced", () => {
  const capacity = { bytes: 0 };
  const { raw } = fakeSocket(capacity);
  const written: Uint8Array[] = [];
  let writes = 0;
  const socket = {
    ...(raw as unknown as object),
    write: (all: Uint8Array, from = 0, length = all.length - from) => {
      const taken = Math.min(length, capacity.bytes);
      written.push(all.slice(from, from + taken));
      writes++;
      return taken;
    },
  };
  const connection = new Connection(socket as unknown as RawSocket);
  const sent: Uint8Array[] = [];
  for (let i = 0; i < 5000; i++) {
    const piece = bytes.subarray(i % 1000, (i % 1000) + (i % 500 === 7 ? 40_000 : 1 + (i % 37)));
    sent.push(piece);
    connection.write(piece, 0, piece.length);
  }
  expect(connection.queuedBytes).toBe(sent.reduce((sum, { length }) => sum + length, 0));
  writes = 0;
  capacity.bytes = 10_007; // forces partial writes
  while (connection.queuedBytes > 0) connection.onDrain();
  expect(writes).toBeLessThan(150);
  expect(Buffer.concat(written).equals(Buffer.concat(sent))).toBe(true);
});

test("the send queue copies a Buffer, and never writes into the sender's memory", () => {
  const capacity = { bytes: 0 };
  const { raw } = fakeSocket(capacity);
  const written: Uint8Array[] = [];
  raw.write = (all, from, length) => {
    if (capacity.bytes > 0) written.push(Buffer.from(all.subarray(from, from + length)));
    return Math.min(length, capacity.bytes);
  };
  const connection = new Connection(raw);
  const source = Buffer.alloc(40_000, "a");
  connection.write(source, 0, 20_000);
  connection.write(Buffer.from("tail"), 0, 4);
  expect(source.indexOf("tail")).toBe(-1);
  source.fill("b");
  capacity.bytes = Infinity;
  connection.onDrain();
  expect(Buffer.concat(written).equals(Buffer.from(`${"a".repeat(20_000)}tail`))).toBe(true);
});

test("a handler that is attached late receives the earlier data and the close", async () => {
  const { raw, calls } = fakeSocket();
  const connection = new Connection(raw);
  connection.onData(bytes.subarray(0, 10));
  connection.onEnd();
  expect(calls).toEqual(["pause"]);
  const events: string[] = [];
  const user = {
    received: (piece: Uint8Array) => void events.push(`${piece.length} bytes`),
    closed: () => void events.push("closed"),
  };
  connection.handler = user;
  expect(events).toEqual([]); // the setter must not call the handler synchronously
  await eventually(() => events.length === 2, "the handler receives the data and the close");
  expect(events).toEqual(["10 bytes", "closed"]);

  const gone = new Connection(fakeSocket().raw);
  gone.onClose();
  gone.handler = user;
  await eventually(() => events.length === 3, "the handler receives the earlier close");
  expect(events.at(-1)).toBe("closed");
});
