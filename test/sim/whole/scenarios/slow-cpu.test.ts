import { expect, test } from "bun:test";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";

test("a node reads a large request although one clock reading uses up its time slice", () => {
  simulate(pickSeed(), async (sim) => {
    const [server] = (await Cluster.start(sim, { masters: 1 })).servers;
    server!.process!.readingMs = 2;
    expect(await server!.call("APPEND", "key", "x".repeat(100_000))).toBe(100_000);
  });
});
