// The fields of INFO replication that describe the shard's in-sync list.
import type { NodeId } from "../../cluster/bus/message.ts";
import { isJoiningList } from "../../cluster/failover/in-sync/joining.ts";
import { isElectable, lists, ownRecord } from "../../cluster/failover/in-sync/records.ts";
import { hasFailed, isMaster } from "../../cluster/node.ts";
import type { ClusterState } from "../../cluster/state.ts";
import type { ShardRecord } from "../../cluster/state/in-sync.ts";
import type { Field } from "../../resp/info-fields.ts";

export function inSyncFields(view: Readonly<ClusterState>, dataEpoch: number): readonly Field[] {
  const record = ownRecord(view);
  const joining: readonly Field[] = isJoiningList(view) ? [["in_sync_joining", 1]] : [];
  if (record === undefined) return joining;
  const waitingFor = missingNodes(view, record);
  const redisRules = view.options.isAsync ? "async" : "redis";
  return [
    ["in_sync_rules", record.isBinding ? "slotmesh" : redisRules],
    ["in_sync_nodes", record.list.map(({ id }) => id).join(" ")],
    ["in_sync_status", isMaster(view.myself) ? view.status.kind : replicaStatus(view, record)],
    ...joining,
    ...(waitingFor.length === 0 ? [] : [["in_sync_waiting_for", waitingFor.join(" ")] satisfies Field]),
    ["data_epoch", dataEpoch],
  ];
}

function replicaStatus(view: Readonly<ClusterState>, record: ShardRecord): string {
  if (isElectable(view)) return "listed";
  return lists(record, view.myself.id) ? "restarted" : "unlisted";
}

/** Returns the nodes that the shard waits for: all of them on a master, and any one of them on a replica. */
function missingNodes(view: Readonly<ClusterState>, record: ShardRecord): readonly NodeId[] {
  const { myself, nodes, status } = view;
  if (status.kind === "recovering") return status.waitingFor;
  if (isMaster(myself) || !record.isBinding || isElectable(view)) return [];
  const others = record.list.map(({ id }) => id).filter((id) => id !== myself.id);
  const isDown = (id: NodeId): boolean => !nodes.has(id) || hasFailed(nodes.get(id)!);
  return isDown(record.master) && others.every(isDown) ? others : [];
}
