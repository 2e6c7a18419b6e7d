// Determines whether a replica has yet to join its shard's in-sync list (records.ts). Readiness checks wait for that.
import { type ClusterNode, isBarredFromFailover, isForeign } from "../../node.ts";
import type { ClusterState } from "../../state.ts";
import type { ShardRecord } from "../../state/in-sync.ts";
import { isVoter } from "../majority.ts";
import { isElectable, ownShard } from "./records.ts";
import { hasQuorum, isReachable } from "./voter-sets.ts";

/** With fewer masters, the others are no majority when one has failed. */
const MIN_MASTERS = 3;

/** The voters cannot change while `cluster-write-acks` keeps a lost node listed. A repair must not wait for that. */
const reachesList = ({ myself, nodes }: Readonly<ClusterState>, { list }: ShardRecord): boolean =>
  list.every(({ id }) => id === myself.id || isReachable(nodes.get(id)));

/** Returns true while the voters lack a quorum without a former master. That lasts a moment after a failover among few masters. */
export function dependsOnReplica(state: Readonly<ClusterState>): boolean {
  const { record, voters } = ownShard(state) ?? {};
  if (record === undefined || voters === undefined || !reachesList(state, record)) return false;
  return record.list.some(
    ({ id }) => id !== record.master && !hasQuorum(voters.sets, (voter) => voter !== id),
  );
}

/** Returns true for a replica that its master will list, but that could not replace that master yet. */
export function isJoiningList(state: Readonly<ClusterState>): boolean {
  const { myself, nodes } = state;
  const master = state.masterOf(myself);
  if (master === undefined || isForeign(master) || isBarredFromFailover(myself)) return false;
  const shard = ownShard(state);
  if (shard === undefined) return true;
  if (!shard.record.isBinding) return false;
  if (!isElectable(state) || dependsOnReplica(state)) return true;
  if (!reachesList(state, shard.record)) return false;
  // The stored voters lag behind the cluster's masters: at first they may be only this shard's master, and after a
  // failover they include the master that has failed.
  const counts = (node: ClusterNode | undefined): boolean =>
    node !== undefined && node !== master && (node === myself || isVoter(node) || isReachable(node));
  if (hasQuorum(shard.voters!.sets, (id) => counts(nodes.get(id)))) return false;
  return nodes.all.filter((node) => isVoter(node) && !isForeign(node)).length >= MIN_MASTERS;
}
