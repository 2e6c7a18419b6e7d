// The controls, beside a live view of their effects.
import type { VNode } from "preact";
import { useDashboard } from "../hooks/dashboard.ts";
import { SlotMap } from "../map/slot-map.tsx";
import { Shards } from "../overview/shards.tsx";
import { LatestEntry } from "../timeline/latest-entry.tsx";
import { CurrentAction } from "./current-action.tsx";
import { Faults } from "./faults.tsx";
import { Operations } from "./operations.tsx";

export function Actions(): VNode {
  const { snapshot, permissions, action } = useDashboard();
  return (
    <>
      {!permissions.canChange && (
        <p class="notice">
          This dashboard is read-only. To run actions, start <code>slotmesh dashboard</code> with{" "}
          <code>--allow-changes</code>.
        </p>
      )}
      <div class="actions">
        <div class="stack">
          {snapshot.kind !== "standalone" && <Operations />}
          <Faults />
        </div>
        <div class="stack effects">
          {snapshot.kind === "cluster" ? <SlotMap /> : <Shards />}
          <LatestEntry />
          {action !== null && <CurrentAction key={action.id} {...action} />}
        </div>
      </div>
    </>
  );
}
