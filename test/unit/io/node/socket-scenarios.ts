// Plaintext sockets under Node, which bypass the stream for most reads and writes. This program prints only
// failures. test/e2e/connections/node-sockets.test.ts runs it.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import type { Socket } from "node:net";
import { join } from "node:path";
import { FaultDomain } from "../../../../src/io/fault-domain.ts";
import type { SocketSource } from "../../../../src/io/transport/transport.ts";
import { type Connection, listen } from "../../../../src/io/sockets.ts";
import type { RawSocket } from "../../../../src/io/transport/transport.ts";
import { End, Fixture, HOST, type Scenarios, until } from "../tls/fixture.ts";

/** Larger than the kernel's socket buffers. */
const LARGE = Buffer.alloc(16 * 1_048_576, randomBytes(4099));

/** Reads into its own memory, like a node's client. */
class Reader extends End {
  borrowedBytes = 0;
  /** Called before each read. Returns false to decline the read. */
  beforeRead = (): boolean => true;

  get text(): string {
    return Buffer.concat(this.chunks).toString();
  }

  readable(source: SocketSource): boolean {
    if (!this.beforeRead()) return false;
    const bytes = new Uint8Array(10_000);
    const length = source.readInto(bytes, 1, bytes.length - 1);
    this.borrowedBytes += length;
    this.received(bytes.subarray(1, 1 + length));
    return true;
  }
}

/** Returns a plain node:net client, and the accepted end of its connection. */
async function pair(f: Fixture): Promise<[client: Socket, server: Reader]> {
  const listener = await listen(HOST, 0);
  let server: Reader | undefined;
  listener.serve((connection) => (server = new Reader(connection)));
  f.port = listener.port;
  const client = f.plainSocket();
  const { connection } = await until(() => server);
  listener.stop();
  f.cleanups.push(() => connection.abort());
  return [client, server!];
}

const rawSocketOf = (connection: Connection): RawSocket<unknown> => Reflect.get(connection, "socket");

function record(client: Socket): Buffer[] {
  const chunks: Buffer[] = [];
  client.on("data", (chunk: Buffer) => chunks.push(chunk));
  return chunks;
}

const scenarios: Scenarios = {
  async "a handler reads without a chunk, and a reply bypasses the stream"(f) {
    const [client, server] = await pair(f);
    const replies = record(client);
    client.write("request");
    await until(() => server.text === "request");
    assert.equal(server.borrowedBytes, 7);
    const { prototype } = client.constructor as typeof Socket;
    prototype.write = () => assert.fail("the stream was used");
    try {
      server.connection.writeNow(Buffer.from("a reply"), 2, 7);
    } finally {
      Reflect.deleteProperty(prototype, "write");
    }
    await until(() => Buffer.concat(replies).toString() === "reply");
  },

  async "the input of two sockets stays intact across declined reads and pauses"(f) {
    const pairs = [await pair(f), await pair(f)];
    for (const [client, server] of pairs) {
      const { connection } = server;
      let count = 0;
      server.beforeRead = () => {
        if (++count % 37 === 0) {
          connection.pauseInput();
          setImmediate(() => connection.resumeInput());
        }
        return count % 23 !== 0;
      };
      client.end(LARGE);
    }
    await until(() => pairs.every(([, server]) => server.isClosed));
    for (const [, server] of pairs) assert.ok(LARGE.equals(Buffer.concat(server.chunks)));
  },

  async "input that was read ahead precedes later input"(f) {
    const [client, server] = await pair(f);
    server.connection.pauseInput();
    client.write("first ");
    await until(() => !server.connection.probeEof() && client.writableLength === 0);
    client.write("second");
    server.connection.resumeInput();
    await until(() => server.byteCount === 12);
    assert.equal(server.text, "first second");
  },

  async "input that is read ahead during a read follows the rest of that read"(f) {
    const [client, server] = await pair(f);
    server.beforeRead = () => {
      server.beforeRead = () => true;
      client.write("second");
      return server.connection.probeEof();
    };
    client.setNoDelay().write("first ");
    await until(() => server.byteCount === 12);
    assert.equal(server.text, "first second");
  },

  async "a paused fault domain gets its own input after it resumes"(f) {
    const domain = new FaultDomain(assert.ifError);
    const [client, server] = await domain.within(() => pair(f));
    const [otherClient, other] = await pair(f);
    domain.pause();
    client.setNoDelay().write("first ");
    server.connection.probeEof(); // a stream that gets input restarts reading, although it is paused
    client.write("second");
    otherClient.write("running");
    await until(() => other.text === "running");
    assert.equal(server.text, "");
    domain.resume();
    await until(() => server.text === "first second");
    assert.ok(server.chunks.every(({ length }) => length > 0));
  },

  async "a slow client that has shut down its side receives every byte"(f) {
    const [client, server] = await pair(f);
    const replies = record(client.pause());
    const buffer = Buffer.alloc(100_000);
    server.ended = () => {
      for (let at = 0; at < LARGE.length; at += buffer.length) {
        server.connection.send(buffer, 0, LARGE.copy(buffer, 0, at));
        buffer.fill(0);
      }
      server.connection.finish();
    };
    client.end();
    await until(() => server.connection.queuedBytes > 0);
    client.resume();
    await until(() => client.destroyed && server.isClosed);
    assert.ok(LARGE.equals(Buffer.concat(replies)));
  },

  async "a write does not overtake bytes that wait in the stream"(f) {
    const [client, { connection }] = await pair(f);
    const replies = record(client);
    let sentBytes = 0;
    const send = (): void => connection.writeNow(LARGE, sentBytes, (sentBytes += 1000));
    while (!rawSocketOf(connection).isBusy) send();
    // Make room in the kernel's buffers before the event loop can flush the stream.
    const buffer = Buffer.alloc(sentBytes);
    const { fd } = Reflect.get(client, "_handle") as { readonly fd: number };
    assert.throws(() => {
      for (;;) replies.push(Buffer.from(buffer.subarray(0, fs.readSync(fd, buffer))));
    }, /EAGAIN/);
    send();
    connection.finish();
    await until(() => client.destroyed);
    assert.ok(LARGE.subarray(0, sentBytes).equals(Buffer.concat(replies)));
  },

  async "a write after a reset closes the connection"(f) {
    const [client, server] = await pair(f);
    server.connection.pauseInput();
    client.resetAndDestroy();
    await until(() => {
      server.connection.send(Buffer.from("late"));
      return server.isClosed;
    });
  },

  async "a write never reaches a file that reuses a closed socket's descriptor"(f) {
    const [, { connection }] = await pair(f);
    const { descriptor } = connection;
    // The runtime closes a socket after an error, and reports the close later.
    rawSocketOf(connection).terminate();
    const path = join(f.directory, "file");
    const files: number[] = [];
    while ((files.at(-1) ?? -1) < descriptor) files.push(fs.openSync(path, "a"));
    connection.writeNow(Buffer.from("late"), 0, 4);
    for (const file of files) fs.closeSync(file);
    assert.equal(fs.readFileSync(path, "utf8"), "");
  },
};

async function main(): Promise<void> {
  for (const [name, scenario] of Object.entries(scenarios))
    await Fixture.run(scenario).catch((error: unknown) => console.log(`${name}: ${String(error)}`));
  console.log("done");
}

void main();
