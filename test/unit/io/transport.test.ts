// Checks that the Bun and node:net socket transports implement the same contract.
import { describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { codeOf } from "../../../src/io/reason.ts";
import { listen } from "../../../src/io/sockets.ts";
import type { RawSocket, SocketEvents, Transport } from "../../../src/io/transport/transport.ts";
import { bunTransport } from "../../../src/io/transport/bun.ts";
import { nodeTransport } from "../../../src/io/transport/node.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";

const HOST = "127.0.0.1";

/** One side of a connection. It records the socket and its events. */
class Side implements SocketEvents<string> {
  socket: RawSocket<string> | undefined;
  readonly events: string[] = [];
  readonly chunks: Uint8Array[] = [];

  get received(): Buffer {
    return Buffer.concat(this.chunks);
  }

  readonly open = (socket: RawSocket<string>): void => {
    this.socket = socket;
    this.events.push(`open ${socket.data}`);
  };
  readonly data = (_: unknown, chunk: Uint8Array): void => void this.chunks.push(chunk);
  readonly drain = (): void => void this.events.push("drain");
  readonly end = (): void => void this.events.push("end");
  readonly close = (): void => void this.events.push("close");
  readonly error = (): void => void this.events.push("error");
}

async function pair(transport: Transport): Promise<{ server: Side; client: Side; stop: () => void }> {
  const [server, client] = [new Side(), new Side()];
  const listener = await transport.listen(HOST, 0, "served", server);
  await transport.connect(HOST, listener.port, "asked", client).ended;
  await eventually(() => server.socket !== undefined, "the connection is accepted");
  return { server, client, stop: () => listener.stop() };
}

test("the node:net transport rejects a Unix socket path that Node would truncate", async () => {
  const path = `/tmp/${"x".repeat(120)}`;
  const side = new Side();
  const refusal = expect.objectContaining({ code: "EINVAL" });
  expect(await nodeTransport.listenAt(path, "", side).catch((error: unknown) => error)).toEqual(refusal);
  expect(() => nodeTransport.connectAt(path, "", side)).toThrow("too long");
});

describe.each([
  ["Bun", bunTransport],
  ["node:net", nodeTransport],
])("%s", (_name, transport) => {
  test("both sockets have their user data and the peer's address", async () => {
    const { server, client, stop } = await pair(transport);
    expect([server.events, client.events]).toEqual([["open served"], ["open asked"]]);
    expect(client.socket!.remotePort).toBe(server.socket!.localPort);
    expect(client.socket!.localPort).toBe(server.socket!.remotePort);
    expect(server.socket!.remoteAddress).toBe(HOST);
    client.socket!.end();
    await eventually(() => server.events.includes("end"), "the server sees EOF");
    server.socket!.end();
    await eventually(() => server.events.includes("close"), "the server sees the close");
    expect(client.socket!.write(new Uint8Array(1), 0, 1)).toBe(-1);
    stop();
  });

  test("writes stall while the peer does not read, and all data arrives in order once it does", async () => {
    const { server, client, stop } = await pair(transport);
    client.socket!.pause();
    const bytes = randomBytes(32 * 1024 * 1024);
    let sent = 0;
    const send = (): void => {
      // The transport copies the bytes that it accepts, so the buffer may be overwritten at once.
      const part = new Uint8Array(bytes.subarray(sent));
      const taken = server.socket!.write(part, 0, part.length);
      part.fill(0);
      sent += taken;
    };
    // Write until the kernel's buffers are full.
    for (let before = -1; sent > before; send()) before = sent;
    expect(sent).toBeLessThan(bytes.length);
    client.socket!.resume();
    while (sent < bytes.length) {
      const drained = server.events.length;
      await eventually(() => server.events.length > drained, "the socket drains");
      send();
    }
    server.socket!.end();
    await eventually(() => client.events.includes("end"), "all data has arrived");
    expect(client.received.equals(bytes)).toBe(true);
    client.socket!.end();
    stop();
  });

  test("chunks are plain Uint8Arrays, whose slice() is a copy", async () => {
    const { server, client, stop } = await pair(transport);
    client.socket!.write(Buffer.from("chunk"), 0, 5);
    await eventually(() => server.received.length === 5, "the bytes arrive");
    for (const chunk of server.chunks) expect(chunk.constructor).toBe(Uint8Array);
    client.socket!.terminate();
    server.socket!.terminate();
    stop();
  });

  test("a half-closed socket can still read", async () => {
    const { server, client, stop } = await pair(transport);
    client.socket!.shutdown();
    await eventually(() => server.events.includes("end"), "the server sees EOF");
    server.socket!.write(Buffer.from("late"), 0, 4);
    server.socket!.end();
    await eventually(() => client.events.includes("close"), "both sides have closed");
    expect(client.received.toString()).toBe("late");
    stop();
  });

  test("a port in use gives EADDRINUSE, and a port without a listener gives ECONNREFUSED", async () => {
    const { port, stop } = await transport.listen(HOST, 0, "", new Side());
    const taken = await transport.listen(HOST, port, "", new Side()).catch((error: unknown) => codeOf(error));
    expect(taken).toBe("EADDRINUSE");
    stop();
    const refused = await transport
      .connect(HOST, port, "", new Side())
      .ended.catch((error: unknown) => codeOf(error));
    expect(refused).toBe("ECONNREFUSED");
  });
});

test("connections that are reset before accept do not break the listener", async () => {
  const listener = await listen(HOST, 0);
  let accepted = 0;
  listener.serve(() => {
    accepted++;
    return undefined;
  });
  // Connect from another process. Within this process, each connection would be accepted before its reset.
  const script = `
    const socket = (port) => new Promise((done) => Bun.connect({ hostname: "${HOST}", port, socket: {
      open: (each) => each.terminate(), close: done, data() {}, error() {}, connectError: done } }).catch(done));
    for (let i = 0; i < 100; i++) await Promise.all(Array.from({ length: 20 }, () => socket(${listener.port})));`;
  expect((await run([process.execPath, "-e", script])).code).toBe(0);
  const client = await Client.open(listener.port);
  await client.untilClosed();
  expect(accepted).toBeGreaterThan(0);
  listener.stop();
});

test("a client that connects before serve() waits, and its early data is delivered", async () => {
  const listener = await listen(HOST, 0);
  const early = await Client.open(listener.port);
  const gone = await Client.open(listener.port);
  early.write("early");
  gone.close();
  const received: string[] = [];
  listener.serve(() => ({
    received: (chunk) => void received.push(Buffer.from(chunk).toString()),
    closed: () => {},
  }));
  await eventually(() => received.join("") === "early", "the early data is delivered");
  listener.stop();
  early.close();
});
