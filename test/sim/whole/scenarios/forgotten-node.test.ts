// A restart clears the list of forgotten nodes, so a peer with an old nodes.conf can gossip a removed node back.
import { expect } from "bun:test";
import { bedScenario } from "./support/testbed.ts";

bedScenario(
  "a removed node that only gossip has brought back is forgotten again",
  { replicas: [1, 0, 1] },
  async (bed) => {
    const { id } = bed.server("r0a");
    const knows = (name: string): boolean => bed.state(name).nodes.get(id) !== undefined;
    await bed.must("r2a", "CLUSTER SAVECONFIG");
    bed.kill("r0a", "r2a");
    for (const name of bed.running) void (await bed.call(name, "CLUSTER FORGET $r0a")); // gossip may be faster
    await bed.sim.sleep(10_000);
    bed.kill("m1");
    bed.partition("m1", "r2a");
    await bed.sim.sleep(100);
    bed.restart("m1", "r2a");
    expect(knows("m1")).toBe(false);
    await bed.until(() => knows("m1"), 5000);
    bed.heal();
    await bed.until(() => !bed.running.some(knows), 10_000);
  },
);
