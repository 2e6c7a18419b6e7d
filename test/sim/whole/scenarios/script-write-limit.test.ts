// Scenarios for `lua-write-limit`.
import { expect } from "bun:test";
import { attachReplica, luaSpin, scenario, startStandalone, untilCaughtUp } from "../steps.ts";

const LOOP = "while true do redis.call('incr', 'n') end";

scenario("an endless script fails at the limit, and its writes reach the replica", async (sim) => {
  const master = await startStandalone(sim, 1, { "lua-write-limit": "20kb", "busy-reply-threshold": 20 });
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  const client = master.connect();
  for (const requests of [
    [["EVAL", LOOP, 0]],
    [["EVAL", LOOP, 1, "n"]], // with a declared key, the engine runs the calls directly
    [["EVAL", "while true do redis.pcall('incr', 'n') end", 0]],
    [["EVAL", `redis.call('incr', 'n') ${luaSpin(100)} ${LOOP}`, 0]],
    [["MULTI"], ["INCR", "n"], ["INCR", "n"], ["EVAL", LOOP, 0], ["EXEC"]],
  ]) {
    await master.must("DEL", "n");
    expect(String(await client.pipeline(requests))).toContain("exceed lua-write-limit");
    const count = await master.call("GET", "n");
    expect(Number(count)).toBeWithin(900, 1000); // a record has 21 bytes
    await untilCaughtUp(sim, replica, master);
    expect(await replica.call("GET", "n")).toBe(count);
    expect(await master.call("EVAL", "for _ = 1, 900 do redis.call('incr', 'n') end return 1", 0)).toBe(1);
  }
});
