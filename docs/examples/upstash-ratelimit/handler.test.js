import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";
import { Redis } from "@upstash/redis";
import { startServer } from "slotmesh";
import { createHandler } from "./handler.js";

const HOUR_MS = 3_600_000;

const server = await startServer();
const redis = new Redis(await server.rest()); // { url, token }
afterEach(server.reset);
after(server.stop);

/** Sends one request for each API key, and returns the status codes. */
async function statusesOf(handler, apiKeys) {
  const statuses = [];
  for (const apiKey of apiKeys) {
    const response = await handler(new Request("http://localhost/", { headers: { "x-api-key": apiKey } }));
    statuses.push(response.status);
  }
  return statuses;
}

test("each API key has its own limit", async () => {
  const statuses = await statusesOf(createHandler(redis), ["ann", "ann", "ann", "ann", "bob"]);
  assert.deepEqual(statuses, [200, 200, 200, 429, 200]);
});

test("an hour later, one more request passes", async (t) => {
  const handler = createHandler(redis);
  assert.deepEqual(await statusesOf(handler, ["ann", "ann", "ann", "ann"]), [200, 200, 200, 429]);

  // The limiter counts with the application's Date, and its keys expire by the server's clock.
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() + HOUR_MS });
  t.after(server.clock.reset);
  await server.clock.advance(HOUR_MS);

  assert.deepEqual(await statusesOf(handler, ["ann", "ann"]), [200, 429]);
});
