// Finds the shards that serve no client until a node of their in-sync list returns. `status`, `doctor`, `recover` and
// the dashboard all use this answer.
import type { Info } from "../../resp/info-fields.ts";

export interface ShardMember {
  readonly id: string;
  readonly masterId?: string | undefined;
  readonly slots: readonly unknown[];
  /** Undefined if the node does not answer. */
  readonly info?: Info | undefined;
}

export interface WaitingShard {
  readonly masterId: string;
  /** The listed nodes that do not answer. Never empty. */
  readonly awaitedIds: readonly string[];
  /** True if a restarted master needs all of these nodes. Otherwise the master is down, and one of them is enough. */
  readonly needsAll: boolean;
}

export function findWaitingShards(nodes: readonly ShardMember[]): WaitingShard[] {
  const answering = new Set(nodes.flatMap(({ id, info }) => (info === undefined ? [] : id)));
  return nodes.flatMap(({ id, slots, info }) => {
    if (slots.length === 0) return [];
    const replicas = nodes.filter(({ masterId }) => masterId === id);
    if (replicas.some((replica) => isListed(replica.info))) return []; // that replica can take over
    const witnesses = info === undefined ? replicas.map((replica) => replica.info) : [info];
    const ids = witnesses.flatMap((witness) => witness?.get("in_sync_waiting_for")?.split(" ") ?? []);
    const awaitedIds = [...new Set(ids).difference(answering)];
    return awaitedIds.length === 0 ? [] : { masterId: id, awaitedIds, needsAll: info !== undefined };
  });
}

/** True for a replica that has every committed write, and may be elected. */
export const isListed = (replica: Info | undefined): boolean => replica?.get("in_sync_status") === "listed";

/** Returns a clause that starts in lower case, and names the awaited nodes. */
export function waitText(shard: WaitingShard, nameOf: (id: string) => string): string {
  const names = shard.awaitedIds.map(nameOf).join(shard.needsAll ? " and " : " or ");
  return `the shard of ${nameOf(shard.masterId)} waits for ${names}, which may have writes that the running nodes lack`;
}

export const WAIT_REMEDY = "Start the missing nodes, or give up those writes with slotmesh recover.";
