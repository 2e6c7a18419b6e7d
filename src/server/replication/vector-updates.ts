// Redis does not replicate a VADD of an existing element, so its replica keeps the old vector without any error.
import type { Rdb } from "../../engine/rdb.ts";
import type { Log } from "../../io/serving/log.ts";
import { VECTOR_SET_TYPE } from "../../rdb/module-types.ts";
import type { ReplicationState } from "./state.ts";

export interface VectorUpdateParts {
  readonly log: Log;
  readonly rdb: Pick<Rdb, "kindCounts">;
}

/** Called periodically on a replica, so that writes cost nothing more. Logs at most one warning per full sync. */
export function warnOfVectorUpdates({ log, rdb }: VectorUpdateParts, state: ReplicationState): void {
  if (!state.awaitsVectorWarning || rdb.kindCounts(VECTOR_SET_TYPE.name).existing === 0) return;
  state.awaitsVectorWarning = false;
  log.warn(
    "The vector sets of this replica may differ from its master's, because Redis does not replicate a VADD of an " +
      "existing element. If your application sends such updates, copy the data with 'slotmesh import --method scan'.",
  );
}
