// Checks `server.configure` and SLOTMESH_INTERCEPT with ioredis. WITNESS_PORT is a real server.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import dns from "node:dns";
import process from "node:process";
import { promisify } from "node:util";
import { Redis } from "ioredis";
import { server } from "slotmesh/intercept";

for (const [settings, message] of [
  [{ adresses: [] }, /no setting 'adresses'/],
  [{ addresses: ["a.invalid", "http://b.invalid"] }, /addresses\[1\] must be .*, not "http:\/\/b.invalid"/],
  [{ addresses: "http://a:hunter2@b.invalid" }, /addresses\[0\] must be (?!.*hunter2)/],
  [{ realServers: ["localhost:1", "http://x"] }, /realServers\[1\] must be the path of a Unix socket/],
  [{ onUnhandledRequest: "throw" }, /onUnhandledRequest must be one of .*, not "throw"/],
  [{ share: "yes" }, /share must be/],
  [{ config: "maxmemory 1" }, /config must be an object/],
])
  assert.throws(() => server.configure(settings), message);

const settings = () => ({
  addresses: ["cache.invalid:6380"],
  config: { requirepass: "admin" },
  users: { app: "on >secret ~app:* +@all" },
  clock: "frozen",
});
server.configure(settings());
const startedAtMs = server.clock.now();
process.env.SLOTMESH_INTERCEPT = `other.invalid, localhost:${process.env.WITNESS_PORT}`;
const app = new Redis({ port: process.env.WITNESS_PORT, username: "app", password: "secret" });
assert.equal(await app.set("app:key", "value", "PX", 5), "OK");
await assert.rejects(app.get("key"), /NOPERM/);
assert.match(await new Redis("redis://:admin@cache.invalid:6380").info(), /redis_version:8/);
server.configure(settings());
assert.throws(() => server.configure({ config: {} }), /cannot change config/);

assert.equal(await app.pttl("app:key"), 5);
assert.equal(await app.pexpiretime("app:key"), startedAtMs + 5);
await server.clock.reset();
const frozenAt = await app.time();
await app.blpop("app:nothing", 0.01);
assert.deepEqual(await app.time(), frozenAt);

// A socket keeps the async context in which it connected.
const storage = new AsyncLocalStorage();
const publisher = new Redis(server.ioredisOptions);
const subscriber = storage.run("bob", () => new Redis(server.ioredisOptions));
await Promise.all([subscriber.subscribe("news"), publisher.ping()]);
const seen = new Promise((resolve) => subscriber.on("message", () => resolve(storage.getStore())));
await storage.run("ann", () => publisher.publish("news", "hello"));
assert.equal(await seen, "bob");

for (const name of ["localhost", "cache.invalid"])
  assert.deepEqual(Object.keys(await promisify(dns.lookup)(name)), ["address", "family"]);
console.log("done");
