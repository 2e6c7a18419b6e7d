// Keeps pinned databases away from replicas that cannot store them. A Redis replica in cluster mode would ignore the
// failed SELECT and write the keys to database 0, and its promotion would drop the database. Whichever comes second is
// refused: the replica, or the use of a pinned database.
import type { PinnedDatabases } from "../../engine/keyspace/pinned-databases.ts";
import { ReplyError } from "../../resp/errors.ts";
import { addressOf, type ReplicaLink } from "./replica-link.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { hasFailed } from "../../cluster/node.ts";

const REMEDY = "Run slotmesh there, with 'cluster-pinned-databases yes' and the same 'databases'";

/** A client without a listening port, such as an import, is not a node. */
export const isNode = (link: ReplicaLink): boolean => link.port !== 0 && !link.rdbOnly;

export const lacksDatabases = (pinned: PinnedDatabases, link: ReplicaLink): boolean =>
  link.pinnedDatabases < pinned.highest && isNode(link);

/** Returns the reason to refuse a replica's sync, if there is one. */
export function pinnedSyncObstacle(pinned: PinnedDatabases, link: ReplicaLink): string | undefined {
  const database = lacksDatabases(pinned, link) ? pinned.inUse()[0] : undefined;
  return database === undefined
    ? undefined
    : `the replica cannot store pinned database ${database}. ${REMEDY}`;
}

/** Call periodically, and when the replicas or the directive have changed. */
export function updatePinnedObstacle(
  pinned: PinnedDatabases,
  replicas: readonly ReplicaLink[],
  state: Readonly<ClusterState> | undefined,
): void {
  const link = replicas.find((each) => lacksDatabases(pinned, each));
  if (link === undefined && pinned.obstacle !== undefined && pinned.isOn && state !== undefined) {
    // A write during a short disconnection would lock the replica out, and leave the shard without it.
    const expected = state.replicasOf(state.myself).filter((node) => !hasFailed(node));
    if (expected.some(({ id }) => !replicas.some(({ member }) => member?.id === id))) return;
  }
  pinned.obstacle =
    link && new ReplyError(`NOREPLICAS Replica ${addressOf(link)} cannot store pinned databases. ${REMEDY}`);
}
