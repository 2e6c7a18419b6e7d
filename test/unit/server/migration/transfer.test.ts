// Tests how MIGRATE writes to its socket. The bytes per event-loop iteration are limited even on a fast
// socket, so that other clients are not delayed.
import { expect, test } from "bun:test";
import { Buffer } from "node:buffer";
import { Deadlines } from "../../../../src/io/deadlines.ts";
import { connect, type Connection, type ConnectionHandler } from "../../../../src/io/sockets.ts";
import type { MigrateRequest } from "../../../../src/commands/migration.ts";
import type { RestoreEncoder } from "../../../../src/server/migration/migrate/restore-encoder.ts";
import type { TargetLink, TargetLinks } from "../../../../src/server/migration/migrate/target-links.ts";
import {
  type Outcome,
  Transfer,
  BYTES_PER_ITERATION,
} from "../../../../src/server/migration/migrate/transfer.ts";

/** Maximum size of one write. The last write of an iteration can exceed BYTES_PER_ITERATION by this much. */
const PIECE_BYTES = 131_072;

/** A fake socket that records all writes. While `takes` is false, written bytes stay queued. */
class Socket {
  handler: ConnectionHandler | undefined;
  isClosed = false;
  queuedBytes = 0;
  unsentBytes = 0;
  takes = true;
  readonly pieces: Buffer[] = [];

  send(bytes: Uint8Array, from: number, to: number): void {
    this.pieces.push(Buffer.from(bytes.subarray(from, to)));
    if (!this.takes) this.queuedBytes += to - from;
  }

  drain(): void {
    this.queuedBytes = 0;
    this.handler?.drained?.();
  }

  get sentBytes(): number {
    return this.pieces.reduce((sum, { length }) => sum + length, 0);
  }
}

interface Fixture {
  readonly socket: Socket;
  readonly outcomes: Outcome[];
  /** Runs the event loop until `byteCount` bytes are sent, and returns the bytes sent in each iteration. */
  sent(byteCount: number): Promise<number[]>;
}

/** Starts a transfer of `blocks` over an established connection. */
function startTransfer(blocks: Uint8Array[], socket = new Socket()): Fixture {
  const link: TargetLink = {
    target: "host:1",
    connection: socket as unknown as Connection,
    database: 0n,
    rdbVersion: 14,
    idleSinceMs: 0,
  };
  const host = {
    links: { take: () => link, release: () => {}, close: () => {} } as unknown as TargetLinks,
    deadlines: new Deadlines(),
    connect,
    dependsOnVersion: () => false,
    createEncoder: () => ({}) as RestoreEncoder,
    encodeStep: () => ({ blocks, setupCount: 0, restoreCount: 1 }),
    releaseEncoder: () => {},
  };
  const request = { host: "host", port: 1, database: 0n, timeoutMs: 60_000 } as unknown as MigrateRequest;
  const outcomes: Outcome[] = [];
  new Transfer(host, request, (outcome) => outcomes.push(outcome)).begin();
  const sent = async (byteCount: number): Promise<number[]> => {
    const bytesPerIteration = [socket.sentBytes];
    for (let before = socket.sentBytes; before < byteCount; before = socket.sentBytes) {
      await new Promise((resolve) => setImmediate(resolve));
      bytesPerIteration.push(socket.sentBytes - before);
      if (bytesPerIteration.length > 1000) throw new Error("the transfer has stalled");
    }
    return bytesPerIteration;
  };
  return { socket, outcomes, sent };
}

const block = (length: number, seed: number): Buffer => Buffer.alloc(length, String(seed));

test("a socket without backpressure gets a limited number of bytes per event-loop iteration", async () => {
  const blocks = Array.from({ length: 97 }, (_, i) => block(100_000 + i, i));
  const whole = Buffer.concat(blocks);
  const { socket, sent, outcomes } = startTransfer([...blocks]);
  const bytesPerIteration = await sent(whole.length);
  expect(Math.max(...bytesPerIteration)).toBeLessThanOrEqual(BYTES_PER_ITERATION + PIECE_BYTES);
  expect(bytesPerIteration.length).toBeGreaterThan(whole.length / (BYTES_PER_ITERATION + PIECE_BYTES));
  expect(Buffer.concat(socket.pieces).equals(whole)).toBe(true);
  socket.handler?.received(Buffer.from("+OK\r\n"));
  expect(outcomes).toEqual([{ acknowledged: [true], error: undefined }]);
});

test("a large block is written one piece at a time under backpressure", async () => {
  const whole = block(5_000_000, 7);
  const { socket, sent } = startTransfer([whole], Object.assign(new Socket(), { takes: false }));
  expect(socket.sentBytes).toBe(PIECE_BYTES);
  socket.drain();
  expect(socket.sentBytes).toBe(2 * PIECE_BYTES);
  socket.takes = true;
  socket.drain();
  expect(Math.max(...(await sent(whole.length)))).toBeLessThanOrEqual(BYTES_PER_ITERATION + 3 * PIECE_BYTES);
  expect(Buffer.concat(socket.pieces).equals(whole)).toBe(true);
});

test("a transfer sends nothing more after an error reply arrives between iterations", async () => {
  const { socket, sent, outcomes } = startTransfer([block(3_000_000, 1), block(3_000_000, 2)]);
  socket.handler?.received(Buffer.from("-ERR no\r\n"));
  expect(outcomes.length).toBe(1);
  const before = socket.sentBytes;
  await new Promise((resolve) => setImmediate(resolve));
  expect(socket.sentBytes).toBe(before);
  expect(await sent(before)).toEqual([before]);
});
