// A program written against the library of 027e3374: what that release added. It prints "done" if every assertion holds.
// Its argument is a free port, which it intercepts.
import assert from "node:assert/strict";
import { openServer, startServer } from "slotmesh";
import { request } from "./request.mjs";

const timeoutMs = 60_000;
const address = { host: "127.0.0.1", port: Number(process.argv[2]) };

// Two handles of a directory share one server, which requires the password in its URL.
{
  const options = { dir: "data", config: { appendfsync: "always" }, timeoutMs };
  const [first, second] = [await openServer(options), await openServer(options)];
  assert.equal(second.url, first.url);
  assert.equal(first.nodeRedisOptions.url, first.url);
  assert.equal(await first.command("INCR", "count"), 1);
  await first.close();
  const login = `AUTH ${new URL(second.url).password}`;
  assert.deepEqual(await request(second.ioredisOptions, login, "INCR count"), ["+OK", ":2"]);
  assert.match((await request(second, "GET count"))[0], /^-NOAUTH/);
  await second.close();
}

// A frozen clock makes a TTL exact, and a clock can follow the program's time.
{
  const server = await startServer({ timeoutMs });
  await server.clock.freeze();
  await server.command("SET", "key", "1", "PX", 60_000);
  assert.equal(await server.command("PTTL", "key"), 60_000);
  let nowMs = server.clock.now();
  await server.clock.follow(() => nowMs);
  nowMs += 120_000;
  assert.equal(await server.command("GET", "key"), null);
  await server.stop();
}

// The intercepting server takes addresses, directives and users.
{
  process.env.REDIS_URL = `redis://${address.host}:${address.port}`;
  const { server } = await import("slotmesh/intercept");
  server.configure({
    addresses: [process.env.REDIS_URL],
    config: { hz: 20 },
    users: { app: "on >secret ~* &* +@all" },
    clock: "frozen",
    onUnhandledRequest: "error",
  });
  assert.deepEqual(await request(address, "AUTH app secret", "CONFIG GET hz"), ["+OK", "*2", "hz", "20"]);
  await (await server.start()).stop();
}

console.log("done");
