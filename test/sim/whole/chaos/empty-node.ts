// A fault: a node without files runs at the address of a stopped server, like a recreated container.
import type { Cluster } from "../cluster.ts";
import type { Server } from "../server.ts";

/** A new node that no member has reached serves keys after 2 s. */
const UNREACHED_MS = 1800;

/** Rejects if the empty node accepts a write. The clients of the run reach it too. */
export async function runEmptyNode(cluster: Cluster, stopped: Server, durationMs: number): Promise<void> {
  const { sim } = cluster;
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
  // The PING of a node that is still joining has no epoch, like a PING in a cluster that is being created.
  let mayBeFromJoiner = false;
  const isMember = (ip: string): boolean =>
    cluster.servers.some(({ host, node }) => host === ip && node?.cluster?.state.currentEpoch !== 0);
  const isReached = (): boolean => {
    const state = empty.node?.cluster?.state;
    mayBeFromJoiner ||= [...(state?.links.values() ?? [])].some(({ remoteIp }) => !isMember(remoteIp));
    return mayBeFromJoiner ? state?.addressCheck?.phase === "conflict" : state?.received.has("ping") === true;
  };
  while (empty.isRunning && sim.nowMs < endAtMs && (isReached() || sim.nowMs < unreachedAtMs))
    await sim.sleep(50);
  empty.kill();
}
