// Warns that a drained Valkey node can return. Once per node timeout, Valkey 8.1 and later send MEET to each
// Valkey node that has forgotten them. CLUSTER RESET would prevent that, but it also ends the redirects that
// clients may still need. A longer timeout would be dangerous if the node later joins a cluster.
import { ignoreNodeFailure, isAlive, type LiveCluster } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";
import { isValkey } from "../reshard/transfer/dialect.ts";

/** Returns one warning for each leaving node that runs Valkey. */
export async function rejoinWarnings(
  cluster: LiveCluster,
  leaving: readonly NodeLine[],
  nameOf: (id: string) => string,
): Promise<string[]> {
  const live = leaving.filter(isAlive);
  const mayRejoin = await Promise.all(
    live.map((line) => cluster.connectTo(line).then(isValkey).catch(ignoreNodeFailure)),
  );
  return live
    .filter((_, i) => mayRejoin[i] === true)
    .map(
      ({ id }) =>
        `${nameOf(id)} is Valkey and may rejoin, unless you stop it within its cluster-node-timeout`,
    );
}
