import { expect } from "bun:test";
import { Cluster } from "../cluster.ts";
import { scenario } from "../steps.ts";

scenario("a node reads a large request although one clock reading uses up its time slice", async (sim) => {
  const [server] = (await Cluster.start(sim, { masters: 1 })).servers;
  server!.process!.readingMs = 2;
  expect(await server!.call("APPEND", "key", "x".repeat(100_000))).toBe(100_000);
});
