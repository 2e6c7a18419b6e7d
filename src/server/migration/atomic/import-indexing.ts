// Measures how far the target of an atomic slot migration and its replicas are from searching the imported keys.
import { steadyMs } from "../../../io/clock.ts";
import type { AckWaiters } from "../../replication/ack-waiters.ts";
import type { ReplicationMaster } from "../../replication/master.ts";
import type { ReplicationState } from "../../replication/state.ts";

/** A healthy replica acknowledges at least once per second. */
const MAX_SILENCE_MS = 3000;

export interface ImportIndexingParts {
  readonly master: ReplicationMaster;
  readonly state: ReplicationState;
  readonly waiters: AckWaiters;
}

/**
 * Returns about the number of keys that this node and its most advanced replica have yet to index, and asks the
 * replicas for new figures. Ignores a replica that is silent or reports no figure, as Redis does.
 * @param offset the end of the imported keys in the replication stream. Each byte that a replica lacks counts as a key.
 */
export function measureImportWork({ master, state, waiters }: ImportIndexingParts, offset: number): number {
  const own = state.indexes.countImportWork();
  if (own === undefined) return 0;
  const figures = master.replicas.flatMap(({ ackAtMs, ackOffset, importWork, phase }) =>
    phase === "online" && importWork !== undefined && steadyMs() - ackAtMs <= MAX_SILENCE_MS
      ? importWork + Math.max(0, offset - ackOffset)
      : [],
  );
  const ofReplica = figures.length === 0 ? 0 : Math.min(...figures);
  if (ofReplica > 0) waiters.scheduleGetAck();
  return own + ofReplica;
}
