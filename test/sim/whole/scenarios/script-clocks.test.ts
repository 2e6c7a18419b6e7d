// Checks which clocks advance while a script runs, so that a script that waits for a time ends as on Redis.
import { expect } from "bun:test";
import { attachReplica, luaSpin, scenario, startStandalone, untilCaughtUp } from "../steps.ts";

const THRESHOLD_MS = 500;
const NOW = "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end";
/** Writes, then polls TIME. Returns 0 if it gives up after ten seconds. */
const POLL = `${NOW} redis.call('set', 'k', 'v') local start = now()
  for _ = 1, 100 do if now() - start >= 2000 then return 1 end ${luaSpin(100)} end return 0`;

for (const thresholdMs of [THRESHOLD_MS, 0]) {
  const directives = { "busy-reply-threshold": thresholdMs };
  scenario(`threshold ${thresholdMs}: code that polls TIME ends`, async (sim) => {
    const server = await startStandalone(sim, 1, directives);
    const library = `#!lua name=lib\nredis.register_function('poll', function() ${POLL} end)`;
    await server.must("FUNCTION", "LOAD", library);
    const client = server.connect();
    expect(await client.pipeline([["EVAL", POLL, 0]])).toEqual([1]);
    expect(await client.pipeline([["FCALL", "poll", 0]])).toEqual([1]);
    expect(await client.pipeline([["MULTI"], ["EVAL", POLL, 0], ["EXEC"]])).toEqual(["OK", "QUEUED", [1]]);
  });
}

scenario("no key expires during a script, and a replica gets the same times", async (sim) => {
  const directives = { "busy-reply-threshold": THRESHOLD_MS };
  const master = await startStandalone(sim, 1, directives);
  const replica = await startStandalone(sim, 2, directives);
  await attachReplica(sim, replica, master);
  const script = `redis.call('set', 'early', 'v', 'px', 100) local start = redis.call('pexpiretime', 'early') - 100
      ${luaSpin(2 * THRESHOLD_MS)}
      redis.call('set', 'a', 'v', 'px', 60000) redis.call('set', 'b', 'v') redis.call('pexpire', 'b', 60000)
      local id = redis.call('xadd', 's', '*', 'f', 'v')
      local function isLate(atMs) return atMs - start >= ${2 * THRESHOLD_MS} and 1 or 0 end
      return {redis.call('get', 'early'), redis.call('pttl', 'early'), redis.call('pttl', 'a'),
        isLate(redis.call('pexpiretime', 'a') - 60000), isLate(redis.call('pexpiretime', 'b') - 60000),
        isLate(id:match('%d+'))}`;
  expect(await master.call("EVAL", script, 0)).toEqual(["v", 100, 60_000, 0, 0, 0]);
  expect(await master.call("GET", "early")).toBeNull();
  await untilCaughtUp(sim, replica, master);
  for (const request of [
    ["PEXPIRETIME", "a"],
    ["PEXPIRETIME", "b"],
    ["XRANGE", "s", "-", "+"],
  ])
    expect(await replica.call(...request)).toEqual(await master.call(...request));
});

scenario("TIME is constant until the script is busy", async (sim) => {
  const server = await startStandalone(sim, 1, {
    "busy-reply-threshold": THRESHOLD_MS,
  });
  const script = `${NOW} local start = now() ${luaSpin(THRESHOLD_MS / 2)} return now() - start`;
  expect(await server.call("EVAL", script, 0)).toBe(0);
});
