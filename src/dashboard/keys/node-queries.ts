// Runs a query on several nodes at once. Each query has its own connection, so that a slow or oversized reply
// affects nothing else.
import { CommandLink, withLink } from "../../client/command-link.ts";
import { shortReasonOf } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import type { Merged, NodeFailure } from "./model.ts";

const TIMEOUT_MS = 3000;

export interface NamedNode {
  readonly name: string;
  readonly target: Target;
  /** The database to query. Default: 0. */
  readonly database?: number | undefined;
}

/** Concatenates the results in the order of `nodes`. A node that fails is reported, and does not reject. */
export async function queryNodes<Node extends NamedNode, Item>(
  nodes: readonly Node[],
  query: (link: CommandLink, node: Node) => Promise<readonly Item[]>,
): Promise<Merged<Item>> {
  const results = await Promise.allSettled(
    nodes.map((node) =>
      withLink(CommandLink.open(node.target, TIMEOUT_MS, TIMEOUT_MS), async (link) => {
        if (node.database) await link.ask("SELECT", node.database);
        return await query(link, node);
      }),
    ),
  );
  return {
    items: results.flatMap((result) => (result.status === "fulfilled" ? result.value : [])),
    failures: results.flatMap((result, i): NodeFailure[] =>
      result.status === "rejected" ? [{ node: nodes[i]!.name, reason: shortReasonOf(result.reason) }] : [],
    ),
  };
}
