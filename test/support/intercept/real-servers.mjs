// Sends requests in many ways to a real server, which listens on PORT and TLS_PORT with a certificate from the file CA.
// They must fail until `realServers` names that server.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import process from "node:process";
import { connect as connectTls } from "node:tls";
import { Redis } from "ioredis";
import { createClient } from "redis";
import { startServer } from "slotmesh";
import { server } from "slotmesh/intercept";
import { CLIENTS, encode, overNet } from "./raw-clients.mjs";

const [host, port, tlsPort] = ["127.0.0.1", Number(process.env.PORT), Number(process.env.TLS_PORT)];
const ca = readFileSync(process.env.CA, "utf8");

async function overIoredis(options) {
  const client = new Redis({ host, ...options }).on("error", () => {});
  return await client.flushall().finally(() => client.disconnect());
}

async function overNodeRedis(socket) {
  const client = await createClient({ socket: { host, ...socket } })
    .on("error", () => {})
    .connect();
  return await client.flushAll().finally(() => client.destroy());
}

async function overSocket(socket, ...chunks) {
  for (const chunk of chunks) socket.write(chunk);
  await once(socket, "data").finally(() => socket.destroy());
}

async function overUpgrade() {
  const socket = connect(tlsPort, host);
  await once(socket, "connect");
  await overSocket(connectTls({ socket, ca, host }), encode("FLUSHALL"));
}

async function overDenoTls(opening) {
  using conn = await opening;
  await conn.write(encode("FLUSHALL"));
  await conn.read(new Uint8Array(16));
}

async function overBunTls() {
  const client = new Bun.RedisClient(`rediss://${host}:${tlsPort}`, { tls: { ca } });
  await client.send("FLUSHALL", []).finally(() => client.close());
}

const denoOptions = { hostname: host, port: tlsPort, caCerts: [ca] };
const DENO_REQUESTS = [
  () => overDenoTls(Deno.connectTls(denoOptions)),
  async () => overDenoTls(Deno.startTls(await Deno.connect(denoOptions), denoOptions)),
];
const REQUESTS = [
  () => overIoredis({ port }),
  () => overIoredis({ port: tlsPort, tls: { ca } }),
  () => overNodeRedis({ port }),
  () => overNodeRedis({ port: tlsPort, tls: true, ca }),
  overUpgrade,
  () => overSocket(connect(port, host), "\r\n", "flush", "all\r\n"),
  () => overSocket(connect(port, host), "SELECT 0\r\nDEL key\r\n"),
  () => overSocket(connect(port, host), "GET key\r\nHDEL key field\r\n"),
  ...CLIENTS.map((send) => () => send(port, "FLUSHALL")),
  ...(globalThis.Bun ? [overBunTls] : []),
  ...(globalThis.Deno ? DENO_REQUESTS : []),
];

server.configure({ realServers: `localhost:${port}` });
assert.equal(await overNet(port, "SET", "key", "value"), "OK");
server.configure({ realServers: [] });
for (const request of REQUESTS) await assert.rejects(request, /is not intercepted/, String(request));

const own = await startServer({ intercept: "cache.internal", realServers: [`redis://${host}:${port}`] });
assert.equal(await overNet(port, "DBSIZE"), "1");
await own.stop();

server.configure({ realServers: [`${host}:${port}`, `rediss://${host}:${tlsPort}`] });
for (const request of REQUESTS) await request();
assert.equal(await overNet(port, "DBSIZE"), "0");
console.log("done");
