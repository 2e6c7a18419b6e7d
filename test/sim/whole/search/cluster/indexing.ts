// Steps of the scenarios in which indexing takes time. Virtual time does not pass while the engine computes, so a
// server's background steps are rationed instead.
import { valueIn } from "../../../../support/search/bare-node.ts";
import type { Simulation } from "../../../io/simulation.ts";
import type { Server } from "../../server.ts";
import { run } from "./steps.ts";

const maintenanceOf = (server: Server) => server.node!.layers.search.maintenance;

/**
 * Lets a server do one step of background indexing, which is about eight keys, per `stepMs`. Returns a function that
 * ends the limit.
 */
export function slowDownIndexing(sim: Simulation, server: Server, stepMs = Infinity): () => void {
  const maintenance = maintenanceOf(server);
  const step = maintenance.step.bind(maintenance);
  let paidUntilMs = sim.nowMs;
  maintenance.step = () => {
    if (sim.nowMs < paidUntilMs + stepMs) return false;
    const hasWorked = step();
    paidUntilMs = hasWorked ? paidUntilMs + stepMs : sim.nowMs;
    return hasWorked;
  };
  return () => void (maintenance.step = step);
}

/** Returns the number of documents in a server's index, the hidden ones included. */
export const countEntries = (server: Server, name = "i"): number =>
  maintenanceOf(server).get(name)?.entries?.stats().documents ?? 0;

export function untilEntries(sim: Simulation, servers: readonly Server[], count: number): Promise<void> {
  return sim.until(`${servers.map(({ name }) => name)} have ${count} entries`, () =>
    servers.every((server) => countEntries(server) === count),
  );
}

export const countDocuments = async (server: Server): Promise<number> =>
  Number(valueIn(await run(server, "FT.INFO i"), "num_docs"));
