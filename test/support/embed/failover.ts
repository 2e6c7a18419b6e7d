// A manual failover of an embedded cluster that survives a stall of the test's process.
import type { ClusterMember, EmbeddedCluster } from "../../../src/embed/api.ts";
import { eventually } from "../eventually.ts";

/** Like `cluster.failover`, but tries again, because a replica abandons a manual failover after five seconds. */
export async function promote(cluster: EmbeddedCluster, replica: ClusterMember): Promise<void> {
  await eventually(async () => {
    await (replica.role === "master" ? cluster.until("ok") : cluster.failover(replica));
    return true;
  }, `port ${replica.port} is promoted`);
}
