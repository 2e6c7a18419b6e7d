// When a command may delete the expired keys that it finds.
import { expect } from "bun:test";
import { attachReplica, connect, scenario, startStandalone, untilCaughtUp } from "../steps.ts";

for (const request of [["SCAN", "0"], ["RANDOMKEY"]])
  for (const value of ["yes", "no"])
    scenario(`${request[0]} with lazyexpire-nested-arbitrary-keys ${value}`, async (sim) => {
      const directives = { "lazyexpire-nested-arbitrary-keys": value, "enable-debug-command": "yes" };
      const server = await startStandalone(sim, 1, directives);
      await server.must("DEBUG", "SET-ACTIVE-EXPIRE", 0);
      const kept = [];
      for (const requests of [
        [["MULTI"], request, ["EXEC"]],
        [["EVAL", "return redis.call(unpack(ARGV))", "0", ...request]],
        [request],
      ]) {
        await server.must("SET", "k", 1, "PX", 1);
        await sim.sleep(10);
        for (const words of requests) await server.must(...words);
        kept.push(await server.must("DBSIZE"));
      }
      expect(kept).toEqual(value === "no" ? [1, 1, 0] : [0, 0, 0]);
    });

scenario("an overwrite with a past expiry changes no type, and leaves no key on the replica", async (sim) => {
  const master = await startStandalone(sim, 1, { "notify-keyspace-events": "Eoc" });
  const replica = await attachReplica(sim, await startStandalone(sim, 2), master);
  const subscriber = await connect(master);
  await subscriber.must("PSUBSCRIBE", "*");
  await master.must("SET", "k", 1);
  await master.must("MSETEX", 1, "k", 2, "PXAT", 1);
  expect(await master.must("GET", "k")).toBeNull();
  await untilCaughtUp(sim, replica, master);
  expect(await replica.must("DBSIZE")).toBe(0);
  expect(subscriber.pushes).toEqual([["pmessage", "*", "__keyevent@0__:overwritten", "k"]]);
});
