// A fault: a node without files runs at the address of a stopped server, like a recreated container.
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";

/** A new node that no peer has reached serves keys after 2 s. */
const UNREACHED_MS = 1800;

/** Rejects if the empty node accepts a write. The clients of the run reach it too. */
export async function runEmptyNode(sim: Simulation, stopped: Server, durationMs: number): Promise<void> {
  const empty = stopped.startEmptyNode();
  const endAtMs = sim.nowMs + durationMs;
  const unreachedAtMs = sim.nowMs + UNREACHED_MS;
  const probe = async (): Promise<void> => {
    while (empty.isRunning) {
      if ((await empty.call("SET", "stray", 1)) === "OK" && empty.isRunning)
        throw new Error(`an empty node at the address of ${stopped.name} has accepted a write`);
      await sim.sleep(100);
    }
  };
  void sim.spawn(probe());
  const isReached = (): boolean => empty.node?.cluster?.state.received.has("ping") === true;
  while (empty.isRunning && sim.nowMs < endAtMs && (sim.nowMs < unreachedAtMs || isReached()))
    await sim.sleep(50);
  empty.kill();
}
