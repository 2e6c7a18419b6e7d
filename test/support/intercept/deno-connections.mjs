// Checks `Deno.Conn` at REDIS_URL. With the argument "tcp", the real server confirms the expectations.
import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import process from "node:process";
import { encode } from "./raw-clients.mjs";

const [mode] = Deno.args;
const address = { hostname: "127.0.0.1", port: Number(new URL(process.env.REDIS_URL).port) };
let server;
if (mode === "line") server = await (await import("slotmesh/intercept")).server.start();
if (mode === "option")
  server = await (await import("slotmesh")).startServer({ intercept: process.env.REDIS_URL });
const textOf = (bytes) => Buffer.from(bytes).toString();

async function check(open) {
  const [conn, bytes] = [await open(), new Uint8Array(3)];
  conn.setNoDelay(true);
  assert.equal(conn.remoteAddr.transport, "tcp");
  assert.equal(await conn.write(encode("FLUSHALL")), 18);
  assert.equal(await conn.read(bytes), 3);
  assert.equal(textOf(bytes), "+OK");
  assert.equal(await conn.read(bytes), 2);
  const pending = conn.read(bytes);
  conn.close();
  await assert.rejects(pending, Deno.errors.Interrupted);
  await assert.rejects(async () => await conn.write(bytes), Deno.errors.BadResource);

  const [streams, large] = [await open(), "x".repeat(2_000_000)];
  const [reader, writer] = [streams.readable.getReader({ mode: "byob" }), streams.writable.getWriter()];
  await writer.write(encode("SET", "large", large));
  assert.equal(textOf((await reader.read(new Uint8Array(64))).value), "+OK\r\n");
  reader.releaseLock();
  await writer.write(Buffer.concat([encode("GET", "large"), encode("QUIT")]));
  const output = Buffer.concat(await Array.fromAsync(streams.readable));
  assert.ok(textOf(output) === `$2000000\r\n${large}\r\n+OK\r\n`);

  const ended = await open();
  await ended.closeWrite();
  assert.equal(await ended.read(bytes), null);
  ended.close();
}

await check(() => Deno.connect(address));
if (server !== undefined) {
  await check(() => Deno.connectTls(address));
  await check(async () => await Deno.startTls(await Deno.connect(address)));
  assert.equal(await server.command("STRLEN", "large"), 2_000_000);
  await server.kill();
  await assert.rejects(Deno.connect(address), Deno.errors.ConnectionRefused);
}
console.log("done");
