// The guarantees of a Connection, over TLS.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import net from "node:net";
import { FaultDomain } from "../../../../src/io/fault-domain.ts";
import { Network } from "../../../../src/io/network.ts";
import { exchange, kernelSockets, type Scenarios, until } from "./fixture.ts";

/** Larger than the kernel's socket buffers. */
const LARGE = Buffer.alloc(16 * 1_048_576, randomBytes(4099));

export const streamScenarios: Scenarios = {
  async "a paused reader causes backpressure, and finish delivers everything"(f) {
    await f.listen();
    const other = await f.pair();
    for (const [reader, writer] of [await f.pair(), (await f.pair()).toReversed()]) {
      reader!.connection.pauseInput();
      writer!.connection.send(LARGE);
      writer!.connection.finish();
      for (let i = 0; i < 20; i++) await exchange(...other);
      assert.ok(writer!.connection.queuedBytes > 0 && reader!.byteCount === 0);
      reader!.connection.resumeInput();
      await until(() => reader!.isClosed && writer!.isClosed);
      assert.equal(reader!.byteCount, LARGE.length);
      assert.ok(LARGE.equals(Buffer.concat(reader!.chunks)));
    }
  },

  async "large transfers run in both directions at once"(f) {
    await f.listen();
    const ends = await f.pair();
    for (const end of ends) end.connection.send(LARGE);
    await until(() => ends.every((end) => end.byteCount === LARGE.length));
    for (const end of ends) assert.ok(LARGE.equals(Buffer.concat(end.chunks)));
  },

  async "a client that has shut down its side receives a late reply"(f) {
    await f.listen();
    let byteCount = 0;
    const socket = f.tlsSocket(f.client.pem).on("data", (chunk) => {
      byteCount += chunk.length;
    });
    const server = await until(() => f.accepted.shift());
    let hasEnded = false;
    server.ended = () => (hasEnded = true);
    socket.end("request");
    await until(() => hasEnded);
    server.connection.send(LARGE);
    server.connection.finish();
    await until(() => socket.destroyed && server.isClosed);
    assert.deepEqual([server.byteCount, byteCount], [7, LARGE.length]);
  },

  async "close delivers the last write, and abort notifies only the peer"(f) {
    await f.listen();
    const [client, server] = await f.pair();
    server.connection.send(Buffer.from("bye"));
    server.connection.close();
    await until(() => client.isClosed);
    assert.deepEqual([client.byteCount, client.connection.tls?.closeReason], [3, undefined]);
    const [peer, aborted] = await f.pair();
    aborted.connection.abort();
    await until(() => peer.isClosed);
    assert.equal(aborted.isClosed, false);
  },

  async "close releases the socket of an unresponsive peer"(f) {
    await f.listen();
    const [client, server] = await f.pair();
    await exchange(client, server);
    client.connection.pauseInput();
    client.connection.socketReceiver = {
      domain: undefined,
      onData() {},
      onDrain() {},
      onEnd() {},
      onClose() {},
      close() {},
    };
    const count = kernelSockets().length;
    server.connection.close();
    await until(() => count === 0 || kernelSockets().length < count);
  },

  async "a corrupt record closes the connection"(f) {
    await f.listen();
    const upstream = f.plainSocket();
    await f.target(
      net.createServer((socket) =>
        f
          .own(socket)
          .pipe(upstream, { end: false })
          .on("data", (chunk) => socket.write(chunk)),
      ),
    );
    const [, server] = await f.pair();
    upstream.write(Buffer.concat([Buffer.from([0x17, 3, 3, 0, 32]), Buffer.alloc(32)]));
    await until(() => server.isClosed);
  },

  async "a fault domain pauses and aborts connections and handshakes"(f) {
    await f.listen();
    const other = await f.pair();
    const causes: unknown[] = [];
    const domain = new FaultDomain((cause) => causes.push(cause));
    await domain.within(() => f.listen());
    const [client, server] = await f.pair();
    domain.pause();
    client.connection.send(Buffer.from("x"));
    const late = f.connect();
    for (let i = 0; i < 5; i++) await exchange(...other);
    assert.deepEqual([server.byteCount, f.accepted.length], [0, 0]);
    domain.resume();
    await exchange(await late, await until(() => f.accepted.shift()));
    await until(() => server.byteCount === 1);
    const pending = f.plainSocket();
    await until(() => f.pending.count === 1);
    server.received = () => assert.fail("a bug in the handler");
    client.connection.send(Buffer.from("x"));
    await until(() => client.isClosed && pending.destroyed && causes.length === 1);
  },

  async "a partition delays data until it heals"(f) {
    await f.listen();
    const other = await f.pair();
    const domain = new FaultDomain(assert.ifError);
    await domain.within(() => f.listen());
    const node = { domain, ports: [f.port] };
    const network = new Network(() => [node]);
    f.cleanups.push(() => network.heal());
    const ends = await f.pair();
    network.partition([[node], ["clients"]]);
    const exchanged = exchange(...ends);
    for (let i = 0; i < 5; i++) await exchange(...other);
    assert.ok(ends.every((end) => end.byteCount === 0));
    network.heal();
    await exchanged;
  },
};
