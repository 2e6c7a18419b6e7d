// All simulated nodes share this process's socket count. If it grew with each run, the nodes of a long sweep
// would reach the open file limit and reject their clients.
import { expect, test } from "bun:test";
import { openSockets } from "../../../../src/io/sockets.ts";
import { pickSeed } from "../../../support/random.ts";
import { simulate } from "../../io/simulation.ts";
import { Cluster } from "../cluster.ts";

test("a simulation that ends with pending connection attempts leaves the socket count unchanged", () => {
  const before = openSockets.count;
  simulate(pickSeed(), async (sim) => {
    const { servers } = await Cluster.start(sim);
    servers[0]!.losePower();
    await sim.sleep(2000);
  });
  expect(openSockets.count).toBe(before);
});
