// Keeps pinned databases away from replicas that cannot store them. A Redis replica in cluster mode would ignore the
// failed SELECT and write the keys to database 0, and its promotion would drop the database. Whichever comes second is
// refused: the replica, or the use of a pinned database.
import { DATABASE_COUNT } from "../../../assembly/abi.ts";
import type { PinnedDatabases } from "../../engine/keyspace/pinned-databases.ts";
import { ReplyError } from "../../resp/errors.ts";
import { addressOf, type ReplicaLink } from "./replica-link.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { hasFailed } from "../../cluster/node.ts";

const REMEDY = "Run a current slotmesh there, with 'cluster-pinned-databases yes' and the same 'databases'";

/** A client without a listening port, such as an import, is not a node. */
export const isNode = (link: ReplicaLink): boolean => link.port !== 0 && !link.rdbOnly;

/** True for a slotmesh node before release 0.5.0. */
const runsEarlierRelease = (link: ReplicaLink): boolean =>
  isNode(link) && link.readsEveryVersion && !link.readsIndexOptions;

export const lacksDatabases = (pinned: PinnedDatabases, link: ReplicaLink): boolean =>
  link.pinnedDatabases < pinned.highest && isNode(link);

/** Returns a replica whose promotion would drop the search indexes of the pinned databases, as in release 0.4.0. */
export const replicaWithoutIndexes = (replicas: readonly ReplicaLink[]): ReplicaLink | undefined =>
  replicas.find((link) => isNode(link) && !link.storesPinnedIndexes);

/** True if an earlier slotmesh ignores an existing index outside database 0. Only a single server allows that. */
export function losesIndexes(pinned: PinnedDatabases, link: ReplicaLink): boolean {
  if (!runsEarlierRelease(link)) return false;
  for (let database = 1; database < DATABASE_COUNT; database++) if (pinned.hasIndexes(database)) return true;
  return false;
}

/** Throws a ReplyError unless all replicas can store the search indexes of pinned databases. */
export function requireIndexingReplicas(replicas: readonly ReplicaLink[]): void {
  const link = replicaWithoutIndexes(replicas);
  if (link !== undefined)
    throw new ReplyError(
      `NOREPLICAS Replica ${addressOf(link)} cannot store the search indexes of pinned databases. ${REMEDY}`,
    );
}

/** Throws a ReplyError if an alias, a synonym or an option of release 0.5.0 would stop a replica. Redis skips them. */
export function requireCurrentReplicas(replicas: readonly ReplicaLink[]): void {
  const link = replicas.find(runsEarlierRelease);
  if (link !== undefined)
    throw new ReplyError(
      `NOREPLICAS Replica ${addressOf(link)} runs an earlier release of slotmesh, which lacks this command or option: upgrade it`,
    );
}

/** Returns the reason to refuse a replica's sync, if there is one. */
export function pinnedSyncObstacle(pinned: PinnedDatabases, link: ReplicaLink): string | undefined {
  const database = lacksDatabases(pinned, link) ? pinned.inUse()[0] : undefined;
  if (database !== undefined) return `the replica cannot store pinned database ${database}. ${REMEDY}`;
  const indexed = replicaWithoutIndexes([link]) && pinned.inUse().find((each) => pinned.hasIndexes(each));
  return indexed === undefined
    ? undefined
    : `the replica cannot store the search indexes of pinned database ${indexed}. ${REMEDY}`;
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
