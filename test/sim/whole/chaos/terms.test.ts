// A master is new from its promotion or restart until it acknowledges a write.
import { expect } from "bun:test";
import type { Server } from "../server.ts";
import { scenario, startCluster, untilPromoted } from "../steps.ts";
import { Terms } from "./terms.ts";

scenario(
  "a promotion or a restart starts a term, and only a write of that term establishes it",
  async (sim) => {
    const cluster = await startCluster(sim, { replicas: 1 });
    const [first, second] = cluster.shards[0] as [Server, Server];
    const terms = new Terms(cluster);
    const isEstablished = ({ host }: Server): boolean => terms.established().has(host);
    expect(isEstablished(first)).toBe(true);

    await second.must("CLUSTER", "FAILOVER");
    await untilPromoted(sim, second);
    expect(isEstablished(second)).toBe(false);
    const beforeRestart = terms.current();
    terms.onAcknowledged(beforeRestart, second.host);
    expect(isEstablished(second)).toBe(true);

    second.kill();
    await sim.until("the node is a master again", () => second.start().isMaster);
    terms.onAcknowledged(beforeRestart, second.host);
    expect(isEstablished(second)).toBe(false);
  },
);
