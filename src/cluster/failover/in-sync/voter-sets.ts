// Chooses the voters of this node's shard, and counts their quorums.
//
// The voters should be the cluster's masters, which change with every failover. A shard does not read its voters from
// that changing view. It stores them, and a stored voter answers whatever its role has become. Only listed nodes run for
// election, so only they must agree on the voters. The master moves from the old set to both sets and then to the new
// set, and takes each step once all of those nodes have the previous one. Any two candidates therefore share a set.
import type { NodeId } from "../../bus/message.ts";
import { type ClusterNode, isForeign, isSuspectedOrFailed } from "../../node.ts";
import type { ClusterState } from "../../state.ts";
import type { ShardRecord, VoterSets } from "../../state/in-sync.ts";
import type { Neighbours, StepContext } from "../../step-context.ts";
import { isVoter } from "../majority.ts";
import { isInOwnShard } from "./records.ts";

type Sets = VoterSets["sets"];

export const hasQuorum = (sets: Sets, counts: (id: NodeId) => boolean): boolean =>
  sets.every((set) => 2 * set.filter(counts).length > set.length);

export const isReachable = (node: ClusterNode | undefined): boolean =>
  node !== undefined && node.linkUp && !isSuspectedOrFailed(node);

export const canReachQuorum = ({ myself, nodes }: ClusterState, sets: Sets): boolean =>
  hasQuorum(sets, (id) => id === myself.id || isReachable(nodes.get(id)));

/** Returns the parts of the topology that the protocol reads at every tick. */
export function neighboursOf(step: StepContext): Neighbours {
  const { state } = step;
  if (step.neighbours !== undefined) return step.neighbours;
  const masters = state.nodes.all.filter(isVoter);
  const voters = masters.filter((node) => !isForeign(node)).map(({ id }) => id);
  const shardPeers = state.peers().filter((node) => isInOwnShard(state, node));
  return (step.neighbours = { voters: voters.toSorted(), masterCount: masters.length, shardPeers });
}

/** Returns the set that the shard should have, or undefined if Redis's rules apply. */
export function wantedVoters(step: StepContext, list: ShardRecord["list"]): readonly NodeId[] | undefined {
  const { myself, nodes, options } = step.state;
  const { voters, masterCount } = neighboursOf(step);
  if (options.isAsync) return undefined;
  if (masterCount === 0) return [myself.id];
  if (2 * voters.length <= masterCount) return undefined;
  if (voters.length === masterCount || voters.length % 2 === 1) return voters;
  // Two of three masters would tolerate no failure, so a replica stands in for the foreign one.
  const standIn = list.find(({ id }) => id !== myself.id && nodes.get(id)?.release === "current");
  return standIn === undefined ? voters : [...voters, standIn.id];
}

const isSameSet = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id, at) => id === b[at]);

/** Returns the next step from `sets` towards `wanted`, or undefined if there is none. */
export function nextSets(sets: Sets, wanted: readonly NodeId[]): Sets | undefined {
  const match = sets.find((set) => isSameSet(set, wanted));
  if (sets.length > 1) return [match ?? sets.at(-1)!];
  return match === undefined ? [...sets, wanted] : undefined;
}
