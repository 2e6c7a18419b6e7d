// Checks how a socket behaves. "tcp" runs the same checks on real sockets. Those of Node are the reference.
//   node test/support/intercept/sockets.mjs tcp|memory|tls
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { connect, Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";
import { connect as connectTls, TLSSocket } from "node:tls";
import { startServer } from "../../../dist/index.js";

const [mode] = process.argv.slice(2);
const intercept = { memory: "redis://cache.invalid", tls: "rediss://cache.invalid:6380" }[mode];
const server = await startServer({ intercept });
const { host, port } = server;
const CONNECTED = mode === "tls" ? "secureConnect" : "connect";
/** A real socket also has the kernel's buffers to fill. */
const LARGE = Buffer.alloc((mode === "tcp" ? 32 : 12) << 20, "0123456789a");

const dial = (options, ...listener) =>
  (mode === "tls" ? connectTls : connect)({ host, port, servername: host, ...options }, ...listener);

async function open(options) {
  const socket = dial(options);
  await once(socket, CONNECTED);
  return socket;
}

async function readAll(socket) {
  const chunks = [];
  for await (const chunk of socket) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

/** Resolves with the socket's events when it has closed. */
function eventsOf(socket) {
  const events = [];
  for (const name of ["connect", "end", "timeout"]) socket.on(name, () => events.push(name));
  socket.on("error", ({ code }) => events.push(code));
  return new Promise((resolve) => socket.on("close", (hadError) => resolve([...events, hadError])));
}

async function until(pattern, ...request) {
  while (!pattern.test(await server.command(...request))) await pause(2);
}

const CASES = {
  async "has the state and the addresses of a socket"() {
    let calls = 0;
    const socket = dial({}, () => calls++);
    assert.ok(socket instanceof (mode === "tls" ? TLSSocket : Socket));
    assert.deepEqual([socket.connecting, socket.pending, socket.readyState], [true, true, "opening"]);
    await once(socket, CONNECTED);
    assert.deepEqual([socket.connecting, socket.pending, socket.readyState], [false, false, "open"]);
    assert.equal(socket.setNoDelay().setKeepAlive(true, 1000).unref().ref(), socket);
    assert.deepEqual([socket.remotePort, socket.address().port], [port, socket.localPort]);
    if (mode === "tls") assert.ok(socket.authorized);
    socket.write("CLIENT INFO\r\n");
    const [reply] = await once(socket, "data");
    assert.ok(reply.includes(` addr=127.0.0.1:${socket.localPort} `));
    assert.deepEqual([socket.bytesWritten, socket.bytesRead, calls], [13, reply.length, 1]);
    assert.deepEqual(await eventsOf(socket.destroy()), [false]);
  },

  async "keeps the order of early and corked writes, and reads after a half-close"() {
    const socket = dial();
    const numbers = Array.from({ length: 20_000 }, (_, i) => i);
    socket.cork();
    for (const i of numbers) socket.write(i % 2 ? `ECHO ${i}\r\n` : Buffer.from(`ECHO ${i}\r\n`));
    socket.end();
    assert.equal(await readAll(socket), numbers.map((i) => `$${String(i).length}\r\n${i}\r\n`).join(""));
  },

  async "stays writable after the server's EOF with allowHalfOpen"() {
    const socket = await open({ allowHalfOpen: true });
    socket.resume().write("QUIT\r\n");
    await once(socket, "end");
    assert.ok(socket.writable);
    assert.deepEqual(await eventsOf(socket.end()), [false]);
  },

  async "waits for a server that does not read"() {
    const socket = await open();
    await until(/connected_clients:2/, "INFO");
    server.pause();
    let isWritten = false;
    socket.write(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${LARGE.length}\r\n`);
    assert.equal(
      socket.write(LARGE, () => (isWritten = true)),
      false,
    );
    await once(socket.setTimeout(20), "timeout");
    assert.equal(isWritten, false);
    server.resume();
    await once(socket, "drain");
    assert.equal(await readAll(socket.end("\r\n")), "+OK\r\n");
    assert.ok((await server.command("GET", "k")) === LARGE.toString());
  },

  async "leaves unread replies in the server"() {
    await server.command("SET", "k", LARGE);
    const socket = await open();
    socket.pause().write("GET k\r\n");
    await until(/omem=\d{8}/, "CLIENT", "LIST");
    assert.ok((await readAll(socket.end())) === `$${LARGE.length}\r\n${LARGE}\r\n`);
  },

  async "frees the server's client when it closes with unread replies"() {
    await server.command("SET", "k", LARGE);
    const socket = await open();
    socket.pause().write("GET k\r\n");
    await until(/omem=\d{8}/, "CLIENT", "LIST");
    socket.destroy();
  },

  async "times out while it is blocked, and takes no element after it has closed"() {
    const socket = await open();
    socket.write("BLPOP jobs 0\r\n");
    await once(socket.setTimeout(20), "timeout");
    await until(/blocked_clients:1/, "INFO");
    socket.destroy();
    await until(/blocked_clients:0/, "INFO");
    await server.command("RPUSH", "jobs", "a");
    assert.equal(await server.command("LLEN", "jobs"), 1);
  },

  async "reports the exception of a listener as uncaught"() {
    const socket = await open();
    socket.on("data", () => assert.fail("thrown by the listener")).write("PING\r\n");
    const [error, origin] = await once(process, "uncaughtException");
    assert.deepEqual([error.message, origin], ["thrown by the listener", "uncaughtException"]);
    socket.destroy();
  },

  async "can be destroyed while it connects"() {
    assert.ok(!(await eventsOf(dial().destroy())).includes("connect"));
  },

  async "closes when the node is killed, and is refused until the restart"() {
    const socket = await open();
    socket.write("PING\r\n");
    await once(socket, "data");
    const events = eventsOf(socket);
    await server.kill();
    assert.match(String(await events), /^(end,false|ECONNRESET,true)$/);
    assert.deepEqual(await eventsOf(dial()), ["ECONNREFUSED", true]);
    await server.restart();
    assert.equal(await readAll(dial().end("PING\r\n")), "+PONG\r\n");
  },

  async "can connect again after it has closed"() {
    const socket = new Socket();
    for (let i = 0; i < 3; i++) {
      await new Promise((resolve) => socket.connect(port, host, resolve));
      socket.write("QUIT\r\n");
      const [[reply]] = await Promise.all([once(socket, "data"), once(socket, "close")]);
      assert.equal(String(reply), "+OK\r\n");
    }
  },
};

for (const [name, check] of Object.entries(CASES)) {
  console.log(name);
  await check();
  await until(/connected_clients:1\r/, "INFO");
}
await server.stop();
console.log("done");
