// Finds the nodes that `slotmesh hotkeys` queries.
import { ignoreStandalone, LiveCluster, namesOf } from "../../admin/live-cluster.ts";
import { pinnedKeysIn, readPinnedInfo } from "../../admin/pinned/databases.ts";
import { ignoreNodeFailure } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import type { NodeFailure } from "../../dashboard/keys/model.ts";
import type { NamedNode } from "../../dashboard/keys/node-queries.ts";
import { reasonOf } from "../../io/reason.ts";

const REPLY_TIMEOUT_MS = 3000;

export interface QueriedNodes {
  readonly isCluster: boolean;
  readonly nodes: readonly NamedNode[];
  readonly unreachable: readonly NodeFailure[];
  /** The names of the nodes that have keys of a pinned database. */
  readonly withPinnedKeys?: ReadonlySet<string>;
}

/** Returns the masters and replicas of the cluster of `entry`, or only `entry` if it is a standalone server. */
export async function findNodes(entry: Target): Promise<QueriedNodes> {
  const cluster = await LiveCluster.connect(entry, REPLY_TIMEOUT_MS).catch(ignoreStandalone(entry));
  if (cluster !== undefined) return await membersOf(cluster).finally(() => cluster.close());
  return { isCluster: false, nodes: [{ name: `${entry.port}`, target: entry }], unreachable: [] };
}

async function membersOf(cluster: LiveCluster): Promise<QueriedNodes> {
  const lines = cluster.entry.initialView.nodes.filter(({ flags }) => !flags.has("handshake"));
  const nameOf = namesOf(lines);
  const withPinnedKeys = new Set<string>();
  const members = await Promise.all(
    lines.map((line) =>
      cluster.connectTo(line).then(
        async (node): Promise<NamedNode> => {
          const name = nameOf(line.id);
          if (pinnedKeysIn(await readPinnedInfo(node).catch(ignoreNodeFailure)).size > 0)
            withPinnedKeys.add(name);
          return { name, target: node.target };
        },
        (error: unknown): NodeFailure => ({ node: nameOf(line.id), reason: reasonOf(error) }),
      ),
    ),
  );
  return {
    isCluster: true,
    withPinnedKeys,
    nodes: members.filter((member) => "target" in member),
    unreachable: members.filter((member) => "reason" in member),
  };
}
