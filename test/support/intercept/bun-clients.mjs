// Checks Bun's own clients. REDIS_URL names a real server. The argument selects `slotmesh/intercept` or the option.
import { connect, redis, RedisClient } from "bun";
import assert from "node:assert/strict";
import { startServer } from "slotmesh";

const [url, tlsUrl] = [process.env.REDIS_URL, "rediss://app:p%40ss@cache.invalid:6380"];
const [early, closed] = [new RedisClient(url), new RedisClient(url)];
process.env.SLOTMESH_INTERCEPT = tlsUrl;
const server = await (process.argv[2] === "line"
  ? (await import("slotmesh/intercept")).server.start()
  : startServer({ intercept: [url, tlsUrl] }));

class Subclass extends RedisClient {}
assert.equal(await redis.send("FLUSHALL", []), "OK");
const clients = [redis, early, closed, new Subclass(), new RedisClient(tlsUrl), await redis.duplicate()];
for (const [i, client] of clients.entries()) {
  assert.equal(await client.incr("visits"), i + 1);
  assert.ok(client instanceof RedisClient && client.connected);
}
assert.equal(await server.command("GET", "visits"), "6");
assert.equal(await new RedisClient(`${url}/3`).get("visits"), null);
await assert.rejects(new RedisClient(tlsUrl.replace("p%40ss", "wrong")).ping());

await new Promise((data) => {
  const socket = { open: (own) => own.write("INCR visits\r\nQUIT\r\n"), data };
  connect({ hostname: "localhost", port: Number(new URL(url).port), socket });
});
assert.equal(await redis.get("visits"), "7");
assert.equal(redis.constructor, RedisClient);

const large = "x".repeat(5_000_000);
assert.ok((await Promise.all([redis.set("large", large), redis.get("large")]))[1] === large);

const [subscriber, message] = [await redis.duplicate(), Promise.withResolvers()];
await subscriber.subscribe("news", message.resolve);
assert.equal(await redis.publish("news", "hello"), 1);
assert.equal(await message.promise, "hello");
await subscriber.unsubscribe();
await new Promise((onclose) => Object.assign(closed, { onclose }).close());

// The server notices that a blocked client has closed its connection.
const [blocked, isBlocked] = [
  await redis.duplicate(),
  async () => /blocked_clients:1/.test(await redis.send("INFO", [])),
];
blocked.send("BLPOP", ["jobs", "0"]).catch(() => {});
while (!(await isBlocked()));
blocked.close();
while (await isBlocked());

const reconnected = new Promise((onconnect) => Object.assign(early, { onconnect }));
await server.kill();
await assert.rejects(new RedisClient(url, { maxRetries: 2 }).ping());
await server.restart();
await reconnected;
assert.equal(await early.incr("visits"), 8);

for (const client of [...clients, subscriber]) client.close();
await server.stop();
await assert.rejects(closed.send("FLUSHALL", []));
console.log("done");
