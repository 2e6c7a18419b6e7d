// A client may subscribe while a node loads its data. The writes in the AOF have had their notifications.
import { expect } from "bun:test";
import { scenario, startStandalone, untilInfo } from "../steps.ts";

const KEYS = 2000;

scenario("replaying the AOF publishes no keyspace notifications", async (sim) => {
  const directives = { appendonly: "yes", appendfsync: "always", "notify-keyspace-events": "EA" };
  const server = await startStandalone(sim, 1, directives);
  const value = "x".repeat(1000);
  await server.connect().mustAll(Array.from({ length: KEYS }, (_, i) => ["SET", `old:${i}`, value]));
  server.kill();
  const process = server.start().process!;
  const { readingMs } = process;
  process.readingMs = 2; // the load then takes many steps
  await untilInfo(sim, server, "persistence", "loading", "1");
  const subscriber = server.connect();
  await subscriber.must("SUBSCRIBE", "__keyevent@0__:set");
  expect((await server.info("persistence"))["loading"]).toBe("1");
  process.readingMs = readingMs;
  await untilInfo(sim, server, "persistence", "loading", "0");

  await server.must("SET", "new", 1);
  await sim.until("a notification arrives", () => subscriber.pushes.length > 0);
  expect(subscriber.pushes).toEqual([["message", "__keyevent@0__:set", "new"]]);
  expect(await server.call("DBSIZE")).toBe(KEYS + 1);
});
