// Finds the nodes whose users differ from those of the majority, for `slotmesh status`.
import type { LiveNode } from "../live-cluster.ts";
import { displayed } from "./definitions.ts";
import { changesBetween } from "./differences.ts";
import { NodeUsers } from "./node-users.ts";

/** Returns the names of the differing users by node ID. Only commands that all nodes have are compared. */
export async function findDifferingUsers(
  nodes: readonly LiveNode[],
): Promise<ReadonlyMap<string, readonly string[]>> {
  const results = await Promise.allSettled(nodes.map((node) => NodeUsers.read(node)));
  const all = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  const isCommon = (name: string): boolean => all.every(({ hasName }) => hasName(name));
  const differing = (a: NodeUsers, b: NodeUsers): string[] =>
    changesBetween(a.users, b.users, isCommon).map(({ name }) => displayed(name));
  const groups: [NodeUsers, ...NodeUsers[]][] = [];
  for (const each of all) {
    const group = groups.find(([first]) => differing(first, each).length === 0);
    if (group === undefined) groups.push([each]);
    else group.push(each);
  }
  const [largest, ...others] = groups.toSorted((a, b) => b.length - a.length);
  return new Map(others.flat().map((each) => [each.node.id, differing(each, largest![0])]));
}
