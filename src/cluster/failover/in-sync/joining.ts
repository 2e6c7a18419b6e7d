// Determines whether a replica has yet to join its shard's in-sync list (records.ts). Readiness checks wait for that.
import { isBarredFromFailover, isForeign } from "../../node.ts";
import type { ClusterState } from "../../state.ts";
import { isVoter } from "../majority.ts";
import { isElectable, ownShard } from "./records.ts";
import { hasQuorum } from "./voter-sets.ts";

/** With fewer masters, the others are no majority when one has failed. */
const MIN_MASTERS = 3;

/** Returns true for a replica that its master will list, but that could not replace that master yet. */
export function isJoiningList(state: Readonly<ClusterState>): boolean {
  const { myself, nodes } = state;
  const master = state.masterOf(myself);
  if (master === undefined || isForeign(master) || isBarredFromFailover(myself)) return false;
  const shard = ownShard(state);
  if (shard === undefined) return true;
  if (!shard.record.isBinding) return false;
  if (!isElectable(state)) return true;
  // The first voters of a shard are the masters that its master knew at that time, which may be only itself.
  if (hasQuorum(shard.voters!.sets, (id) => id !== master.id)) return false;
  return nodes.all.filter((node) => isVoter(node) && !isForeign(node)).length >= MIN_MASTERS;
}
