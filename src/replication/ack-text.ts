// The text with which the AOF and the RDB file store a node's list of in-sync replicas:
//
//   shardId durabilityId|- control record
//
// The shard ID voids the files of a node that has moved to another shard. The node is complete after a restart only if
// nodes.conf still has the durability ID, because a run with other settings may have acknowledged unsynced writes.
import { formatInSyncReplicas, type InSyncReplicas, parseInSyncReplicas } from "./in-sync-replicas.ts";

interface SavedList {
  readonly shardId: string;
  readonly durabilityId: string;
  readonly inSyncReplicas: InSyncReplicas;
}

export const formatAckText = ({ shardId, durabilityId, inSyncReplicas }: SavedList): string =>
  `${shardId} ${durabilityId} ${formatInSyncReplicas(inSyncReplicas)}`;

export function parseAckText(text: string): SavedList | undefined {
  const [shardId = "", durabilityId = "", ...record] = text.split(" ");
  const inSyncReplicas = parseInSyncReplicas(record.join(" "));
  return inSyncReplicas && { shardId, durabilityId, inSyncReplicas };
}
