// Tests for `deno test`, with leak checks. The argument names the test that starts the server.
import assert from "node:assert/strict";
import { once } from "node:events";
import { Redis } from "ioredis";
import { server } from "../../../dist/intercept.js";

const tests = {
  async command() {
    assert.equal(await server.command("EVAL", "return 1", 0), 1);
    await server.clock.advance(200);
    await server.reset();
  },
  async client() {
    const redis = new Redis();
    assert.equal(await redis.blpop("list", 0.15), null); // the server's timers run meanwhile
    await Promise.all([once(redis, "end"), redis.quit()]);
  },
};

for (const name of [Deno.args[0], "command", "client", "command"])
  Deno.test({ name, fn: tests[name], sanitizeOps: true, sanitizeResources: true });
