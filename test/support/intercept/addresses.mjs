// Checks which connections are intercepted, beside real servers on the loopback interface.
import assert from "node:assert/strict";
import dns from "node:dns";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer, Socket } from "node:net";
import { tmpdir } from "node:os";
import process from "node:process";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import { createClient } from "redis";
import { startServer } from "../../../dist/index.js";

async function listen() {
  const real = createServer((socket) => socket.once("data", () => socket.end("real"))).unref();
  await once(real.listen(0, "127.0.0.1"), "listening");
  return real.address().port;
}

function ask(socket) {
  socket.write("QUIT\r\n");
  return text(socket).catch(({ message }) => message);
}
const reach = (port, host = "127.0.0.1") => ask(connect(port, host));
const OK = "+OK\r\n";

const [port, otherPort] = [await listen(), await listen()];
const intercept = `redis://localhost:${port}`;
const descriptors = () => Object.getOwnPropertyDescriptors(Socket.prototype);
const [original, earlySocket] = [descriptors(), new Socket()];

const starting = startServer({ intercept });
assert.equal(await reach(port), OK);
const server = await starting;
for (const host of ["LOCALHOST", "::1", "::ffff:127.0.0.1", "::ffff:7f00:1", "127.1", "0"])
  assert.equal(await reach(String(port), host), OK);
assert.equal(await ask(earlySocket.connect(port)), OK);
assert.equal(await reach(otherPort), "real");
const otherUrl = `redis://localhost:${otherPort}`;
await assert.rejects(startServer({ intercept: [intercept, otherUrl] }), /is already intercepted/);
assert.match(await reach(otherPort), /ECONNREFUSED/);
await (await startServer({ intercept: otherUrl })).stop();
await server.kill();
assert.match(await reach(port), /ECONNREFUSED/);
await server.stop();
assert.equal(await reach(port), "real");
assert.deepEqual(descriptors(), original);
await server.restart();
assert.equal(await reach(port), OK);
await server.stop();

await assert.rejects(startServer({ intercept: [intercept, otherUrl], config: { maxmemory: "plenty" } }));
assert.match(await reach(port), /ECONNREFUSED[^]*maxmemory/);
await (await startServer({ intercept })).stop();
assert.equal(await reach(port), "real");
assert.match(await reach(otherPort), /ECONNREFUSED[^]*maxmemory/);
await (await startServer({ intercept: otherUrl })).stop();

// A client that resolves the name itself reaches the server. The host's other ports are looked up as usual.
const named = await startServer({ intercept: "redis://cache.invalid" });
const ip = await promisify((done) => dns.lookup("cache.invalid", done))();
assert.equal(await reach(6379, ip), OK);
const nodeRedis = await createClient({ url: named.url }).connect();
assert.equal(await nodeRedis.ping(), "PONG");
nodeRedis.destroy();
const lookup = (name, _options, done) => setImmediate(() => done(new Error(`looked up ${name}`)));
assert.equal(await ask(connect({ host: ip, port: otherPort, lookup })), "looked up cache.invalid");
await named.stop();

// `slotmesh/intercept` reads REDIS_URL late, and yields to a handle.
const implicit = (await import("../../../dist/intercept.js")).server;
process.env.REDIS_URL = intercept;
assert.equal(await reach(port), OK);
assert.equal(await reach(otherPort), "real");
const explicit = await startServer({ intercept });
await explicit.kill();
assert.match(await reach(port), /ECONNREFUSED/);
await explicit.stop();
const overTcp = await startServer();
process.env.REDIS_URL = overTcp.url;
await overTcp.kill();
assert.match(await reach(overTcp.port), /ECONNREFUSED/);
await overTcp.stop();
const dir = mkdtempSync(`${tmpdir()}/corrupt-`);
writeFileSync(`${dir}/dump.rdb`, "corrupt");
await assert.rejects(startServer({ port: overTcp.port, dir }));
rmSync(dir, { recursive: true });
assert.equal(await reach(overTcp.port), OK);
await implicit.command("SET", "key", "value");
const handle = await implicit.start();
process.env.REDIS_URL = "redis://app:secret@cache.invalid";
assert.ok((await handle.rest({ username: "app", password: "secret" })).token);
await assert.rejects(handle.rest({ username: "app", password: "wrong" }), /WRONGPASS/);
await handle.restart({ keepData: true });
assert.equal(await implicit.command("GET", "key"), "value");
await handle.stop();
delete process.env.REDIS_URL;
assert.match(await reach(port), /ECONNREFUSED/);
await implicit.reset();
assert.equal(await reach(port), OK);
console.log("done");
