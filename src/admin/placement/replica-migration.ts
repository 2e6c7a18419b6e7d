// Suspends automatic replica migration while an operation moves replicas itself.
import { NodeReplyError } from "../../client/errors.ts";
import { fieldsOf, type ReplyValue } from "../../resp/reply-reader.ts";
import type { OperatorUi } from "../operator-ui.ts";
import type { LiveCluster } from "../live-cluster.ts";
import type { NodeLine } from "../node-view.ts";

const DIRECTIVE = "cluster-allow-replica-migration";

/**
 * Disables `cluster-allow-replica-migration` on the nodes during `work`. Otherwise a master that loses its last
 * slot would follow the slot together with its replicas, and a shard that briefly has no replica would attract
 * one. Errors are ignored, because they only cost a needless full sync.
 */
export async function withoutReplicaMigration(
  cluster: LiveCluster,
  nodes: readonly NodeLine[],
  ui: OperatorUi,
  work: () => Promise<void>,
): Promise<void> {
  // A connection of its own restores the directive even after the cluster's connections were closed.
  const ask = (line: NodeLine, ...words: readonly string[]): Promise<ReplyValue> =>
    cluster
      .connectTo(line)
      .then((node) => node.ask("CONFIG", ...words))
      .catch((error: unknown) =>
        error instanceof NodeReplyError ? null : cluster.askOnce(line, "CONFIG", ...words),
      )
      .catch(() => null);
  const replies = await Promise.all(nodes.map((line) => ask(line, "GET", DIRECTIVE)));
  const changed = nodes.filter((_, i) => fieldsOf(replies[i]).get(DIRECTIVE) === "yes");
  const set = async (value: string): Promise<void> =>
    void (await Promise.all(changed.map((line) => ask(line, "SET", DIRECTIVE, value))));
  const { cleanUp } = ui;
  ui.cleanUp = () => set("yes").then(cleanUp);
  try {
    await set("no");
    await work();
  } finally {
    await set("yes");
    ui.cleanUp = cleanUp;
  }
}
