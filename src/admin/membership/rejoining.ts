// Keeps a drained Valkey node out of the cluster. Once per node timeout, Valkey sends MEET to each Valkey node
// that has forgotten it, and the receiver adds it again.
import type { Dialogue } from "../dialogue.ts";
import { ignoreNodeFailure, isAlive, type LiveCluster } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";
import { isValkey } from "../reshard/transfer/dialect.ts";

const YEAR_MS = 365 * 86_400_000;

/** Raises the node timeout of each Valkey node. Unlike CLUSTER RESET, that lets the node redirect clients. */
export async function preventRejoining(
  cluster: LiveCluster,
  leaving: readonly NodeLine[],
  nameOf: (id: string) => string,
  dialogue: Dialogue,
): Promise<void> {
  for (const line of leaving.filter(isAlive)) {
    const node = await cluster.connectTo(line).catch(ignoreNodeFailure);
    if (node === undefined || !(await isValkey(node).catch(ignoreNodeFailure))) continue;
    const reply = await node.ask("CONFIG", "SET", "cluster-node-timeout", YEAR_MS).catch(ignoreNodeFailure);
    const remedy = reply === undefined ? "stop it soon" : "that timeout is now one year, until it restarts";
    dialogue.printLine(
      `${nameOf(line.id)} is Valkey and would rejoin after its cluster-node-timeout: ${remedy}.`,
    );
  }
}
